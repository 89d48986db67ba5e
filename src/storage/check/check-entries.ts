/**
 * The second pass of a check: reads the entries in the order of their keys.
 *
 * Surplus entries are found by counting. The records name distinct entries and the first pass looks
 * each one up; if a kind has exactly as many entries as the records name, there are no others.
 */
import type { KeyValueEntry, KeyValueReader } from '../key-value/key-value.ts';
import { RemovedRange } from '../record/removed-records.ts';
import {
  FORMER_INDEXES,
  keyAfter,
  keyKinds,
  kindRange,
  LARGE_RECORDS,
  metaKeys,
  readStreamIndexKey,
} from '../state/keys.ts';
import { mayLack } from '../state/forgotten-records.ts';
import type { KeyKind, KeyRange } from '../state/keys.ts';
import { itemWith } from '../state/state-view.ts';
import type { StateView } from '../state/state-view.ts';
import { decodeLocation } from '../state/values.ts';
import type { RecordLocation } from '../state/values.ts';
import type { RecordCounts } from './check-records.ts';
import type { ProblemList } from './problem-list.ts';

const KEYS_AT_ONCE = 2048;

/** What the first pass has found. */
export interface Expected extends RecordCounts {
  /** Number of buckets of the event id index. */
  readonly buckets: number;
  /** False means that a snapshot was still arriving. */
  readonly isConsistent: boolean;
}

/** Adds damage to the list, and returns the number of streams. */
export type EntriesCheck = (view: StateView, problems: ProblemList, expected: Expected) => Promise<number>;

/** The second pass for an engine with ordered keys and atomic writes. */
export const checkEntries: EntriesCheck = async (view, problems, expected) => {
  const { streams } = await checkStreamIndex(view, problems, kindRange('streamIndex'));
  await checkCounts(view.keyValue, problems, { ...expected, streams });
  await checkUnknownKeys(view.keyValue, problems);
  return streams;
};

/** Reads a range to its end. Returns false if damage stopped it. */
export async function eachChunk(
  keyValue: KeyValueReader,
  problems: ProblemList,
  range: KeyRange,
  limit: number,
  keysOnly: boolean,
  visit: (entries: readonly KeyValueEntry[]) => Promise<void> | void,
): Promise<boolean> {
  for (let { gte } = range; ;) {
    const from = gte;
    const entries = await problems.guard(() => keyValue.scan({ gte: from, lt: range.lt }, { limit, keysOnly }));
    if (entries === undefined) return false;
    if (entries.length > 0) await visit(entries);
    const last = entries.at(-1);
    if (last === undefined || entries.length < limit) return true;
    gte = keyAfter(last.key);
  }
}

/**
 * Checks that the revisions of each stream begin at 0 and are contiguous, except for forgotten or
 * skipped ones, and that its positions ascend. Counts the streams and entries in the range, without
 * the entries that `isLeftover` excuses.
 */
export async function checkStreamIndex(
  view: StateView,
  problems: ProblemList,
  range: KeyRange,
  isLeftover?: (firstRevision: number, place: RecordLocation) => Promise<boolean>,
): Promise<{ readonly streams: number; readonly records: number }> {
  let streams = 0;
  let records = 0;
  let before: (RecordLocation & { readonly streamNumber: number; readonly nextRevision: number }) | null = null;
  await eachChunk(view.keyValue, problems, range, KEYS_AT_ONCE, false, async (entries) => {
    for (const { key, value } of entries) {
      const { streamNumber, firstRevision } = readStreamIndexKey(key);
      const place = await problems.guard(() => Promise.resolve().then(() => decodeLocation(value)));
      if (place === undefined) continue;
      if (isLeftover !== undefined && (await problems.guard(() => isLeftover(firstRevision, place)))) continue;
      records += 1;
      const same = before?.streamNumber === streamNumber ? before : null;
      const name = `stream number ${streamNumber}`;
      if (same === null) streams += 1;
      const expected = same?.nextRevision ?? 0;
      const isGap = firstRevision !== expected;
      if (
        isGap &&
        (firstRevision < expected || !(await problems.guard(() => isForgotten(view, firstRevision, place))))
      ) {
        problems.add('gap', `${name} has revision ${firstRevision} instead of ${expected}`);
      }
      const isFirst = same === null && !isGap;
      if (
        isFirst
          ? place.firstPosition !== streamNumber
          : place.firstPosition <= (same?.firstPosition ?? streamNumber - 1)
      ) {
        problems.add('order', `${name} has revision ${firstRevision} at position ${place.firstPosition}, out of order`);
      }
      before = { ...place, streamNumber, nextRevision: firstRevision + place.count };
    }
  });
  return { streams, records };
}

