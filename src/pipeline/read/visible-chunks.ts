/**
 * Removes hidden appends from what an index has found, and divides the rest into new chunks.
 * A batch ends where its chunk ends, so the store's own chunks would tell a reader how many hidden
 * events match its filter. Must not know filters.
 *
 * Invariant: the non-empty chunks depend only on the visible appends.
 */
import type { ReadDirection, StoreReads } from '../../ports/store-reads.ts';
import type { StoredAppend } from '../../record/stored-append.ts';
import type { Visibility } from '../event-pipeline.ts';

type Chunk = readonly StoredAppend[];

/** A pass over an index, starting at a position. */
interface IndexPass {
  readonly open: (from: number) => AsyncIterable<Chunk>;
  readonly store: Pick<StoreReads, 'isShortOfMemory'>;
  readonly from: number;
  readonly direction: ReadDirection;
}

/** A new chunk ends with the append that reaches one of these limits. */
const CHUNK_MAX = { appends: 128, bytes: 256 * 1024 };
/** The store's chunks of small records stay below this. */
const LARGE_CHUNK_BYTES = 2 * 1024 * 1024;

/**
 * Whether a pass must end after this chunk: a suspended generator holds its last chunk, outside the
 * memory budget, while it waits for memory for the next.
 */
export function endsPass(chunk: Chunk, store: IndexPass['store']): boolean {
  if (chunk.length > 0 && store.isShortOfMemory?.() === true) return true;
  return chunk.reduce((sum, { bytes }) => sum + bytes.length, 0) >= LARGE_CHUNK_BYTES;
}

/** Also yields an empty chunk after each chunk of the store, so that the caller can stop. */
export async function* visibleChunks(pass: IndexPass, visibility: Visibility): AsyncGenerator<Chunk, void, undefined> {
  const found: StoredAppend[] = [];
  let from: number | null = pass.from;
  while (from !== null) from = yield* onePass({ ...pass, from }, visibility, found);
  yield found;
}

/** Leaves an incomplete chunk in `found`. Returns where to continue; null at the end. */
async function* onePass(
  { open, store, from, direction }: IndexPass,
  visibility: Visibility,
  found: StoredAppend[],
): AsyncGenerator<Chunk, number | null, undefined> {
  let bytes = found.reduce((sum, append) => sum + append.bytes.length, 0);
  for await (const chunk of open(from)) {
    const hidden = await visibility.hidden(() => new Set(chunk.map(({ streamId }) => streamId)));
    for (const append of chunk) {
      if (hidden.has(append.streamId)) continue;
      found.push(append);
      bytes += append.bytes.length;
      if (found.length < CHUNK_MAX.appends && bytes < CHUNK_MAX.bytes) continue;
      bytes = 0;
      yield found.splice(0);
    }
    yield [];
    const last = chunk.at(-1);
    if (last === undefined || !endsPass(chunk, store)) continue;
    const next = direction === 'forwards' ? last.firstPosition + last.count : last.firstPosition - 1;
    return next < 0 ? null : next;
  }
  return null;
}
