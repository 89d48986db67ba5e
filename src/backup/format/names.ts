/**
 * The names of an archive's files. A name carries all that planning needs, and ends with a digest
 * of itself and the content. So a name always stands for the same bytes, and writers cannot
 * overwrite each other. Layout: src/backup/FORMAT.md. Pure.
 */
import { createHash } from 'node:crypto';
import type { Gap } from './gaps.ts';

/** What a file of records says about itself. Times are in microseconds. */
export interface FileFacts {
  /** The file has the positions from <= position < to. */
  readonly from: number;
  readonly to: number;
  /** The generation is higher than that of every file that this file replaces. */
  readonly generation: number;
  readonly firstTime: number;
  readonly lastTime: number;
  /**
   * If the file has removed records, a restore that ends at gapFrom < end < gapTo may be wrong.
   * `gapTime` is the time of the item at `gapFrom`. All three are 0 if nothing is removed.
   */
  readonly gapFrom: number;
  readonly gapTo: number;
  readonly gapTime: number;
  /** The exact gaps within those bounds. It is one gap until the file's gap table is read. */
  readonly gaps: readonly Gap[];
  /** The position after the file's last `$erasure` event, or 0 if it has none. */
  readonly erasuresEnd: number;
  /** The file has no content that an event below this position erases. */
  readonly erasedBelow: number;
  /** The size of its stream index, in entries of 4 bytes. */
  readonly streams: number;
  /** The size of its records before compression. */
  readonly rawBytes: number;
}

export interface Named {
  readonly name: string;
  readonly bytes: number;
  /** See `Listing`. It is unknown until the file has been listed. */
  readonly modifiedAt?: number | undefined;
}

export type RecordFile = FileFacts & Named;

/**
 * What a mark records depends on its kind:
 * - `end`: the archive had the positions below `position`, and the store had no further events at
 *   `time`.
 * - `erased`: the erasures below `position` are carried out in the files that the mark lists. Its
 *   `time` counts these marks.
 * - `retired`: while the archive ends at `position`, the erasures of the lineage that the mark
 *   names apply to the archive. The erasures below `erased` are carried out. Its `time` counts the
 *   retirements.
 */
export interface MarkFacts {
  readonly kind: 'end' | 'erased' | 'retired';
  readonly position: number;
  readonly time: number;
  /**
   * Unless the kind is `retired`, this is the position of the newest `erased` mark that was known.
   */
  readonly erased: number;
}

export type Mark = MarkFacts & Named;

/** A prune has freed what the streams with low <= hash < high had removed as of `position`. */
export interface SummaryFacts {
  readonly low: number;
  readonly high: number;
  readonly position: number;
  /** The time that the prune was given, or 0 if the archive had no later event. */
  readonly time: number;
}

export type SummaryFile = SummaryFacts & Named;

export const RECORDS = 'records';
export const MARKS = 'marks';
export const SUMMARIES = 'summaries';

const FIELDS = [
  'from',
  'to',
  'generation',
  'firstTime',
  'lastTime',
  'gapFrom',
  'gapTo',
  'gapTime',
  'erasuresEnd',
  'erasedBelow',
  'streams',
  'rawBytes',
] as const;
const DIGEST_LENGTH = 32;
const padded = (position: number): string => String(position).padStart(16, '0');

/** Returns the folder of a lineage, whatever its text. */
export function folderOf(lineage: string): string {
  return lineage.replace(/[^\w-]/gu, (character) => `=${Buffer.from(character).toString('hex')}`);
}

/** Returns the name of a file of records, without its digest. */
export function stemOf(facts: FileFacts): string {
  return FIELDS.map((field, i) => (i < 2 ? padded(facts[field]) : facts[field])).join('-');
}

/** A leading zero in `streams` says that the file has a gap table. Older readers overlook it. */
export function announceGapTable(stem: string): string {
  return stem.replace(/\d+-\d+$/, '0$&');
}

/** See {@link announceGapTable}. */
export function hasGapTable({ name }: Named): boolean {
  return /-0\d+-\d+\./.test(name);
}

/** A leading zero in `rawBytes` says that no item belongs to a metadata stream. */
export function announceNoMetadata(stem: string): string {
  return stem.replace(/\d+$/, '0$&');
}

/** See {@link announceNoMetadata}. Releases before 0.6.0 announce nothing. */
export function mayHaveMetadata({ name }: Named): boolean {
  return !/-0\d+\./.test(name);
}

/** Returns the name of a summary, without its digest. */
export function summaryStemOf({ low, high, position, time }: SummaryFacts): string {
  return `pruned-${low}-${high}-${position}-${time}`;
}

/** Returns null if the name is not that of a summary. */
export function parseSummary({ name, bytes }: Named): SummaryFile | null {
  const numbers = /^pruned-(\d+(?:-\d+){3})\.[\da-f]{32}$/.exec(name)?.[1]?.split('-').map(Number);
  const [low = 0, high = 0, position = 0, time = 0] = numbers ?? [];
  return low < high ? { low, high, position, time, name, bytes } : null;
}

/** Returns the name of a mark, without its digest. */
export function markStemOf({ kind, position, time, erased }: MarkFacts): string {
  return `${kind}-${padded(position)}-${time}-${erased}`;
}

/** Returns the name of a file with this stem and content. */
export function nameOf(lineage: string, stem: string, content: Uint8Array): string {
  const digest = createHash('sha256').update(`${lineage}/${stem}\n`).update(content).digest('hex');
  return `${stem}.${digest.slice(0, DIGEST_LENGTH)}`;
}

/** Returns whether the content is what its name says. */
export function isIntact(lineage: string, name: string, content: Uint8Array): boolean {
  return nameOf(lineage, name.slice(0, -DIGEST_LENGTH - 1), content) === name;
}

/** Returns the digest in a name. */
export function digestOf({ name }: Named): string {
  return name.slice(-DIGEST_LENGTH);
}

/** Returns null if the name is not that of a file of records. */
export function parseRecordFile({ name, bytes, modifiedAt }: Named): RecordFile | null {
  const numbers = /^(\d+(?:-\d+){11})\.[\da-f]{32}$/.exec(name)?.[1]?.split('-').map(Number);
  if (numbers?.every(Number.isSafeInteger) !== true) return null;
  const facts = Object.fromEntries(FIELDS.map((field, i) => [field, numbers[i]])) as Record<
    (typeof FIELDS)[number],
    number
  >;
  const gaps = facts.gapTo === 0 ? [] : [{ from: facts.gapFrom, to: facts.gapTo, time: facts.gapTime }];
  return facts.from < facts.to ? { ...facts, gaps, name, bytes, modifiedAt } : null;
}

/** Returns null if the name is not that of a mark. */
export function parseMark({ name, bytes }: Named): Mark | null {
  const [, kind, position, time, erased] = /^(\w+)-(\d{16})-(\d+)-(\d+)\.[\da-f]{32}$/.exec(name) ?? [];
  if (kind !== 'end' && kind !== 'erased' && kind !== 'retired') return null;
  return { kind, position: Number(position), time: Number(time), erased: Number(erased), name, bytes };
}
