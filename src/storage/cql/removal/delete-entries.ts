/**
 * Deletes entries of the stream, type and tag indexes so that reads never wade through tombstones.
 * Each range of deleted entries gets one range tombstone that reaches to its live neighbours, and
 * so covers the earlier ones between them. A scan meets about one tombstone for each live entry.
 */
import { defined } from '../../../lib/assert.ts';
import { ConcurrencyLimit } from '../../../lib/flow/concurrency-limit.ts';
import type { KeyValueReader } from '../../key-value/key-value.ts';
import { writeU64 } from '../../../lib/big-endian.ts';
import { keyKinds, keyText, positionOfKey } from '../../state/keys.ts';
import type { KeyRange } from '../../state/keys.ts';
import type { KeyWriter } from '../keys/key-writer.ts';

/** The last part of these keys is a revision or a position. */
const NUMBER = 8;
/** A range stays within this many revisions or positions, and so within a partition. */
const SPAN = { revisions: 2 ** 10, positions: 2 ** 16 };
/** The first revisions of a stream get a tombstone each, which saves two scans for most streams. */
const SINGLE_REVISIONS = 64;
/**
 * A scan reads at least this many live entries, so that it finds all ranges for one step of a pass.
 */
const LIVE_AT_ONCE = 64;
const CALLS_AT_ONCE = 16;

export interface EntryDeletion {
  readonly reader: KeyValueReader;
  readonly writer: KeyWriter;
  /**
   * All entries with this or a lower stamp must already be written. A range tombstone deletes no
   * entries with a higher stamp.
   */
  readonly stamp: number;
}

/** Rejects like the reader and the writer. Repeating it does no harm. */
export async function deleteEntries(
  { reader, writer, stamp }: EntryDeletion,
  keys: readonly Uint8Array[],
): Promise<void> {
  const { single = [], ranged = [] } = Object.groupBy(keys, (key) => {
    return key[0] === keyKinds.streamIndex && positionOfKey(key) < SINGLE_REVISIONS ? 'single' : 'ranged';
  });
  await writer.delete(single, stamp);
  const spans = Map.groupBy(ranged, (key) => keyText(withNumber(key, spanOf(key).from)));
  const limit = new ConcurrencyLimit(CALLS_AT_ONCE);
  const ranges = await Promise.all(Array.from(spans.values(), (some) => limit.run(() => rangesOf(reader, some))));
  await Promise.all(ranges.flat().map((range) => limit.run(() => writer.deleteRange(range, stamp))));
}

/** Returns the ranges between live entries that contain these keys. All keys belong to one span. */
async function rangesOf(reader: KeyValueReader, keys: readonly Uint8Array[]): Promise<KeyRange[]> {
  const key = defined(keys[0], 'a key in each span');
  const span = spanOf(key);
  const rangeOf = (from: number, to: number): KeyRange => ({ gte: withNumber(key, from), lt: withNumber(key, to) });
  const scan = async (from: number, to: number, limit: number, reverse: boolean): Promise<number[]> => {
    if (from === to) return [];
    const found = await reader.scan(rangeOf(from, to), { limit, reverse, keysOnly: true });
    return found.map((one) => positionOfKey(one.key));
  };
  const doomed = new Set(keys.map(positionOfKey));
  const limit = doomed.size + LIVE_AT_ONCE;
  const ranges: KeyRange[] = [];
  /**
   * Holds live entries, or the edges of the span. All entries between two neighbours are to be
   * deleted.
   */
  let live: number[] = [];
  let end = span.from;
  for (const number of [...doomed].sort((a, b) => a - b)) {
    if (number < end) continue;
    if (number > (live.at(-1) ?? -1)) {
      const [[before = span.from - 1], after] = await Promise.all([
        scan(span.from, number, 1, true),
        scan(number, span.to, limit, false),
      ]);
      live = [before, ...after.filter((one) => !doomed.has(one)), ...(after.length < limit ? [span.to] : [])];
    }
    const next = live.findIndex((one) => one > number);
    end = defined(live[next], 'a live entry after a range');
    ranges.push(rangeOf(defined(live[next - 1], 'a live entry before a range') + 1, end));
  }
  return ranges;
}

function spanOf(key: Uint8Array): { readonly from: number; readonly to: number } {
  const size = key[0] === keyKinds.streamIndex ? SPAN.revisions : SPAN.positions;
  const from = Math.floor(positionOfKey(key) / size) * size;
  return { from, to: from + size };
}

function withNumber(key: Uint8Array, number: number): Uint8Array {
  const other = Buffer.from(key);
  writeU64(other, other.length - NUMBER, number);
  return other;
}
