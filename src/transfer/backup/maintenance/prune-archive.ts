/**
 * Gives up the moments before a time, and frees what only they need: the events that were deleted,
 * truncated or expired by then. Every position stays in the chain.
 *
 * Invariant: a file that loses records names the moments that it can no longer serve. So an
 * interrupted prune offers no wrong moment, and every later moment stays restorable.
 */
import type { Archive } from '../archive.ts';
import { MissingFile } from '../backup-error.ts';
import { itemsWithin, linkAt } from '../chain.ts';
import { gapAt } from '../format/gaps.ts';
import type { RecordFile } from '../format/names.ts';
import { lastRestorableAt } from '../restore-points.ts';
import { assertOneHistory } from '../overlaps.ts';
import { carryOutErasures } from './erase-content.ts';
import { mergeFiles } from './merge-files.ts';
import { removalRules } from './removal-rules.ts';
import type { RemovalRules } from './removal-rules.ts';
import { provenanceOf, removeCovered } from './replace-files.ts';

/** Pruning handles at most this many streams at a time. Each takes about 1 kB of memory. */
const STREAMS_MAX = 100_000;

export interface PruneOptions {
  /** Moments from this time on stay restorable. The time is in microseconds. */
  readonly before: number;
  readonly streamsMax?: number;
  /** See `ReclaimableState.hasOlderMembers`. */
  readonly hasOlderMembers?: boolean;
  /** The size that merged files should reach. */
  readonly fileBytes?: number;
}

export interface PruneReport {
  /**
   * The events that were removed as of this position are freed. It is 0 if the archive has no
   * moment that old.
   */
  readonly position: number;
  /** The number of files that were rewritten. */
  readonly rewritten: number;
  readonly freedBytes: number;
  readonly warnings: readonly string[];
}

/** Reads everything that is older than the time. Also erases and merges what is due. */
export async function pruneArchive(archive: Archive, options: PruneOptions): Promise<PruneReport> {
  const { before, streamsMax = STREAMS_MAX } = options;
  await archive.refresh();
  const { end } = archive;
  const size = (): number => archive.files.reduce((sum, { from, bytes }) => sum + (from < end ? bytes : 0), 0);
  const bytesBefore = size();
  const warnings = new Set((await carryOutErasures(archive)).warnings);
  await archive.retrying(() => assertOneHistory(archive));
  const position = await archive.retrying(() => lastRestorableAt(archive, before));
  let rewritten = 0;
  for await (const rules of removalRules(archive, position, streamsMax, options.hasOlderMembers)) {
    const mayHave = archive.io.hasAnyOf(rules.streamIds);
    for (let next = 0; next < position;) {
      next = await archive.retrying(async () => {
        const link = archive.links[linkAt(archive.links, next)];
        if (link === undefined) throw new MissingFile(`${archive.target.url} lacks the file with position ${next}`);
        if ((await mayHave(link.file)) && (await pruneFile(archive, link.file, rules, position))) rewritten += 1;
        return link.to;
      });
    }
  }
  await mergeFiles(archive, options.fileBytes);
  await archive.io.sweep();
  const versions = rewritten === 0 ? null : await archive.target.oldVersions();
  if (versions !== null) warnings.add(versions);
  return { position, rewritten, freedBytes: Math.max(0, bytesBefore - size()), warnings: [...warnings] };
}

/** Resolves with whether it has replaced the file. */
async function pruneFile(archive: Archive, file: RecordFile, rules: RemovalRules, position: number): Promise<boolean> {
  const items = await archive.io.items(file);
  const older = rules.apply(itemsWithin(items, 0, position));
  if (older === null) return false;
  const provenance = provenanceOf(archive, [file]);
  // The newer items get a file of their own, because they may have a later gap.
  const newer = file.to > position ? [await archive.write(itemsWithin(items, position, file.to), provenance)] : [];
  const consistentFrom = gapAt(file, position)?.to ?? position;
  const written = [...newer, await archive.write(older, { ...provenance, consistentFrom, gaps: [] })];
  await removeCovered(archive, written);
  return true;
}
