// The shortest soak. It reads /proc, so it needs Linux.
import { expect, it, onTestFinished } from 'vitest';
import { TEST_SEED } from '../../support/runs.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { soak } from './soak.ts';

it('three members with all features do not grow', { timeout: 900_000 }, async () => {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  expect(await soak(path, { seed: TEST_SEED, minutes: 0, roundMillis: 0 })).toEqual([]);
});
