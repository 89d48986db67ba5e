/**
 * Replaces the files of one archive that have erased content.
 */
import { withoutErased } from '../../storage/record/erase-events.ts';
import { recordsIn } from '../../storage/record/removed-records.ts';
import type { ErasedRevisions } from '../../storage/state/erased-revisions.ts';
import type { Archive } from '../archive.ts';
import type { RecordFile } from '../format/names.ts';
import { assertOneHistory } from '../overlaps.ts';
import { provenanceOf, removeCovered, replace } from './replace-files.ts';

const INDEXES_AT_ONCE = 16;

export interface ErasureReport {
  /** The number of files that were rewritten. */
  readonly rewritten: number;
  /** Where erased content may remain. */
  readonly warnings: readonly string[];
}

/**
 * Rewrites the files with erased content below the position `shared`. `own` has the positions of
 * the erasures, if they are events of this lineage.
 */
export async function eraseIn(
  archive: Archive,
  erased: ErasedRevisions,
  shared: number,
  own: { readonly from: number; readonly to: number } | null,
): Promise<{ readonly rewritten: number; readonly clean: readonly RecordFile[] }> {
  const mayHave = archive.io.hasAnyOf(erased.streamIds);
  /** The first positions of the erased streams that were met. No earlier file has their events. */
  const starts = new Map<string, number>();
  const streams = [...erased.streamIds].length;
  let lowest = 0;
  const done = new Set<string>();
  // A file that came in meanwhile may lack earlier erasures too.
  const isCurrent = (file: RecordFile): boolean => own !== null && archive.erasedBelowIn(file) >= own.from;
  let rewritten = 0;
  const rewrite = async (file: RecordFile): Promise<void> => {
    const before = await archive.io.items(file);
    for (const { streamId, streamNumber, firstPosition } of recordsIn(before)) {
      if (firstPosition < shared && erased.of(streamId) !== null) starts.set(streamId, streamNumber);
    }
    if (starts.size === streams) lowest = [...starts.values()].reduce((a, b) => Math.min(a, b), Infinity);
    const common = before.filter(({ firstPosition }) => firstPosition < shared);
    const after = [...common.map((item) => withoutErased(item, erased)), ...before.slice(common.length)];
    if (after.every((item, i) => item === before[i])) return;
    const level = own !== null && isCurrent(file) ? { erasedBelow: own.to } : {};
    await replace(archive, after, { ...provenanceOf(archive, [file]), ...level });
    rewritten += 1;
  };
  const isDue = (file: RecordFile): boolean =>
    file.from < shared && !done.has(file.name) && (own === null || archive.erasedBelowIn(file) < own.to);
  await archive.retrying(async () => {
    await assertOneHistory(archive);
    await removeCovered(archive);
    const due = archive.files.filter(isDue).sort((a, b) => b.to - a.to);
    for (let at = 0; at < due.length; at += INDEXES_AT_ONCE) {
      const some = due.slice(at, at + INDEXES_AT_ONCE);
      const hits = await Promise.all(some.map(async (file) => file.to > lowest && (await mayHave(file))));
      for (const [i, file] of some.entries()) {
        // An earlier rewrite may have covered and removed it.
        if (hits[i] === true && archive.files.some(({ name }) => name === file.name)) await rewrite(file);
        done.add(file.name);
      }
    }
  });
  await archive.io.sweep();
  const isClean = (file: RecordFile): boolean => file.from < shared && !isDue(file) && isCurrent(file);
  return { rewritten, clean: archive.files.filter(isClean) };
}
