/**
 * Opens the watch of a member's real disk, and fits the storage engine to the size of the disk.
 */
import { systemClock } from '../../lib/clock.ts';
import { BUNDLE_DIRECTORY } from '../../storage/files/directory/create-directory.ts';
import { ReserveFile } from '../../storage/files/directory/reserve-file.ts';
import { emptyDirectory } from '../../storage/files/empty-directory.ts';
import { measureSpace, nodeFileSystem } from '../../storage/files/node-file-system.ts';
import { DEFAULT_WRITE_BUFFER_BYTES, FIRST_LEVEL_BYTES } from '../../storage/rocks/rocks-key-value.ts';
import type { EngineLimits } from '../../storage/rocks/rocks-key-value.ts';
import { DEFAULT_SEGMENT_BYTES } from '../../storage/log/segment-log/open-segments.ts';
import { SILENT_CLUSTER } from '../../runtime/telemetry/cluster-observer.ts';
import { silentLogger } from '../../runtime/telemetry/logger.ts';
import type { OpenReplicatedStoreOptions } from '../member-options.ts';
import { defaultReserve, writeBufferFor } from './disk-limits.ts';
import { DiskWatch } from './disk-watch.ts';

/** An open disk. The caller must stop the watch. */
export interface OpenDisk {
  readonly disk: DiskWatch;
  readonly engine: EngineLimits;
}

/** Opens the disk that holds the data directory `path`. Rejects with STORAGE_IO. */
export async function openDisk(path: string, options: OpenReplicatedStoreOptions): Promise<OpenDisk> {
  const { segmentBytes = DEFAULT_SEGMENT_BYTES, engine = {} } = options;
  const { totalBytes, freeBytes } = await measureSpace(path);
  const writeBufferSize = writeBufferFor(totalBytes, engine.writeBufferSize ?? DEFAULT_WRITE_BUFFER_BYTES);
  // The space must hold the next segment, two tables that are written while their write-ahead
  // logs still exist, and the output of a compaction of the newest tables with the level below
  // them.
  const maintenanceBytes = segmentBytes + 6 * writeBufferSize + FIRST_LEVEL_BYTES;
  // Otherwise the member would begin read-only or in quarantine, and keep its bundles meanwhile.
  if (freeBytes < (options.diskReserve ?? defaultReserve(totalBytes, maintenanceBytes))) {
    await emptyDirectory(nodeFileSystem, `${path}/${BUNDLE_DIRECTORY}`);
  }
  const disk = await DiskWatch.open({
    path,
    measure: measureSpace,
    reserveFile: await ReserveFile.open(nodeFileSystem, path),
    reserveBytes: options.diskReserve ?? null,
    maintenanceBytes,
    clock: options.clock ?? systemClock,
    observer: options.observer ?? SILENT_CLUSTER,
    logger: options.logger ?? silentLogger,
  });
  return { disk, engine: { ...engine, writeBufferSize } };
}

/** Waits while the disk is exhausted. Rejects with the reason of `options.interrupted`. */
export async function waitForSpace(disk: DiskWatch, options: OpenReplicatedStoreOptions): Promise<void> {
  if (disk.level !== 'exhausted') return;
  options.logger?.error('the member waits for free disk space before it starts', { path: disk.report.path });
  options.waitsFor?.('free disk space');
  await disk.untilUsable(options.interrupted);
  options.waitsFor?.(null);
}
