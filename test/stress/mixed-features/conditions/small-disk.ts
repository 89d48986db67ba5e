/**
 * The third member has a small disk, which fills up while the story goes on.
 */
import { mkdirSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { MiB } from '../../../../src/lib/sizes.ts';
import { mountSmallDisk } from '../../../support/disk/small-disk.ts';
import type { SmallDisk } from '../../../support/disk/small-disk.ts';
import { eventually } from '../../../support/eventually.ts';
import type { Feature } from '../feature.ts';
import type { World } from '../world.ts';
import type { Condition } from './condition.ts';

const BYTES = 128 * MiB;
/** With these many MiB free, the member uses its reserve, has used it up, and cannot write. */
const FREE = [6, 1, 0];

export const smallDisk: Condition = {
  site(disks) {
    mkdirSync(join(disks, 'node-3'));
    const disk = mountSmallDisk(BYTES, join(disks, 'node-3'));
    if (disk === null) throw new Error('this condition must mount a small disk');
    return Promise.resolve({
      flags: () => ['--disk-reserve=8MiB', '--log-size=4MiB'],
      feature: (world) => fillings(world, disk),
      close: () => Promise.try(() => disk.remove()),
    });
  },
};

function fillings({ admin }: World, disk: SmallDisk): Feature {
  let shortage: Promise<void> | null = null;
  const end = new AbortController();
  const isSound = async (): Promise<boolean> => {
    const members = await admin.cluster.members();
    return members.length === 3 && members.every(({ healthy, disk }) => healthy === true && disk?.level === 'ample');
  };
  const settle = async (): Promise<void> => {
    await shortage;
    await eventually('the small member to heal', isSound, 100_000);
  };

  return {
    operations: {
      'shrink a disk': {
        weight: 4,
        async run(random) {
          // Leaving free space would enlarge a disk that is still full.
          if (shortage !== null || !(await isSound())) return null;
          const [free, millis] = [random.pick(FREE) ?? 0, random.between(1000, 6000)];
          await disk.shrink(free * MiB);
          shortage = sleep(millis).then(() => {
            if (!end.signal.aborted) disk.resize(BYTES);
            shortage = null;
          });
          return `to ${free} MiB free, for ${millis} ms`;
        },
      },
      // Among the member's own files, it stands for removed events that only a new copy gets rid
      // of.
      'fill a disk for good': {
        weight: 1,
        async run() {
          await settle();
          // The member frees its reserve when the disk first fills up.
          await eventually('the reserve to be used up', async () => {
            disk.occupy('state');
            return !(await admin.cluster.members()).every(
              ({ healthy, disk }) => healthy && disk?.level !== 'exhausted',
            );
          });
          return '';
        },
      },
    },
    beforeRestore: settle,
    settle,
    close: () => Promise.try(() => end.abort()),
  };
}
