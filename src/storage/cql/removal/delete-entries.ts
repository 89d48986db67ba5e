/**
 * Deletes entries of the stream, type and tag indexes so that reads never wade through tombstones.
 * Each run of deleted entries gets one range tombstone that reaches to its live neighbours, and so
 * covers the earlier ones between them. A scan meets about one tombstone for each live entry.
 */
import { ConcurrencyLimit } from '../../../lib/flow/concurrency-limit.ts';
import type { KeyValueReader } from '../../key-value/key-value.ts';
import { writeU64 } from '../../record/big-endian.ts';
import { keyKinds, keyText, positionOfKey } from '../../state/keys.ts';
import type { KeyWriter } from '../keys/key-writer.ts';

/** The last part of these keys is a revision or a position. */
const NUMBER = 8;
/** A range stays within this many revisions or positions, and so within a partition. */
const SPAN = { revisions: 2 ** 10, positions: 2 ** 16 };
/** The first revisions of a stream get a tombstone each, which saves two scans for most streams. */
const SINGLE_REVISIONS = 64;
const SPANS_AT_ONCE = 16;

export interface EntryDeletion {
  readonly reader: KeyValueReader;
  readonly writer: KeyWriter;
  /** All entries with this or a lower stamp must be written: a range deletes no others. */
  readonly stamp: number;
}

/** Rejects like the reader and the writer. Repeating it does no harm. */
export async function deleteEntries(deletion: EntryDeletion, keys: readonly Uint8Array[]): Promise<void> {
  const { single = [], ranged = [] } = Object.groupBy(keys, (key) => {
    return key[0] === keyKinds.streamIndex && positionOfKey(key) < SINGLE_REVISIONS ? 'single' : 'ranged';
  });
  await deletion.writer.delete(single, deletion.stamp);
  const spans = Map.groupBy(ranged, (key) => keyText(withNumber(key, spanOf(key).from)));
  const limit = new ConcurrencyLimit(SPANS_AT_ONCE);
  await Promise.all(Array.from(spans.values(), (some) => limit.run(() => deleteRuns(deletion, some))));
}

/** Deletes keys of one span. */
async function deleteRuns({ reader, writer, stamp }: EntryDeletion, keys: readonly Uint8Array[]): Promise<void> {
  const doomed = new Set(keys.map(positionOfKey));
  let next = 0;
  for (const key of keys.toSorted((a, b) => positionOfKey(a) - positionOfKey(b))) {
    if (positionOfKey(key) < next) continue;
    const span = spanOf(key);
    const scan = async (from: number, to: number, limit: number, reverse: boolean): Promise<number[]> => {
      if (from === to) return [];
      const range = { gte: withNumber(key, from), lt: withNumber(key, to) };
      return (await reader.scan(range, { limit, reverse, keysOnly: true })).map((one) => positionOfKey(one.key));
    };
    const [[before = span.from - 1], after] = await Promise.all([
      scan(span.from, positionOfKey(key), 1, true),
      scan(positionOfKey(key), span.to, doomed.size + 1, false),
    ]);
    next = after.find((number) => !doomed.has(number)) ?? span.to;
    await writer.deleteRange({ gte: withNumber(key, before + 1), lt: withNumber(key, next) }, stamp);
  }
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
