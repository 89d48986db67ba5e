/**
 * Reads a whole archive, and finds missing, cut and altered files, and the events of a second
 * store. Changes nothing, and may run beside writers.
 */
import { findingOf, isDamage } from '../../storage/record/corruption.ts';
import { verifyRecord } from '../../storage/record/record.ts';
import { recordsIn } from '../../storage/record/removed-records.ts';
import type { PageItem } from '../../storage/record/removed-records.ts';
import type { Archive } from '../archive.ts';
import { ArchiveDamage, MixedHistories } from '../backup-error.ts';
import { itemsWithin } from '../chain.ts';
import { Continuity } from '../continuity.ts';
import { MARKS, parseMark, parseRecordFile, RECORDS } from '../format/names.ts';
import type { RecordFile } from '../format/names.ts';
import { gapsOf, shortfallOf } from '../restore-points.ts';
import { assertOneHistory } from '../overlaps.ts';

const READS_MAX = 3;

export interface VerifyReport {
  readonly files: number;
  readonly bytes: number;
  /** The number of positions before the first missing position. */
  readonly events: number;
  /** Each entry describes damage. */
  readonly problems: readonly string[];
  /** Each entry describes something that is unfinished or unknown, but is not damage. */
  readonly notes: readonly string[];
}

/** Gets the number of events that were read, and their total. */
type OnProgress = (done: number, total: number) => void;

/**
 * Verifies an archive. If its key is missing, this checks only the digests, and that no file is
 * missing.
 */
export async function verifyArchive(archive: Archive, onProgress?: OnProgress): Promise<VerifyReport> {
  const { damaged, mixed } = await checkFiles(archive, onProgress);
  const problems = [...damaged.values(), ...(mixed === null ? [] : [mixed.message])];
  const notes = archive.isLocked
    ? ['the archive is encrypted with a key that was not given, so only the digests of its files were checked']
    : [];
  for (const kind of [MARKS, RECORDS] as const) {
    for (const file of await archive.io.list(kind)) {
      const mark = kind === MARKS ? parseMark(file) : null;
      if (mark === null && parseRecordFile(file) === null)
        notes.push(`${kind}/${file.name} is not part of the archive`);
      const damage = mark && (await archive.io.findAlteration(MARKS, mark));
      if (damage !== null) problems.push(damage.message);
    }
  }
  const { files, end } = archive;
  findMissing(archive, problems, notes);
  notes.push(...shortfallOf(archive));
  if ((gapsOf(archive).at(-1)?.to ?? 0) > end)
    notes.push('the end of the archive is not restorable: a backup is running, or was interrupted');
  if (archive.erasedBelow < end)
    notes.push('erasures are pending: continuous archiving or the next backup applies them to the archive');
  return { files: files.length, bytes: files.reduce((sum, { bytes }) => sum + bytes, 0), events: end, problems, notes };
}

/** What reading the files of records has shown. */
export interface FileFindings {
  /** What is wrong, by the name of the file. */
  readonly damaged: ReadonlyMap<string, string>;
  readonly mixed: MixedHistories | null;
}

/** Reads the wanted files of records, and all that overlap. */
export async function checkFiles(
  archive: Archive,
  onProgress?: OnProgress,
  isWanted: (file: RecordFile) => boolean = () => true,
): Promise<FileFindings> {
  const damaged = new Map<string, string>();
  const continuity = new Continuity(archive.target.url);
  let mixed = await archive.retrying(() => mixtureIn(() => assertOneHistory(archive)));
  let next = 0;
  await archive.retrying(async () => {
    const used = new Set(archive.links.map(({ file }) => file));
    const due = archive.links.filter(({ file, to }) => to > next && isWanted(file));
    for (let at = 0; at < due.length; at += READS_MAX) {
      const some = due.slice(at, at + READS_MAX);
      const read = await Promise.all(some.map(({ file }) => verifiedItems(archive, file, damaged)));
      for (const [i, { from, to }] of some.entries()) {
        const items = itemsWithin(read[i] ?? [], Math.max(from, next), to);
        mixed ??= await mixtureIn(() => continuity.check(items));
        next = to;
      }
      onProgress?.(next, archive.reach);
    }
    for (const file of archive.files)
      if (!used.has(file) && isWanted(file)) await verifiedItems(archive, file, damaged);
  });
  return { damaged, mixed };
}

async function mixtureIn(check: () => unknown): Promise<MixedHistories | null> {
  try {
    await check();
    return null;
  } catch (error) {
    if (error instanceof MixedHistories) return error;
    throw error;
  }
}

/** A damaged file has no items, and is added to `damaged`. */
async function verifiedItems(
  { io, isLocked }: Archive,
  file: RecordFile,
  damaged: Map<string, string>,
): Promise<readonly PageItem[]> {
  try {
    const alteration = isLocked ? await io.findAlteration(RECORDS, file) : null;
    if (alteration !== null) throw alteration;
    const items = isLocked ? [] : await io.items(file);
    for (const record of recordsIn(items)) verifyRecord(record);
    return items;
  } catch (error) {
    if (isDamage(error)) damaged.set(file.name, `${file.name}: ${findingOf(error)}`);
    else if (error instanceof ArchiveDamage) damaged.set(file.name, error.message);
    else throw error;
    return [];
  }
}

/** Adds what the listing alone shows to be missing. */
export function findMissing(archive: Archive, problems: string[], notes: string[]): void {
  const mark = archive.mark('end');
  if (mark === undefined)
    problems.push('the file that marks the end of the archive is missing, so the newest files may be missing too');
  else if (mark.erased > (archive.mark('erased')?.position ?? 0))
    problems.push('the file that records the progress of erasures is missing');
  const marked = mark?.position ?? 0;
  for (const { from, to } of archive.missing) {
    const positions = `positions ${from} to ${to - 1}`;
    if (from < marked) problems.push(`the file with ${positions} is missing`);
    else notes.push(`${positions} are not written yet: a backup is running, or was interrupted`);
  }
}
