// Measuring free space in time, and giving up the reserve file before the disk counts as full.
import { describe, expect, it } from 'vitest';
import { DiskWatch } from '../../../../src/cluster/disk/disk-watch.ts';
import { ReserveFile } from '../../../../src/storage/files/directory/reserve-file.ts';
import { SILENT_CLUSTER } from '../../../../src/runtime/telemetry/cluster-observer.ts';
import { silentLogger } from '../../../../src/runtime/telemetry/logger.ts';
import { MemoryFileSystem } from '../../../support/disk/memory-file-system.ts';
import { ManualClock } from '../../../support/manual-clock.ts';
import { settle } from '../../../support/store/controlled-store.ts';

const MiB = 1024 * 1024;
const RESERVE = 4 * MiB;

/** A watch of a disk on which only the reserve file and `used` take space. */
async function watched(used: number, reserveFile: 'with' | 'without' = 'without') {
  const fileSystem = new MemoryFileSystem(1);
  await fileSystem.makeDirectory('/data');
  const file = await ReserveFile.open(fileSystem, '/data');
  if (reserveFile === 'with') await file.extend(RESERVE / 2);
  const clock = new ManualClock();
  const disk = { used, measured: 0 };
  const totalBytes = 100 * MiB;
  const watch = await DiskWatch.open({
    path: '/data',
    measure: () => {
      disk.measured += 1;
      return Promise.resolve({ freeBytes: totalBytes - disk.used - file.bytes, totalBytes });
    },
    reserveFile: file,
    reserveBytes: RESERVE,
    maintenanceBytes: 0,
    clock,
    observer: SILENT_CLUSTER,
    logger: silentLogger,
  });
  const pass = async (millis: number): Promise<void> => {
    for (let left = millis; left > 0; left -= 1000) {
      clock.advance(1000);
      await settle();
    }
  };
  return { watch, disk, file, pass };
}

describe('the watch of a disk', () => {
  it('reports changes of the level once, and each measurement', async () => {
    const { watch, disk, pass } = await watched(0);
    const changes: boolean[] = [];
    watch.onMeasured((isChanged) => changes.push(isChanged));
    await pass(1000);
    disk.used = 97 * MiB;
    await pass(2000);
    expect([watch.level, watch.report.freeBytes]).toEqual(['full', 3 * MiB]);
    disk.used = 95 * MiB;
    await pass(1000);
    expect([watch.level, changes]).toEqual(['ample', [false, true, false, true]]);
  });

  it('measures at once when the member may have used much of the room', async () => {
    const { watch, disk } = await watched(50 * MiB);
    // 46 MiB are left above the reserve, and each appended byte may take four.
    watch.written(5 * MiB);
    await settle();
    expect(disk.measured).toBe(1);
    watch.written(6 * MiB);
    await settle();
    expect(disk.measured).toBe(2);
  });

  it('gives up the reserve file first', async () => {
    const { watch, disk, file, pass } = await watched(0, 'with');
    disk.used = 95 * MiB;
    await pass(1000);
    expect([watch.level, file.bytes]).toEqual(['ample', 0]);
    disk.used = 100 * MiB;
    await pass(1000);
    expect(watch.level).toBe('exhausted');
  });

  it('lets a member start on a disk that is completely full', async () => {
    const { watch, file } = await watched(98 * MiB, 'with');
    expect([watch.level, watch.report.freeBytes, file.bytes]).toEqual(['full', 2 * MiB, 0]);
    await watch.untilUsable(undefined);
  });

  it('keeps a member from starting until there is space, or it is stopped', async () => {
    const { watch, disk, pass } = await watched(100 * MiB);
    const stop = new AbortController();
    const stopped = watch.untilUsable(stop.signal);
    let isUsable = false;
    const usable = watch.untilUsable(undefined).then(() => (isUsable = true));
    await pass(3000);
    expect(isUsable).toBe(false);
    stop.abort(new Error('stopping'));
    await expect(stopped).rejects.toThrow('stopping');
    disk.used = 97 * MiB;
    await pass(2000);
    await usable;
  });

  it('writes the reserve file ten seconds after the start, when there is room for it', async () => {
    const { disk, file, pass } = await watched(94 * MiB);
    await pass(9000);
    expect(file.bytes).toBe(0);
    await pass(3000);
    expect(file.bytes).toBe(0);
    disk.used = 93 * MiB;
    await pass(1000);
    expect(file.bytes).toBe(RESERVE / 2);
  });

  it('ends with its member', async () => {
    const { watch, disk, pass } = await watched(0);
    await watch.stop();
    await pass(2000);
    watch.written(1000 * MiB);
    expect(disk.measured).toBe(1);
  });
});
