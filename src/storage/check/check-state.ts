/**
 * Verifies an event state offline: every record, every entry that points to a record, and that
 * there are no other entries. Changes nothing and needs bounded memory for a state of any size.
 *
 * Surplus entries are found by counting. The records name distinct entries and each one is looked
 * up; if a kind has exactly as many entries as the records name, there are no others.
 */
import { readMeta } from '../state/state-meta.ts';
import { Retentions } from '../state/retentions.ts';
import { itemWith } from '../state/state-view.ts';
import type { StateView } from '../state/state-view.ts';
import type { KeyValue, KeyValueReader, KeyValueEntry } from '../key-value/key-value.ts';
import { keyAfter, keyKinds, kindRange, LARGE_RECORDS, metaKeys, readStreamIndexKey } from '../state/keys.ts';
import type { KeyKind, KeyRange } from '../state/keys.ts';
import { EventIdCheck } from './check-event-ids.ts';
import { RecordCheck } from './check-records.ts';
import type { RecordCounts } from './check-records.ts';
import { ProblemList } from './problem-list.ts';
import type { StateProblem } from './problem-list.ts';
import { RemovedRange } from '../record/removed-records.ts';
import { decodePlace, decodePosition } from '../state/values.ts';
import type { RecordPlace } from '../state/values.ts';

export interface StateReport {
  readonly events: number;
  /** How many of the events are removed for good. */
  readonly removedEvents: number;
  readonly records: number;
  readonly streams: number;
  readonly appliedIndex: number;
  readonly appliedTerm: number;
  /** The first problems. */
  readonly problems: readonly StateProblem[];
  /** Number of all problems. Zero if the state is sound. */
  readonly problemCount: number;
}

export interface CheckStateOptions {
  /** Called from time to time with the number of events checked and the total. */
  readonly onProgress?: (checked: number, total: number) => void;
  /** How many problems to keep. Default 100. */
  readonly keepProblems?: number;
}

const PAGES_AT_ONCE = 64;
const KEYS_AT_ONCE = 2048;

/**
 * Checks the state in `keyValue`, which must not change meanwhile. An empty store is a sound, empty
 * state. Reports damage; throws STORAGE_FORMAT_TOO_NEW and STORAGE_IO.
 */
export async function checkState(keyValue: KeyValue, options: CheckStateOptions = {}): Promise<StateReport> {
  const problems = new ProblemList(options.keepProblems ?? 100);
  const meta = await problems.guard(() => readMeta(keyValue, 'the event state'));
  const total = meta?.applied.nextPosition ?? 0;
  const retentions = await problems.guard(() => Retentions.open(keyValue));
  // If not, a snapshot was arriving, and the events that explain its gaps are still to come.
  const isConsistent = !meta || meta.applied.index >= meta.consistentFrom;
  const view: StateView = {
    keyValue,
    end: total,
    tagKeys: { haveText: true },
    visible: (appends) => Promise.resolve(appends),
    forgottenBelow: async (streamIds) =>
      isConsistent ? ((await retentions?.forgottenBelow(streamIds)) ?? []) : streamIds.map(() => Infinity),
  };
  const eventIds = meta && new EventIdCheck(view, problems, meta.eventIds.shape, meta.eventIds.progress);
  const erased = meta && (await problems.guard(() => keyValue.getMany([metaKeys.erased])))?.[0];
  const erasedThrough = erased ? await problems.guard(() => Promise.resolve().then(() => decodePosition(erased))) : 0;
  const records = new RecordCheck(view, problems, eventIds ?? null, erasedThrough ?? 0);
  const complete = await eachChunk(keyValue, problems, kindRange('page'), PAGES_AT_ONCE, false, async (entries) => {
    await records.pages(entries);
    options.onProgress?.(records.counts.events, total);
  });
  await records.finish();
  await eventIds?.finish();
  const { counts } = records;
  if (complete) {
    if (counts.end !== total) {
      problems.add('meta', `the applied state ends at position ${total}, the records end at ${counts.end}`);
    }
    if (meta && counts.lastCreatedAt !== meta.applied.lastCreatedAt) {
      problems.add(
        'meta',
        `the applied state has ${meta.applied.lastCreatedAt} as the time of the last append, the records have ${counts.lastCreatedAt}`,
      );
    }
  }
  const streams = await checkStreamIndex(view, problems);
  await checkCounts(keyValue, problems, { ...counts, streams }, eventIds?.buckets ?? 0, isConsistent);
  await checkUnknownKeys(keyValue, problems);
  return {
    events: counts.events,
    records: counts.records,
    removedEvents: counts.removedEvents,
    streams,
    appliedIndex: meta?.applied.index ?? 0,
    appliedTerm: meta?.applied.term ?? 0,
    problems: problems.kept,
    problemCount: problems.count,
  };
}

/** Reads a range to its end. Returns false if damage stopped it. */
async function eachChunk(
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
 * Checks that the revisions of each stream begin at 0 and are contiguous, except for forgotten
 * ones, and that its positions ascend. Returns the number of streams.
 */
async function checkStreamIndex(view: StateView, problems: ProblemList): Promise<number> {
  let streams = 0;
  let before: (RecordPlace & { readonly streamNumber: number; readonly nextRevision: number }) | null = null;
  await eachChunk(view.keyValue, problems, kindRange('streamIndex'), KEYS_AT_ONCE, false, async (entries) => {
    for (const { key, value } of entries) {
      const { streamNumber, firstRevision } = readStreamIndexKey(key);
      const place = await problems.guard(() => Promise.resolve().then(() => decodePlace(value)));
      if (place === undefined) continue;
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
        isFirst ? place.firstPosition !== streamNumber : place.firstPosition <= (same?.firstPosition ?? streamNumber)
      ) {
        problems.add('order', `${name} has revision ${firstRevision} at position ${place.firstPosition}, out of order`);
      }
      before = { ...place, streamNumber, nextRevision: firstRevision + place.count };
    }
  });
  return streams;
}

/** Whether members may have forgotten all events of the record's stream before the record. */
async function isForgotten(view: StateView, firstRevision: number, place: RecordPlace): Promise<boolean> {
  const item = await itemWith(view, place.firstPosition);
  if (item instanceof RemovedRange) return false;
  const [forgottenBelow = 0] = await view.forgottenBelow([item.streamId]);
  return firstRevision <= forgottenBelow;
}

/**
 * Checks that there are as many entries as the records name, and one head per stream, which ends
 * with the stream's last record.
 */
async function checkCounts(
  keyValue: KeyValue,
  problems: ProblemList,
  counts: RecordCounts & { readonly streams: number },
  buckets: number,
  isConsistent: boolean,
): Promise<void> {
  const expected: (readonly [KeyKind, number, string])[] = [
    ['largeRecord', counts.largeRecords, 'large records'],
    ['streamIndex', counts.records, 'stream index entries'],
    ['eventId', buckets, 'buckets of the event id index'],
    ['type', counts.types, 'type index entries'],
    ['streamHead', counts.streams, 'stream heads'],
    ['erasure', counts.erasures, 'erasures that are not carried out'],
  ];
  if (isConsistent) expected.push(['retention', counts.retentions, 'retentions of streams']);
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
      tags[i] = (tags[i] ?? 0) + entries.length;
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
async function checkUnknownKeys(keyValue: KeyValue, problems: ProblemList): Promise<void> {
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
