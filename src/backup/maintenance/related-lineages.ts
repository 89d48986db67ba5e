/**
 * Erasures, and the other lineages of a target that share events with the erasing one.
 *
 * Invariant: an erasure changes another lineage only if that was retired in favour of the erasing
 * one, and has not grown since. Nothing else shows that a store is gone: an idle one writes
 * nothing.
 */
import { counted } from '../../lib/text/quantities.ts';
import type { Archive } from '../archive.ts';
import { BackupError } from '../backup-error.ts';
import { originalsOf } from '../erased-originals.ts';
import { sharedEvents } from '../format/manifest.ts';
import { folderOf } from '../format/names.ts';
import type { Mark } from '../format/names.ts';
import { manifestIn, openArchive } from '../open-archive.ts';
import { erasedFrom } from '../read-archive.ts';
import { eraseIn } from './erase-files.ts';
import type { ErasureReport } from './erase-files.ts';

/**
 * Lets all erasures of `successor` reach a lineage of its target, and carries out the past ones.
 */
export async function retireLineage(successor: Archive, lineage: string): Promise<ErasureReport> {
  const relative = await openRelative(successor, folderOf(lineage));
  const { target, manifest } = successor;
  if (relative === null) {
    const problem = `${target.url} has no other lineage ${lineage} that shares events with ${manifest.lineage}`;
    throw new BackupError('INVALID_ARGUMENT', `${problem}: "graveyar backup list" shows the lineages`);
  }
  const time = (relative.mark('retired')?.time ?? 0) + 1;
  const position = Math.max(relative.reach, relative.mark('retired')?.position ?? 0);
  await relative.setMark({ kind: 'retired', position, time, erased: 0 }, [folderOf(manifest.lineage)]);
  // Whoever carries out an erasure that this listing lacks finds the mark.
  await successor.refresh();
  const { rewritten, warnings } = await follow(successor, relative);
  return { rewritten, warnings: [...warnings, ...(await oldVersions(successor))] };
}

/**
 * Carries out in retired lineages the erasures of the archive that they lack. The warnings hold for
 * all its erasures, also for earlier ones.
 */
export async function eraseElsewhere(archive: Archive): Promise<ErasureReport> {
  const warnings: string[] = [];
  let rewritten = 0;
  for (const folder of (await archive.target.list('')).folders) {
    try {
      const relative = await openRelative(archive, folder);
      if (relative === null) continue;
      const report = await relative.retrying(() => follow(archive, relative));
      rewritten += report.rewritten;
      warnings.push(...report.warnings);
    } catch (error) {
      // A permanent error in another lineage must not prevent the erasure in this archive.
      if (!(error instanceof BackupError) || error.code === 'UNAVAILABLE') throw error;
      warnings.push(`erased events may remain in lineage ${folder}, until you remove it: ${error.message}`);
    }
  }
  return { rewritten, warnings: [...warnings, ...(await oldVersions(archive))] };
}

/** Returns the folders of the other lineages that no erasure of the archive reaches. */
export async function unretiredLineages(archive: Archive): Promise<string[]> {
  const found: string[] = [];
  for (const folder of (await archive.target.list('')).folders) {
    try {
      const relative = await openRelative(archive, folder);
      if (relative !== null && (await retirementOf(relative, archive)).state !== 'retired') found.push(folder);
    } catch (error) {
      if (!(error instanceof BackupError) || error.code === 'UNAVAILABLE') throw error;
      found.push(folder);
    }
  }
  return found.sort();
}

async function retirementOf(
  relative: Archive,
  { manifest }: Archive,
): Promise<{ readonly state: 'retired'; readonly mark: Mark } | { readonly state: 'grown' | 'active' }> {
  const mark = relative.mark('retired');
  if (mark === undefined || !(await relative.io.lines(mark)).has(folderOf(manifest.lineage)))
    return { state: 'active' };
  return relative.reach > mark.position ? { state: 'grown' } : { state: 'retired', mark };
}

/** Returns null if the folder has no other archive that shares events with this one. */
async function openRelative({ target, manifest, key }: Archive, folder: string): Promise<Archive | null> {
  const other = folder === folderOf(manifest.lineage) ? null : await manifestIn(target, folder);
  if (other === null || sharedEvents(manifest, other) <= 0) return null;
  return openArchive(target, { lineage: other.lineage, key: other.keyCheck === null ? null : key });
}

async function follow(archive: Archive, relative: Archive): Promise<ErasureReport> {
  const { end, manifest } = archive;
  const shared = sharedEvents(manifest, relative.manifest);
  const { lineage } = relative.manifest;
  const own = folderOf(manifest.lineage);
  const retirement = await retirementOf(relative, archive);
  if (retirement.state !== 'retired') {
    const state = retirement.state === 'grown' ? ', has grown since it was retired,' : '';
    const keeps = `lineage ${lineage} shares ${counted(shared, 'event')} with this lineage${state} and keeps their content even if they are erased here`;
    const command = `graveyar backup retire --from TARGET --lineage ${lineage} --successor ${manifest.lineage}`;
    return { rewritten: 0, warnings: [`${keeps}: if its store is gone for good, run "${command}"`] };
  }
  const { mark } = retirement;
  const leftOut = `the ${counted(relative.end - shared, 'event')} that only lineage ${lineage} has`;
  const warnings =
    relative.end > shared
      ? [`erasures do not apply to ${leftOut}; to remove that content, remove the folder of that lineage`]
      : [];
  const erased = await erasedFrom(archive, mark.erased);
  if (erased.additions === 0) return { rewritten: 0, warnings };
  erased.addAll(await originalsOf(erased, archive, { archive: relative, shared }));
  const { rewritten } = await eraseIn(relative, erased, shared, null);
  await relative.setMark({ ...mark, erased: end }, [own]);
  return { rewritten, warnings };
}

async function oldVersions({ target }: Archive): Promise<readonly string[]> {
  const warning = await target.oldVersions();
  return warning === null ? [] : [warning];
}
