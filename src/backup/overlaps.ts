/**
 * Checks that files with the same positions have the same events. They differ if a copy of a data
 * directory has run beside the original with the same target. Then neither file may be removed, and
 * a restore must not mix them.
 */
import { recordsIn } from '../storage/record/removed-records.ts';
import { isSame } from '../storage/state/repeated-records.ts';
import type { Archive } from './archive.ts';
import { isBackupError, MissingFile, MixedHistories } from './backup-error.ts';
import { linkAt } from './chain.ts';
import type { RecordFile } from './format/names.ts';

/** For each file of a listing, the higher files that agree with it. */
const agreeing = new WeakMap<RecordFile, Set<string>>();

/** Rejects with IDENTITY_CONFLICT if files differ below `end`. Reads only those that overlap. */
export async function assertOneHistory(archive: Archive, end = Infinity): Promise<void> {
  const links = [...archive.links];
  for (const file of archive.files.toSorted((a, b) => a.from - b.from)) {
    for (const { file: higher, from } of links.slice(linkAt(links, file.from), linkAt(links, file.to - 1) + 1)) {
      if (higher === file || from >= end || agreeing.get(file)?.has(higher.name) === true) continue;
      const position = await firstDifference(archive, file, higher);
      if (position === null) agreeing.getOrInsert(file, new Set()).add(higher.name);
      else if (position < end) {
        throw new MixedHistories(
          `two stores with lineage ${archive.manifest.lineage} have written to ${archive.target.url}: the files ${file.name} and ${higher.name} have different events at position ${position}; stop the store that is a copy, and move its files out of the archive, or use a new target`,
          position,
        );
      }
    }
  }
}

/** A damaged file says nothing. Whoever needs it finds the damage. */
async function firstDifference({ io }: Archive, one: RecordFile, other: RecordFile): Promise<number | null> {
  try {
    const others = new Map((await io.items(other)).map((item) => [item.firstPosition, item]));
    const records = recordsIn(await io.items(one));
    return records.find((record) => !isSame(others.get(record.firstPosition) ?? record, record))?.firstPosition ?? null;
  } catch (error) {
    if (error instanceof MissingFile || !isBackupError(error, 'STORAGE_CORRUPT')) throw error;
    return null;
  }
}
