// Where the pass after a deletion begins.
import { expect, it } from 'vitest';
import { changedFrom } from '../../../../src/storage/reclaim/changed-from.ts';
import { Twins } from '../../../support/store/state-twins.ts';

it('includes the page in whose middle the deleted stream begins', async () => {
  const twins = await Twins.open();
  await twins.play({ kind: 'append', parts: [['a', 1, 10]] });
  await twins.play({ kind: 'append', parts: ['b', 'c'].map((name) => [name, 1, 10] as const) });
  await twins.play({ kind: 'tombstone', name: 'c' });
  expect(await changedFrom(twins.reclaimed.reclaimable.view(), 3)).toBe(1);
});
