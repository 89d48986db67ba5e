/**
 * The state's own entries: format version, applied state, configuration, and progress of the event
 * id index. Read once when the state is opened. Refuses newer formats.
 */
import { StoreError } from '../../domain/errors.ts';
import { decodeRetention } from '../../domain/removal/retention.ts';
import { readU32, writeU32 } from '../../lib/big-endian.ts';
import { corruption } from '../record/corruption.ts';
import type { StoredRecord } from '../record/record.ts';
import type { KeyValue, KeyValueReader, WriteBatch } from '../key-value/key-value.ts';
import { erasuresIn } from './erasures.ts';
import { Garbage } from './garbage.ts';
import { ALL_KEYS, metaKeys } from './keys.ts';
import { decodeProgress, encodeProgress, NOTHING_INDEXED } from './event-id-index/index-shape.ts';
import type { IndexProgress, IndexShape } from './event-id-index/index-shape.ts';
import { retentionsIn } from './retentions.ts';
import { decodeApplied, decodePosition, encodeApplied, encodePosition } from './values.ts';
import type { AppliedState } from './values.ts';

/**
 * The version of keys, values, pages, records and groups together. Increased with every change that
 * older code cannot read.
 */
export const STATE_FORMAT = 6;
/** A state keeps an old format until a write needs a later one, so older versions can open it. */
export const FORMAT_WITHOUT_EMPTY_RUNS = 2;
export const FORMAT_WITHOUT_STREAM_RUNS = 3;
export const FORMAT_WITHOUT_IMPORTS = 4;
const FORMAT_WITHOUT_ERASED_FIELDS = 5;

export interface StateMeta {
  readonly format: number;
  readonly applied: AppliedState;
  readonly confState: Uint8Array | null;
  /** See `EventState.consistentFrom`. */
  readonly consistentFrom: number;
  /** The shape of the event id index and its progress. */
  readonly eventIds: { readonly shape: IndexShape; readonly progress: IndexProgress };
}

const NOTHING_APPLIED: AppliedState = {
  index: 0,
  term: 0,
  nextPosition: 0,
  lastCreatedAt: 0,
  summedFrom: 0,
  sum: 0,
};

/**
 * Reads the entries; null for an empty store. `place` names the state in errors, for example its
 * path.
 */
export async function readMeta(keyValue: KeyValue, place: string): Promise<StateMeta | null> {
  const { format: formatKey, applied: appliedKey } = metaKeys;
  const { confState: confStateKey, eventIds: eventIdsKey } = metaKeys;
  const keys = [formatKey, appliedKey, confStateKey, eventIdsKey, metaKeys.consistentFrom];
  const values = await keyValue.getMany(keys);
  const [format = null, applied = null, confState = null, eventIds = null, from = null] = values;
  if (format === null) {
    const [entry] = await keyValue.scan(ALL_KEYS, { limit: 1, keysOnly: true });
    if (entry !== undefined) throw corruption(place, 'it has entries but no format version');
    return null;
  }
  if (format.length !== 4) throw corruption(place, `its format version has ${format.length} bytes`);
  const found = readU32(format, 0);
  if (found > STATE_FORMAT) {
    const message = `${place} has format ${found}, but this version of graveyar reads only up to ${STATE_FORMAT}: start the newer version that wrote it`;
    throw new StoreError('STORAGE_FORMAT_TOO_NEW', message, { path: place, found, supported: STATE_FORMAT });
  }
  if (found === 0) throw corruption(place, 'its format version is 0');
  if (applied === null) throw corruption(place, 'its applied state is missing');
  if (eventIds === null) throw corruption(place, 'the progress of its event id index is missing');
  const consistentFrom = from === null ? 0 : decodePosition(from);
  const progress = decodeProgress(eventIds);
  return { format: found, applied: decodeApplied(applied), confState, consistentFrom, eventIds: progress };
}

/** Reads only the format, which several layers raise. An empty store has the format 0. */
export async function readFormat(reader: KeyValueReader): Promise<number> {
  const [format = null] = await reader.getMany([metaKeys.format]);
  return format === null ? 0 : readU32(format, 0);
}

/** Returns the format that a write needs, or 0 if every format can hold it. */
export function formatFor(records: readonly StoredRecord[], hasEmptyRuns: boolean): number {
  if (records.some(needsFormat6)) return STATE_FORMAT;
  if (records.some(needsFormat5)) return FORMAT_WITHOUT_ERASED_FIELDS;
  return hasEmptyRuns ? FORMAT_WITHOUT_STREAM_RUNS : 0;
}

/** Whether the record has erased fields, or erases some. */
export function needsFormat6(record: StoredRecord): boolean {
  return record.isSystem ? erasuresIn([record]).some(({ fields }) => fields !== undefined) : record.hasErasedFields;
}

/** Whether the record has source positions, or tells of skipped revisions or forgotten ids. */
export function needsFormat5(record: StoredRecord): boolean {
  if (!record.isSystem) return record.hasSourcePositions;
  return [...retentionsIn([record]).values()].some((value) => {
    const { skippedBelow, forgetsIds, idsRemovedBelow } = decodeRetention(value);
    return (skippedBelow ?? forgetsIds ?? idsRemovedBelow) !== undefined;
  });
}

/** Turns an empty store into an empty event state, whose event id index has the given shape. */
export async function writeFirstMeta(keyValue: KeyValue, shape: IndexShape): Promise<StateMeta> {
  await keyValue.write((batch) => {
    writeFormat(batch, FORMAT_WITHOUT_EMPTY_RUNS);
    batch.put(metaKeys.applied, encodeApplied(NOTHING_APPLIED));
    batch.put(metaKeys.eventIds, encodeProgress(shape, NOTHING_INDEXED));
    new Garbage([]).begin(batch);
  });
  const eventIds = { shape, progress: NOTHING_INDEXED };
  return {
    format: FORMAT_WITHOUT_EMPTY_RUNS,
    applied: NOTHING_APPLIED,
    confState: null,
    consistentFrom: 0,
    eventIds,
  };
}

/**
 * Marks a state as one of this format, so that versions that do not know the format refuse it. The
 * entries of older formats stay valid.
 */
export function writeFormat(batch: WriteBatch, format: number): void {
  const value = new Uint8Array(4);
  writeU32(value, 0, format);
  batch.put(metaKeys.format, value);
}

/**
 * Records that a snapshot has made a state with `end` events inconsistent until the entry `from`.
 * Nothing is reclaimed meanwhile, so these events stay a whole store. `index` is the applied entry.
 */
export function writeInconsistency(batch: WriteBatch, from: number, end: number | null, index: number): void {
  batch.put(metaKeys.consistentFrom, encodePosition(from));
  if (end === null || index >= from) batch.delete(metaKeys.consistentEnd);
  else batch.put(metaKeys.consistentEnd, Buffer.concat([from, end].map(encodePosition)));
}

/**
 * Returns the `end` that {@link writeInconsistency} has stored. Returns null if the state is
 * consistent, or if an older release has changed `from`.
 */
export async function readConsistentEnd(reader: KeyValueReader, from: number): Promise<number | null> {
  const [value = null] = from === 0 ? [] : await reader.getMany([metaKeys.consistentEnd]);
  return value !== null && decodePosition(value.subarray(0, 8)) === from ? decodePosition(value.subarray(8)) : null;
}
