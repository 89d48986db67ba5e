/**
 * Carries out the erasures that an archive has among its events: in its own files, and in the
 * events that other lineages of the target share with it.
 *
 * Invariant: the `erased` mark is written last, and lists the files that it speaks of. So a file
 * that a deposed leader writes later makes the erasures pending again.
 */
import { recordsIn } from '../../../storage/record/removed-records.ts';
import type { ErasedRevisions } from '../../../storage/state/erased-revisions.ts';
import type { Archive } from '../archive.ts';
import { BackupError } from '../backup-error.ts';
import type { ArchiveIdentity } from '../format/manifest.ts';
import { folderOf } from '../format/names.ts';
import type { RecordFile } from '../format/names.ts';
import { manifestIn, openArchive } from '../open-archive.ts';
import { erasedFrom, hasAnyOf, withoutErased } from '../read-archive.ts';
import { provenanceOf, removeCovered, replace } from './replace-files.ts';

const INDEXES_AT_ONCE = 16;

export interface ErasureReport {
  /** The number of files. */
  readonly rewritten: number;
  /** Where erased content may remain. */
  readonly warnings: readonly string[];
}

/** Resolves when the erasures below `archive.end` are carried out. Does no I/O if they are. */
export async function carryOutErasures(archive: Archive): Promise<ErasureReport> {
  if (archive.erasedBelow < archive.end) await archive.refresh();
  const { end, erasedBelow } = archive;
  if (erasedBelow >= end) return { rewritten: 0, warnings: [] };
  const erased = await erasedFrom(archive, erasedBelow);
  const warnings: string[] = [];
  let rewritten = 0;
  for (const folder of (await archive.target.list('')).folders) {
    if (folder === folderOf(archive.manifest.lineage)) continue;
    try {
      const other = await manifestIn(archive.target, folder);
      const shared = other === null ? 0 : sharedEvents(archive.manifest, other);
      if (other === null || shared === 0) continue;
      const key = other.keyCheck === null ? null : archive.key;
      const relative = await openArchive(archive.target, { lineage: other.lineage, key });
      rewritten += (await eraseIn(relative, erased, shared, null)).rewritten;
    } catch (error) {
      // What waiting cannot cure must not keep the content in this archive too.
      if (!(error instanceof BackupError) || error.code === 'UNAVAILABLE' || error.code === 'STORAGE_IO') throw error;
      warnings.push(`erased events may remain in lineage ${folder}, until you remove it: ${error.message}`);
    }
  }
  const own = await eraseIn(archive, erased, end, { from: erasedBelow, to: end });
  await archive.setMark({ kind: 'erased', position: end, time: (archive.mark('erased')?.time ?? 0) + 1 }, own.clean);
  const versions = await archive.target.oldVersions();
  return { rewritten: rewritten + own.rewritten, warnings: versions === null ? warnings : [...warnings, versions] };
}

/** The number of events at the start of two lineages that are the same. */
function sharedEvents(a: ArchiveIdentity, b: ArchiveIdentity): number {
  const line = ({ lineage, ancestors }: ArchiveIdentity): ArchiveIdentity['ancestors'] => [
    { lineage, position: Infinity },
    ...ancestors,
  ];
  const common = line(a).flatMap((one) =>
    line(b).map((other) => (one.lineage === other.lineage ? Math.min(one.position, other.position) : 0)),
  );
  return Math.max(...common);
}

/**
 * Rewrites the files with erased content below the position `shared`. `own`: the positions of the
 * erasures, if they are events of this lineage.
 */
async function eraseIn(
  archive: Archive,
  erased: ErasedRevisions,
  shared: number,
  own: { readonly from: number; readonly to: number } | null,
): Promise<{ readonly rewritten: number; readonly clean: readonly RecordFile[] }> {
  const mayHave = hasAnyOf(archive, erased.streamIds);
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
    const after = [...withoutErased(common, erased), ...before.slice(common.length)];
    if (after.every((item, i) => item === before[i])) return;
    const level = own !== null && isCurrent(file) ? { erasedBelow: own.to } : {};
    await replace(archive, after, { ...provenanceOf(archive, [file]), ...level });
    rewritten += 1;
  };
  const isDue = (file: RecordFile): boolean =>
    file.from < shared && !done.has(file.name) && (own === null || archive.erasedBelowIn(file) < own.to);
  await archive.retrying(async () => {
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
