/**
 * The error for a position or revision that does not exist yet. Pure.
 */
import { StoreError } from './errors.ts';

/**
 * `requested` and `end` are positions when `streamId` is null, otherwise revisions of the stream.
 */
export function beyondEnd(streamId: string | null, requested: number, end: number): StoreError<'BEYOND_END'> {
  const what = streamId === null ? 'position' : 'revision';
  const where = streamId === null ? 'the store' : `stream ${JSON.stringify(streamId)}`;
  const found = end === 0 ? 'has no events' : `ends with ${what} ${end - 1}`;
  const advice = `if you saved this ${what} earlier, it comes from another store, or this store has since been wiped or restored`;
  const message = `${what} ${requested} is beyond the end: ${where} ${found}; ${advice}`;
  return new StoreError('BEYOND_END', message, { streamId, requested, end });
}
