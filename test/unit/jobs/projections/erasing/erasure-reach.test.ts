// An erasure names a projection whose list of upstream projections may be incomplete.
import { expect, it } from 'vitest';
import { reachOf } from '../../../../../src/jobs/projections/erasing/erasure-reach.ts';
import { firstCheckpoint, withUpstream } from '../../../../../src/jobs/projections/records.ts';
import type { Definition } from '../../../../../src/jobs/projections/records.ts';

it.each([
  [100, []],
  [102, ['reader']],
])('a reader of %i projections', (count, holding) => {
  const writers = Array.from({ length: count }, (_, at) => `writer-${at}`);
  const first = firstCheckpoint({ isStarted: true, emptyAt: 10, erasuresEnd: 1 });
  const subjects = [...writers, 'reader'].map((name) => ({
    definition: { name } as Definition,
    checkpoint: { ...first, upstream: withUpstream([], name === 'reader' ? writers : [], 20) },
    isStuck: false,
  }));
  expect(reachOf({ revision: 0, position: 5 }, subjects, []).holding).toEqual(holding);
});