/** Whether the revisions of the record's stream before the record may be forgotten or skipped. */
async function isForgotten(view: StateView, firstRevision: number, place: RecordLocation): Promise<boolean> {
  const item = await itemWith(view, place.firstPosition);
  if (item instanceof RemovedRange) return false;
  return mayLack(view, item.streamId, firstRevision - 1);
}

/**
 * Checks that there are as many entries as the records name, and one head per stream, which ends
 * with the stream's last record.
 */
async function checkCounts(
  keyValue: KeyValueReader,
  problems: ProblemList,
  counts: Expected & { readonly streams: number },
): Promise<void> {
  const expected: (readonly [KeyKind, number, string])[] = [
    ['largeRecord', counts.largeRecords, 'large records'],
    ['streamIndex', counts.records, 'stream index entries'],
    ['eventId', counts.buckets, 'buckets of the event id index'],
    ['type', counts.types, 'type index entries'],
    ['streamHead', counts.streams, 'stream heads'],
    ['erasure', counts.erasures, 'pending erasures'],
  ];
  if (counts.isConsistent) expected.push(['retention', counts.retentions, 'retention settings of streams']);
  for (const [kind, wanted, name] of expected) {
    let found = 0;
    const range = kind === 'largeRecord' ? LARGE_RECORDS : kindRange(kind);
    const complete = await eachChunk(keyValue, problems, range, KEYS_AT_ONCE, true, (entries) => {
      found += entries.length;
    });
    if (complete && found !== wanted) {
      problems.add(kind === 'streamHead' ? 'head' : 'index', `found ${found} ${name}, expected ${wanted}`);
    }
  }
  const tags = [0, 0];
  for (const [i, kind] of (['tag', 'textTag'] as const).entries()) {
    await eachChunk(keyValue, problems, kindRange(kind), KEYS_AT_ONCE, true, (entries) => {
      tags[i] = (tags[i] ?? 0) + entries.filter(({ key }) => Buffer.compare(key, FORMER_INDEXES) !== 0).length;
    });
  }
  const found = (tags[0] ?? 0) + (tags[1] ?? 0);
  if (found !== counts.tags) problems.add('index', `found ${found} tag index entries, expected ${counts.tags}`);
  if (counts.lastRecords !== counts.streams) {
    problems.add(
      'head',
      `only ${counts.lastRecords} of ${counts.streams} stream heads match the last record of their stream`,
    );
  }
}

/**
 * Checks that there are no keys outside the known kinds, and none in `meta` that this version does
 * not know.
 */
async function checkUnknownKeys(keyValue: KeyValueReader, problems: ProblemList): Promise<void> {
  const known = new Set(Object.values(metaKeys).map(hex));
  const outside: readonly KeyRange[] = [
    { gte: Uint8Array.of(0), lt: Uint8Array.of(keyKinds.meta) },
    kindRange('meta'),
    { gte: Uint8Array.of(keyKinds.streamJournal + 1), lt: Uint8Array.from(new Uint8Array(16).fill(0xff)) },
  ];
  for (const range of outside) {
    await eachChunk(keyValue, problems, range, KEYS_AT_ONCE, true, (entries) => {
      for (const { key } of entries) {
        if (!known.has(hex(key))) problems.add('unknown-key', `the key ${hex(key)} has an unknown kind`);
      }
    });
  }
}

function hex(key: Uint8Array): string {
  return Buffer.from(key).toString('hex');
}
