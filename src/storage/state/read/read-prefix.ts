/**
 * Reads the appends of all streams with a prefix, or of one stream, in the order of positions.
 *
 * A scan is faster if these streams have a large share of the events, and the stream index if they
 * have a small one. The share is not known in advance. So the read scans, and collects pages from
 * the index between two chunks. Once it has all pages, it reads only those.
 */
import type { ReadDirection, StreamSummary, WantedStreams } from '../../ports/store-reads.ts';
import { StoredRecord } from '../../record/record.ts';
import type { PageItem } from '../../record/removed-records.ts';
import { keyAfter, streamIndexKey } from '../keys.ts';
import type { StoredAppend } from '../../record/stored-append.ts';
import { decodeLocation } from '../values.ts';
import { listStreams } from './list-streams.ts';
import { rankOf } from './page-source.ts';
import type { PageSource } from './page-source.ts';
import { readAllBackwards, readAllForwards } from './read-all.ts';
import { readPages } from './read-query.ts';
import { earliestStart } from './read-stream.ts';
import type { StateView } from '../state-view.ts';

/** One step in the index costs at most about as much as a scan of this many positions. */
const STEP_POSITIONS = 2048;
const STREAMS_AT_ONCE = 16;
const ENTRIES_AT_ONCE = 128;
/** Limits the memory of a read to about 1 MiB. With more pages, it keeps scanning. */
const PAGES_MAX = 32_768;

/**
 * Yields at least the appends of these streams, in chunks that may be empty, starting at the append
 * that contains `from` or the nearest one in the direction. Do not use it for system streams.
 * `chunks` is the scan.
 */
export async function* readPrefix(
  view: StateView,
  streams: WantedStreams,
  from: number,
  direction: ReadDirection,
  pagesMax = PAGES_MAX,
  chunks: AsyncIterable<readonly (PageItem | StoredAppend)[]> = direction === 'forwards'
    ? readAllForwards(view, from)
    : readAllBackwards(view, from),
): AsyncGenerator<readonly StoredAppend[]> {
  const forwards = direction === 'forwards';
  const steps = indexedPages(view, streams, forwards ? [from, view.end - 1] : [0, from]);
  const pages = new Set<number>();
  let scanned = 0;
  for await (const items of chunks) {
    const records = items.filter((item) => item instanceof StoredRecord);
    yield await view.visible(records);
    for (const { count } of records) scanned += count;
    const last = items.at(-1);
    for (; last !== undefined && scanned >= STEP_POSITIONS && pages.size <= pagesMax; scanned -= STEP_POSITIONS) {
      const step = await steps.next();
      if (step.done === true) {
        const next = forwards ? last.firstPosition + last.count : last.firstPosition - 1;
        if (next >= 0) yield* readPages(view, sourceOf(pages, direction), next, direction);
        return;
      }
      for (const page of step.value) pages.add(page);
    }
  }
}

/** The pages in which the streams have events at first <= position <= last, in small steps. */
async function* indexedPages(
  { keyValue, gapsBelow }: StateView,
  selected: WantedStreams,
  [first, last]: readonly [number, number],
): AsyncGenerator<readonly number[], void> {
  // An id is listed before all longer ids that begin with it.
  const [prefix, limit] = typeof selected === 'string' ? [selected, STREAMS_AT_ONCE] : [selected.streamId, 1];
  let streams: readonly StreamSummary[] = [];
  do {
    streams = await listStreams(keyValue, prefix, streams.at(-1)?.streamId ?? null, limit);
    const wanted = streams.filter(({ firstPosition, lastPosition }) => lastPosition >= first && firstPosition <= last);
    const hasLong = wanted.some(({ lastRevision }) => earliestStart(lastRevision) > 0);
    const gaps = hasLong ? await gapsBelow(wanted.map(({ streamId }) => streamId)) : [];
    let ranges = wanted.map(({ firstPosition: streamNumber, lastRevision }, i) => ({
      gte: streamIndexKey(streamNumber, earliestStart(Math.min(gaps[i] ?? 0, lastRevision))),
      lt: streamIndexKey(streamNumber, lastRevision + 1),
    }));
    do {
      const found = await Promise.all(ranges.map((range) => keyValue.scan(range, { limit: ENTRIES_AT_ONCE })));
      yield found
        .flatMap((entries) => entries.map(({ value }) => decodeLocation(value)))
        .filter(({ firstPosition, count }) => firstPosition + count > first && firstPosition <= last)
        .map(({ pagePosition }) => pagePosition);
      ranges = ranges.flatMap(({ lt }, at) => {
        const final = found[at]?.[ENTRIES_AT_ONCE - 1];
        return final === undefined ? [] : { gte: keyAfter(final.key), lt };
      });
    } while (ranges.length > 0);
  } while (streams.length === STREAMS_AT_ONCE);
}

function sourceOf(pages: ReadonlySet<number>, direction: ReadDirection): PageSource {
  const ranks = Array.from(pages, (page) => rankOf(direction, page)).sort((a, b) => a - b);
  return { read: (from) => Promise.resolve({ ranks: ranks.filter((rank) => rank >= from), next: null }) };
}
