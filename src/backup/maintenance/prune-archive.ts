/**
 * Gives up the moments before a time, and frees what only they need: the events that were deleted,
 * truncated or expired by then. Every position stays in the chain.
 *
 * A prune goes on where the summary of the last one ends. If the standing rules do not fit into
 * memory, the streams are divided into _parts_ by their hashes, and each part has its own summary.
 *
 * Invariant: a summary is written after the files that it describes.
 */
import { subjectOf } from '../../domain/removal/stream-metadata.ts';
import { RemovedRange } from '../../storage/record/removed-records.ts';
import type { Archive } from '../archive.ts';
import { BackupError } from '../backup-error.ts';
import { itemsWithin } from '../chain.ts';
import { gapAt } from '../format/gaps.ts';
import { mayHaveMetadata, parseSummary, SUMMARIES } from '../format/names.ts';
import type { RecordFile, SummaryFile } from '../format/names.ts';
import { lastRestorableAt } from '../restore-points.ts';
import { assertOneHistory } from '../overlaps.ts';
import { applyRules, readLink } from './apply-rules.ts';
import type { Pruning } from './apply-rules.ts';
import { carryOutErasures } from './erase-content.ts';
import { mergeFiles } from './merge-files.ts';
import { resumeFrom, summaryOf } from './prune-summary.ts';
import type { PruneSummary } from './prune-summary.ts';
import { hashOf, isStanding, RemovalRules } from './removal-rules.ts';
import type { Rule } from './removal-rules.ts';

const HASHES = 2 ** 32;
/** Pruning handles at most this many streams at a time. Each takes about 1 kB of memory. */
const STREAMS_MAX = 100_000;

export interface PruneOptions {
  /** Moments from this time on stay restorable. The time is in microseconds. */
  readonly before: number;
  readonly streamsMax?: number;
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

/** Frees what was removed before the time. Also erases and merges what is due. */
export async function pruneArchive(archive: Archive, options: PruneOptions): Promise<PruneReport> {
  await archive.refresh();
  const { end } = archive;
  const size = (): number => archive.files.reduce((sum, { from, bytes }) => sum + (from < end ? bytes : 0), 0);
  const bytesBefore = size();
  const warnings = new Set((await carryOutErasures(archive)).warnings);
  await archive.retrying(() => assertOneHistory(archive));
  const { position, rewritten } = await pruneParts(archive, options, (error) => {
    if (!(error instanceof BackupError) || error.code === 'UNAVAILABLE') throw error;
    warnings.add(`${error.message}; without that summary file, pruning has to read more files`);
    return null;
  });
  await mergeFiles(archive, options.fileBytes);
  await archive.io.sweep();
  const versions = rewritten === 0 ? null : await archive.target.oldVersions();
  if (versions !== null) warnings.add(versions);
  if (archive.end < archive.reach) {
    warnings.add(
      `no file of the archive contains position ${archive.end}, so later events were not pruned; run "graveyar backup verify"`,
    );
  }
  return { position, rewritten, freedBytes: Math.max(0, bytesBefore - size()), warnings: [...warnings] };
}

/** `tolerate` gets the errors of summaries, and throws those that must end the prune. */
async function pruneParts(
  archive: Archive,
  options: PruneOptions,
  tolerate: (error: unknown) => null,
): Promise<Pruning> {
  const { before, streamsMax = STREAMS_MAX } = options;
  const { io } = archive;
  const listed = (await io.list(SUMMARIES).catch(tolerate)) ?? [];
  const summaries = listed.flatMap((file) => parseSummary(file) ?? []).sort((a, b) => b.position - a.position);
  // Finding the position of a time reads a file. The answer is final once a later event exists.
  const time = before < archive.lastTime ? Math.floor(before) : 0;
  const repeated = summaries.find((one) => time > 0 && one.time === time && one.position <= archive.end);
  const position = repeated?.position ?? (await archive.retrying(() => lastRestorableAt(archive, before)));
  const known = new Set(archive.links.map(({ file }) => file.name));
  const pruning = { archive, position, known, rewritten: 0 };
  const kept = new Set<string | undefined>();
  for (let low = 0; low < HASHES;) {
    let file: SummaryFile | null = summaries.find((one) => one.low <= low && low < one.high) ?? null;
    const part = { low, high: file?.high ?? HASHES, streamsMax };
    const resumed = resumeFrom(pruning, file && ((await io.summary(file).catch(tolerate)) as PruneSummary | null));
    if (resumed.start < position) {
      const rules = await prunePart(pruning, part, resumed);
      if (rules === null) return pruning;
      file = (await io.writeSummary({ ...part, position, time }, summaryOf(pruning, rules)).catch(tolerate)) ?? file;
    }
    kept.add(file?.name);
    low = part.high;
  }
  for (const file of summaries) if (!kept.has(file.name)) await io.remove(SUMMARIES, file).catch(tolerate);
  await io.sweep(SUMMARIES).catch(tolerate);
  return pruning;
}

/**
 * Prunes the streams with low <= hash < high, and lowers `high` if they are too many. Resolves with
 * their rules, or with null if another process has pruned further meanwhile.
 */
async function prunePart(
  pruning: Pruning,
  part: { readonly low: number; high: number; readonly streamsMax: number },
  resumed: ReturnType<typeof resumeFrom>,
): Promise<readonly Rule[] | null> {
  const { archive, position } = pruning;
  const isInPart = (streamId: string): boolean => {
    const hash = hashOf(subjectOf(streamId) ?? streamId);
    return part.low <= hash && hash < part.high;
  };
  const isNeeded = (file: RecordFile): boolean => mayHaveMetadata(file) || file.to > position;
  const rules = new RemovalRules(resumed.rules.filter(({ streamId }) => isInPart(streamId)));
  let now = 0;
  for (let at = resumed.start; at < position;) {
    if (rules.size > part.streamsMax) {
      const fixed = rules.all.filter((rule) => !isStanding(rule));
      await applyRules(pruning, fixed, at, now);
      for (const rule of fixed) rules.delete(rule);
      // Half of the room stays free for further deletions.
      while (rules.size > Math.ceil(part.streamsMax / 2) && part.high - part.low > 1) {
        part.high = Math.ceil((part.low + part.high) / 2);
        for (const rule of rules.all) if (!isInPart(rule.streamId)) rules.delete(rule);
      }
    }
    const { file, to, items: all } = await readLink(archive, at, rules, isNeeded);
    // Such a file may lack the document that lifts a limit, so the rules would remove too much.
    if (gapAt(file, position) !== undefined) return null;
    const items = itemsWithin(all, at, Math.min(to, position));
    for (const item of items) if (!(item instanceof RemovedRange)) rules.learn(item, isInPart);
    now = Math.max(now, items.at(-1)?.createdAt ?? file.lastTime);
    at = to;
  }
  await applyRules(pruning, rules.all, position, now);
  return rules.all;
}
