// What a quarantined member records for its next start, and what the next start makes of it.
import { expect, it } from 'vitest';
import { Quarantine } from '../../../src/cluster/quarantine.ts';
import { SILENT_CLUSTER } from '../../../src/runtime/telemetry/cluster-observer.ts';
import { silentLogger } from '../../../src/runtime/telemetry/logger.ts';

it('records a lasting reason again when that failed, and only then', async () => {
  const noted: string[] = [];
  const quarantine = new Quarantine({
    hasOthers: () => true,
    noteDamage: (text) => {
      noted.push(text);
      return noted.length === 1 ? Promise.reject(new Error('the disk is full')) : Promise.resolve();
    },
    observer: SILENT_CLUSTER,
    logger: silentLogger,
  });
  for (let round = 0; round < 4; round += 1) {
    quarantine.enter({ kind: 'set-back', finding: 'entry 7 is missing' });
    await Promise.resolve();
    await Promise.resolve();
  }
  expect(noted).toEqual(['set-back: entry 7 is missing', 'set-back: entry 7 is missing']);
});

it.each([
  ['set-back', true],
  ['diverged-state', false],
] as const)('without another voter on the disk, continues after a restart when it is %s: %s', (kind, continues) => {
  const quarantine = new Quarantine({
    hasOthers: () => false,
    noteDamage: () => Promise.resolve(),
    observer: SILENT_CLUSTER,
    logger: silentLogger,
  });
  quarantine.resume({ kind, finding: 'the other members know more' });
  expect(quarantine.reason !== null).toBe(continues);
});
