/**
 * The work on an open archive besides appending: erasing, merging and pruning, one at a time.
 */
import type { ArchiveCheckpoint } from '../../domain/removal/archive-checkpoint.ts';
import type { Clock } from '../../lib/clock.ts';
import { isNear, offsetOf, STEADY_MILLIS, AHEAD_MICROS } from '../../lib/checked-clock.ts';
import type { Logger } from '../../runtime/telemetry/logger.ts';
import type { Archive } from '../../backup/archive.ts';
import { carryOutErasures } from '../../backup/maintenance/erase-content.ts';
import { mergeFiles } from '../../backup/maintenance/merge-files.ts';
import { pruneArchive } from '../../backup/maintenance/prune-archive.ts';
import { eraseElsewhere } from '../../backup/maintenance/related-lineages.ts';

/** A listing finds what others have done to the archive, also while the store is idle. */
export const LIST_MILLIS = 300_000;
/** Pruning rewrites whole files, so it runs only ten times per window, or daily. */
const PRUNES_PER_WINDOW = 10;
const DAY_MILLIS = 86_400_000;
/** The memory that pruning needs for each stream, with as much again for its files. */
const STREAM_BYTES = 1_200;

export interface MaintenanceParts {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly fileBytes: number;
  readonly memoryBytes: number;
}

export class ArchiveMaintenance {
  readonly #archive: Archive;
  readonly #parts: MaintenanceParts;
  #listedAt: number;
  /** The clock's offset at the last step, and the monotonic time since which it has not jumped. */
  #steady = { offset: NaN, since: 0 };
  /** The end of the archive when nothing was left to do. */
  #doneAt: number | null = null;
  /** Why the target may keep erased content. */
  caveat: string | null;
  /** While it is true, the caveat of an erasure may be missing. */
  isErasing = true;
  /** See `ArchiveCheckpoint`. */
  prunedAt = 0;

  constructor(archive: Archive, parts: MaintenanceParts, caveat: string | null) {
    this.#archive = archive;
    this.#parts = parts;
    this.#listedAt = parts.clock.monotonicMillis();
    this.caveat = caveat;
  }

  /** Does what is due. Rejects with a BackupError. */
  async step(checkpoint: Pick<ArchiveCheckpoint, 'keepMillis' | 'prunedAt'>): Promise<void> {
    const { clock, fileBytes } = this.#parts;
    const archive = this.#archive;
    if (clock.monotonicMillis() - this.#listedAt >= LIST_MILLIS) {
      await archive.refresh();
      this.#listedAt = clock.monotonicMillis();
      this.#doneAt = null;
    }
    const { end } = archive;
    if (end !== this.#doneAt) {
      // Others may have erased, or have added or retired a lineage, since the last listing.
      if (archive.erasedBelow < end || this.#doneAt === null) await this.#erase();
      await mergeFiles(archive, fileBytes);
      this.#doneAt = end;
    }
    await this.#prune(checkpoint);
  }

  async #erase(): Promise<void> {
    this.isErasing = true;
    const archive = this.#archive;
    const isPending = archive.erasedBelow < archive.end;
    const { rewritten, warnings } = await (isPending ? carryOutErasures : eraseElsewhere)(archive);
    this.caveat = warnings.length === 0 ? null : warnings.join('; ');
    this.isErasing = false;
    if (!isPending) return;
    const { logger } = this.#parts;
    logger.info('erasures carried out in the archive', { files: rewritten });
    for (const warning of warnings) logger.warn(warning);
  }

  async #prune({ keepMillis, prunedAt }: Pick<ArchiveCheckpoint, 'keepMillis' | 'prunedAt'>): Promise<void> {
    if (keepMillis === null) return;
    const { clock, logger, memoryBytes, fileBytes } = this.#parts;
    const now = clock.nowMicros();
    const [offset, millis] = [offsetOf(now, clock), clock.monotonicMillis()];
    this.#steady = { offset, since: isNear(offset, this.#steady.offset) ? this.#steady.since : millis };
    const pauseMillis = Math.min(keepMillis / PRUNES_PER_WINDOW, DAY_MILLIS);
    // Event times may follow a wrong clock, so pruning waits after each start and each jump.
    if (millis - this.#steady.since < Math.min(pauseMillis, STEADY_MILLIS)) return;
    const last = Math.max(0, ...[prunedAt, this.prunedAt].filter((time) => time <= now + AHEAD_MICROS));
    if (now - last < 1000 * pauseMillis) return;
    const before = Math.min(now, this.#archive.lastTime) - 1000 * keepMillis;
    const streamsMax = Math.ceil(memoryBytes / STREAM_BYTES);
    const options = { before, streamsMax, fileBytes };
    const { position, freedBytes, warnings } = await pruneArchive(this.#archive, options);
    this.prunedAt = now;
    // Pruning also carries out the erasures that are due.
    if (warnings.length > 0) await this.#erase();
    for (const warning of warnings) logger.warn(warning);
    if (freedBytes > 0) logger.info('archive pruned', { position, freedBytes });
  }
}
