/**
 * Makes one backup. It brings the archive of a store up to a restorable moment, and carries out
 * erasures.
 */
import { delay } from '../lib/clock.ts';
import type { Clock } from '../lib/clock.ts';
import { TokenBucket } from '../lib/flow/token-bucket.ts';
import { appendRecords } from './append-records.ts';
import type { ArchiveSource } from './append-records.ts';
import type { Archive } from './archive.ts';
import { ArchiveDamage, BackupError } from './backup-error.ts';
import type { ArchiveIdentity } from './format/manifest.ts';
import { gapsOf } from './restore-points.ts';
import { openOrCreateArchive } from './open-archive.ts';
import type { BackupTarget } from './targets/target.ts';
import { carryOutErasures } from './maintenance/erase-content.ts';
import { mergeFiles } from './maintenance/merge-files.ts';

/** Each round reads only what came during the one before, so few are needed. */
const ROUNDS_MAX = 20;
/** A target that damages every new file must not keep a backup running for ever. */
const REPAIRS_MAX = 100;

/** A store up to its end at one moment. */
export interface BackupSource extends ArchiveSource {
  readonly identity: ArchiveIdentity;
}

export interface BackupOptions {
  readonly key: Uint8Array | null;
  readonly clock: Clock;
  /** The limit counts the bytes of records before compression. Null means no limit. */
  readonly bytesPerSecond: number | null;
  /** Gets the number of events that were read, and how many the archive lacked. */
  readonly onProgress: (done: number, total: number) => void;
}

/** The result of a backup. `--json` prints these field names. */
export interface BackupReport {
  readonly clusterId: string;
  readonly lineage: string;
  /** Positions of the archive, including those of removed events. */
  readonly events: number;
  /** The number of events that this backup has added, and their bytes as stored. */
  readonly added: number;
  readonly bytes: number;
  /** The number of files that were rewritten without erased content. */
  readonly erasedFiles: number;
  readonly warnings: readonly string[];
}

/** `current` gives the store as it is at each call. The archive's end is restorable afterwards. */
export async function createBackup(
  current: () => Promise<BackupSource>,
  target: BackupTarget,
  options: BackupOptions,
): Promise<BackupReport> {
  const { identity } = await current();
  const archive = await openOrCreateArchive(target, identity, options.key);
  const repaired = new Set<string>();
  for (;;) {
    try {
      const report = await bringUpToDate(archive, current, options);
      const repairs = [...repaired].map(
        (damage) => `${damage}; the affected events were backed up again from the store`,
      );
      return { ...report, warnings: [...repairs, ...report.warnings] };
    } catch (error) {
      const isRepairable =
        error instanceof ArchiveDamage && repaired.size < REPAIRS_MAX && !repaired.has(error.message);
      if (!isRepairable || !archive.setAside(error.file)) throw error;
      repaired.add(error.message);
    }
  }
}

async function bringUpToDate(
  archive: Archive,
  current: () => Promise<BackupSource>,
  options: BackupOptions,
): Promise<BackupReport> {
  const { end: start, reach, target } = archive;
  let added = 0;
  let bytes = 0;
  // A running store may reclaim records because of events that came after the source's end.
  for (let round = 0; round === 0 || (gapsOf(archive).at(-1)?.to ?? 0) > archive.end; round += 1) {
    if (round === ROUNDS_MAX) {
      const advice = 'back up again, from a member that is up to date and with a higher rate';
      throw new BackupError(
        'UNAVAILABLE',
        `the end of the archive cannot be restored, because the store reclaimed events during the backup, and the archive lacks the later events that caused their removal: ${advice}`,
      );
    }
    const source = { ...(await current()), renewed: current };
    if (source.end < reach) {
      throw new BackupError(
        'IDENTITY_CONFLICT',
        `the archive has ${reach} events, but the store has only ${source.end}: back up a member that is up to date; if the store was rolled back, give it a new lineage with "graveyar cluster fork"`,
      );
    }
    const appended = await appendRecords(archive, paced(source, start, target.signal, options));
    added = added + appended.events;
    bytes = bytes + appended.bytes;
  }
  const { rewritten, warnings } = await carryOutErasures(archive);
  const unmerged = await mergeFiles(archive).then(
    () => [],
    (error: unknown) => {
      if (error instanceof BackupError && !(error instanceof ArchiveDamage))
        return [`the backup is complete, but small files were not merged: ${error.message}`];
      throw error;
    },
  );
  const { clusterId, lineage } = archive.manifest;
  return {
    clusterId,
    lineage,
    events: archive.end,
    added,
    bytes,
    erasedFiles: rewritten,
    warnings: [...warnings, ...unmerged],
  };
}

/** Returns the source at the limited rate, with reports of its progress since `start`. */
function paced(source: ArchiveSource, start: number, signal: AbortSignal, options: BackupOptions): ArchiveSource {
  const { clock, bytesPerSecond, onProgress } = options;
  const bucket = bytesPerSecond === null ? null : new TokenBucket(bytesPerSecond, clock.monotonicMillis());
  return {
    ...source,
    async *records(from) {
      for await (const items of source.records(from)) {
        const wait = bucket?.wait(clock.monotonicMillis()) ?? 0;
        if (wait > 0) await delay(clock, wait, signal);
        bucket?.take(items.reduce((sum, { bytes }) => sum + bytes.length, 0));
        const last = items.at(-1);
        if (last !== undefined) onProgress(Math.max(0, last.firstPosition + last.count - start), source.end - start);
        yield items;
      }
    },
  };
}
