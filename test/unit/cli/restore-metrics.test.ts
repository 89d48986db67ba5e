// When a restore counts as advancing.
import { expect, it } from 'vitest';
import { RestoreMetrics, SILENCE_MILLIS } from '../../../src/cli/restore/restore-metrics.ts';
import { MiB } from '../../../src/lib/sizes.ts';
import { ManualClock } from '../../support/manual-clock.ts';

it('a restore advances from its first progress until it neither counts events nor writes', async () => {
  const clock = new ManualClock();
  let written = 5 * MiB;
  const metrics = new RestoreMetrics(clock, () => written);
  const after = async (millis: number, bytes = 0): Promise<string | undefined> => {
    clock.advance(millis);
    written += bytes;
    return /^graveyar_restore_advancing (\d)$/m.exec(await metrics.print())?.[1];
  };
  expect(await after(0)).toBe('0');
  metrics.advanced();
  expect([await after(SILENCE_MILLIS - 1), await after(1)]).toEqual(['1', '0']);
  expect([await after(0, MiB - 1), await after(0, 1), await after(SILENCE_MILLIS)]).toEqual(['0', '1', '0']);
});
