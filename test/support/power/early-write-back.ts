/**
 * Has the kernel write random parts of files early and out of order, as it may at any time. Left
 * alone, it waits for 30 s, so that a power loss would nearly always take all unsynced writes.
 */
import { readdir, stat } from 'node:fs/promises';
import { join } from 'node:path';
import { nth } from '../nth.ts';
import type { SeededRandom } from '../seeded-random.ts';
import { pause } from '../within.ts';
import type { VolatileDisk } from './volatile-disk.ts';

/**
 * Starts to write back, and returns the function that stops it. Call that function before
 * `powerOn`. After a cut, its promise may not resolve before `drain`.
 */
export function writeBackEarly(disks: readonly VolatileDisk[], random: SeededRandom): () => Promise<void> {
  const stopping = new AbortController();
  const pauseMillisMax = nth([10, 40, 200], random.below(3));
  const writing = (async () => {
    while (!stopping.signal.aborted) {
      const disk = nth(disks, random.below(disks.length));
      if (disk.hasPower()) await writeBackAnyFile(disk, random).catch(ignoreVanished);
      await pause(random.between(0, pauseMillisMax), stopping.signal);
    }
  })();
  return () => {
    stopping.abort();
    return writing;
  };
}

async function writeBackAnyFile(disk: VolatileDisk, random: SeededRandom): Promise<void> {
  const entries = await readdir(disk.path, { recursive: true, withFileTypes: true });
  const files = entries.filter((entry) => entry.isFile()).map(({ parentPath, name }) => join(parentPath, name));
  // RocksDB's write-ahead logs are the largest unsynced files.
  const logs = files.filter((name) => name.endsWith('.log'));
  const file = random.pick(random.chance(0.6) && logs.length > 0 ? logs : files);
  if (file === undefined) return;
  if (random.chance(0.5)) return disk.writeBack(file);
  const { size } = await stat(file);
  const fromEnd = random.between(0, nth([20_000, 200_000, size], random.below(3)));
  await disk.writeBack(file, Math.max(0, size - fromEnd), random.pick([0, 4096, 65_536]));
}

function ignoreVanished(error: unknown): void {
  if ((error as NodeJS.ErrnoException).code !== 'ENOENT') throw error;
}
