/**
 * Drops the appends that the reader has no right to see from an index scan, and divides the rest
 * into new chunks. A chunk is a list of appends, and each batch of a response ends with its chunk.
 * So the store's own chunks would leak how many hidden events match the reader's filter.
 *
 * Invariants: the non-empty chunks depend only on the visible appends. Appends may wait long for
 * their chunk to fill, so they are read again if events were removed or erased meanwhile.
 */
import type { ReadDirection, StoreReads } from '../../storage/ports/store-reads.ts';
import type { StoredAppend } from '../../storage/record/stored-append.ts';
import type { Visibility } from '../event-pipeline.ts';

type Chunk = readonly StoredAppend[];

/** A scan of an index. Each call of `open` begins a pass: one iteration from a position on. */
interface IndexPass {
  readonly open: (from: number) => AsyncIterable<Chunk>;
  readonly store: Pick<StoreReads, 'isShortOfMemory' | 'removals'>;
  readonly from: number;
  readonly direction: ReadDirection;
}

/** An incomplete chunk, and the store's count of removals when its first append was read. */
interface PendingChunk {
  readonly appends: StoredAppend[];
  removals: number;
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
  const pending: PendingChunk = { appends: [], removals: pass.store.removals };
  let from: number | null = pass.from;
  while (from !== null) from = yield* onePass({ ...pass, from }, visibility, pending);
  yield* flushPending(pass, pending);
}

/** Leaves an incomplete chunk in `pending`. Returns where to continue; null at the end. */
async function* onePass(
  pass: IndexPass,
  visibility: Visibility,
  pending: PendingChunk,
): AsyncGenerator<Chunk, number | null, undefined> {
  const { open, store, from, direction } = pass;
  let bytes = pending.appends.reduce((sum, append) => sum + append.bytes.length, 0);
  for await (const chunk of open(from)) {
    const { removals } = store;
    const hidden = await visibility.hidden(() => new Set(chunk.map(({ streamId }) => streamId)));
    for (const append of chunk) {
      if (hidden.has(append.streamId)) continue;
      if (pending.appends.push(append) === 1) pending.removals = removals;
      bytes += append.bytes.length;
      if (pending.appends.length < CHUNK_MAX.appends && bytes < CHUNK_MAX.bytes) continue;
      bytes = 0;
      yield* flushPending(pass, pending);
    }
    yield [];
    const last = chunk.at(-1);
    if (last === undefined || !endsPass(chunk, store)) continue;
    const next = direction === 'forwards' ? last.firstPosition + last.count : last.firstPosition - 1;
    return next < 0 ? null : next;
  }
  return null;
}

/** Empties `pending`, and yields its appends as they are now. */
async function* flushPending(
  { open, store, direction }: IndexPass,
  pending: PendingChunk,
): AsyncGenerator<Chunk, void, undefined> {
  let stale = pending.appends.splice(0);
  if (store.removals === pending.removals) {
    yield stale;
    return;
  }
  const sign = direction === 'forwards' ? 1 : -1;
  const current: StoredAppend[] = [];
  for (let [first] = stale; first !== undefined; [first] = stale) {
    const wanted = new Set(stale.map(lastPositionOf));
    let reached = sign * Infinity;
    // The appends may lie far apart, so each pass ends with the first chunk that has any.
    for await (const chunk of open(lastPositionOf(first))) {
      current.push(...chunk.filter((append) => wanted.delete(lastPositionOf(append))));
      const last = chunk.at(-1);
      if (last !== undefined && sign * (lastPositionOf(last) - lastPositionOf(first)) >= 0) {
        reached = lastPositionOf(last);
        break;
      }
      yield [];
    }
    stale = stale.filter((append) => sign * (lastPositionOf(append) - reached) > 0);
  }
  yield current;
}

/** This position identifies an append, also after its first events were removed. */
function lastPositionOf({ firstPosition, count }: StoredAppend): number {
  return firstPosition + count - 1;
}
