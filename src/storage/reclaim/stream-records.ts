/**
 * Walks the stream index, to find the pages that an erasure or a pass must rewrite. It reads no
 * page, and takes no gap for damage.
 */
import type { StreamHead } from '../../domain/append.ts';
import { keyAfter, streamIndexKey } from '../state/keys.ts';
import { firstPack, indexedRecord, recordWith } from '../state/read/read-stream.ts';
import type { IndexedRecord } from '../state/read/read-stream.ts';
import type { StateView } from '../state/state-view.ts';

const ENTRIES_AT_ONCE = 1024;
/**
 * This many streams are looked up concurrently, because each lookup waits for a turn of the event
 * loop, which takes long on a busy member.
 */
const STREAMS_AT_ONCE = 32;

/** Pages found before they are rewritten: a stream may have more than fit into memory. */
export const FOUND_PAGES_MAX = 65_536;

/** Yields the records that begin at from <= revision < to, in chunks. */
export async function* recordsFrom(
  view: StateView,
  head: StreamHead,
  from: number,
  to: number,
): AsyncGenerator<readonly IndexedRecord[]> {
  if (from >= to) return;
  const first = from === 0 ? await firstPack(view, head) : [];
  if (first.some(({ firstRevision, count }) => firstRevision + count >= to)) {
    yield first.filter(({ firstRevision }) => firstRevision < to);
    return;
  }
  const lt = streamIndexKey(head.streamNumber, to);
  for (let gte = streamIndexKey(head.streamNumber, from); ;) {
    const entries = await view.keyValue.scan({ gte, lt }, { limit: ENTRIES_AT_ONCE });
    yield entries.map(indexedRecord);
    const last = entries[ENTRIES_AT_ONCE - 1];
    if (last === undefined) return;
    gte = keyAfter(last.key);
  }
}

/**
 * Returns the revision of the stream's first record at or after the position. Forgotten records
 * count as earlier, so the result is too high only if all revisions below it are removed.
 */
export async function revisionAt(view: StateView, head: StreamHead, position: number): Promise<number> {
  if (position <= head.streamNumber) return 0;
  let high = head.lastRevision + 1;
  // Each of the later revisions has a position of its own.
  let low = Math.max(0, high - Math.max(0, head.lastPosition + 1 - position));
  while (low < high) {
    const middle = low + Math.floor((high - low) / 2);
    const record = await recordWith(view, head, middle);
    if (record !== null && record.firstPosition >= position) high = record.firstRevision;
    else low = middle + 1;
  }
  return high;
}

/** Runs a search for each stream, several at a time, and yields what each round of steps finds. */
export async function* searchEach<Stream, Found>(
  streams: readonly Stream[],
  search: (stream: Stream) => AsyncGenerator<Found>,
): AsyncGenerator<readonly Found[]> {
  for (let at = 0; at < streams.length; at += STREAMS_AT_ONCE) {
    let searches = streams.slice(at, at + STREAMS_AT_ONCE).map(search);
    while (searches.length > 0) {
      const steps = await Promise.all(searches.map((one) => one.next()));
      searches = searches.filter((_, i) => steps[i]?.done === false);
      yield steps.flatMap((step) => (step.done === true ? [] : [step.value]));
    }
  }
}
