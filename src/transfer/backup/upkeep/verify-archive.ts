/**
 * Reads a whole archive, and finds missing, cut and altered files. Changes nothing, and may run
 * beside writers.
 */
import { errorMessage } from '../../../lib/error-message.ts';
import { findingOf, isDamage } from '../../../record/corruption.ts';
import { verifyRecord } from '../../../record/record.ts';
import { recordsIn } from '../../../record/removed-records.ts';
import type { Archive } from '../archive.ts';
import { isBackupError, MissingFile } from '../backup-error.ts';
import { MARKS, parseMark, parseRecordFile, RECORDS } from '../format/names.ts';
import type { RecordFile } from '../format/names.ts';
import { gapsOf } from '../moments.ts';
import { assertOneHistory } from '../overlaps.ts';

const READS_MAX = 3;

export interface VerifyReport {
  readonly files: number;
  readonly bytes: number;
  /** Positions up to the first missing one. */
  readonly events: number;
  /** Damage. */
  readonly problems: readonly string[];
  /** What is unfinished or unknown, but no damage. */
  readonly notes: readonly string[];
}

/** `onProgress` gets the number of events that were read, and their total. */
export async function verifyArchive(
  archive: Archive,
  onProgress?: (done: number, total: number) => void,
): Promise<VerifyReport> {
  const findings = new Map<string, string | null>();
  let done = 0;
  const check = async (name: string, read: () => Promise<unknown>): Promise<void> => {
    try {
      await read();
      findings.set(name, null);
    } catch (error) {
      if (isDamage(error)) findings.set(name, `${name}: ${findingOf(error)}`);
      else if (isBackupError(error, 'STORAGE_CORRUPT') && !(error instanceof MissingFile))
        findings.set(name, error.message);
      else throw error;
    }
  };
  await archive.retrying(async () => {
    const { files } = archive;
    const total = files.reduce((sum, { from, to }) => sum + to - from, 0);
    const due = files.filter(({ name }) => !findings.has(name)).sort((a, b) => b.from - a.from);
    const work = async (): Promise<void> => {
      for (let file = due.pop(); file !== undefined; file = due.pop()) {
        const own = file;
        await check(file.name, () => verifyFile(archive, own)).catch((error: unknown) => {
          due.length = 0;
          throw error;
        });
        done += file.to - file.from;
        onProgress?.(Math.min(done, total), total);
      }
    };
    await Promise.all(Array.from({ length: READS_MAX }, work));
  });
  const notes: string[] = [];
  for (const kind of [MARKS, RECORDS] as const) {
    for (const file of await archive.io.list(kind)) {
      const mark = kind === MARKS ? parseMark(file) : null;
      if (mark === null && parseRecordFile(file) === null)
        notes.push(`${kind}/${file.name} is not part of the archive`);
      if (mark === null) continue;
      await check(mark.name, () => archive.io.lines(mark)).catch((error: unknown) => {
        // A newer mark has replaced it.
        if (!(error instanceof MissingFile)) throw error;
      });
    }
  }
  const problems = [...findings.values()].filter((finding) => finding !== null);
  await archive
    .retrying(() => assertOneHistory(archive))
    .catch((error: unknown) => {
      if (!isBackupError(error, 'IDENTITY_CONFLICT')) throw error;
      problems.push(errorMessage(error));
    });
  const { files, end } = archive;
  findMissing(archive, problems, notes);
  if ((gapsOf(archive).at(-1)?.to ?? 0) > end)
    notes.push('its end is not restorable: a backup runs, or was interrupted');
  if (archive.erasedBelow < end) notes.push('erasures are pending: the archiver or the next backup carries them out');
  return { files: files.length, bytes: files.reduce((sum, { bytes }) => sum + bytes, 0), events: end, problems, notes };
}

async function verifyFile(archive: Archive, file: RecordFile): Promise<void> {
  for (const record of recordsIn(await archive.io.items(file))) verifyRecord(record);
}

function findMissing(archive: Archive, problems: string[], notes: string[]): void {
  const mark = archive.mark('end');
  if (mark === undefined) problems.push('the end mark is missing, so the newest files may be missing too');
  else if (mark.erased > (archive.mark('erased')?.position ?? 0)) problems.push('the mark of the erasures is missing');
  const marked = mark?.position ?? 0;
  let next = 0;
  for (const { from, to } of [...archive.links, { from: marked, to: marked }]) {
    const positions = `positions ${next} to ${from - 1}`;
    if (from > next && next < marked) problems.push(`the file with ${positions} is missing`);
    else if (from > next) notes.push(`${positions} are not written yet: a backup runs, or was interrupted`);
    next = Math.max(next, to);
  }
}
