/**
 * Finds inherited events: those that an application wrote to a stream before the store used its
 * name (`src/domain/system-events.ts`).
 *
 * Invariant: all inherited events precede the store's own, because no client can write them now.
 */
import { isSystemStream, SYSTEM_PREFIX } from '../../domain/removal/stream-metadata.ts';
import { StoredRecord } from '../../record/record.ts';
import type { StoredAppend } from '../../record/stored-append.ts';
import { listStreams } from './read/list-streams.ts';
import { readStreamBackwards, readStreamForwards } from './read/read-stream.ts';
import type { FoundStream } from './read/read-stream.ts';
import { itemWith } from './state-view.ts';
import type { StateView } from './state-view.ts';

const HEADS_AT_ONCE = 2048;

/** Whether the append is inherited. No retention applies to it. */
export function isInherited(append: StoredAppend): boolean {
  return !append.isSystem && isSystemStream(append.streamId);
}

/** Whether the event at this position, which must exist, is inherited. */
export async function isInheritedAt(view: StateView, position: number): Promise<boolean> {
  const item = await itemWith(view, position);
  return item instanceof StoredRecord && isInherited(item);
}

/** The inherited records of a stream that has some, from revision `from` backwards. */
export async function* inheritedBackwards(
  view: StateView,
  stream: FoundStream,
  from: number,
): AsyncGenerator<readonly StoredAppend[]> {
  let end = 0;
  for await (const chunk of readStreamForwards(view, stream, 0)) {
    for (const record of chunk) if (record.firstRevision === end && isInherited(record)) end += record.count;
    if (end > from || chunk.some(({ isSystem }) => isSystem)) break;
  }
  yield* readStreamBackwards(view, stream, Math.min(from, end - 1));
}

/**
 * The system streams that begin below `end` are those with inherited events; 0: there are none.
 * `isFinal`: the state has an event of the store's own, so `end` no longer changes.
 */
export async function findInherited(view: StateView): Promise<{ readonly end: number; readonly isFinal: boolean }> {
  let end = 0;
  let ownFrom = view.end;
  for (let after: string | null = null; ;) {
    const streams = await listStreams(view.keyValue, SYSTEM_PREFIX, after, HEADS_AT_ONCE);
    for (const { streamId, firstPosition } of streams) {
      after = streamId;
      if (!isSystemStream(streamId) || firstPosition < end || firstPosition >= ownFrom) continue;
      if (await isInheritedAt(view, firstPosition)) end = firstPosition + 1;
      else ownFrom = firstPosition;
    }
    if (streams.length < HEADS_AT_ONCE) return { end, isFinal: ownFrom < view.end };
  }
}
