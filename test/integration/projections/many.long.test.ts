// A store runs as many server projections as its limit allows, and no more.
import { expect, it, onTestFinished } from 'vitest';
import { limits } from '../../../src/domain/limits.ts';
import { startTestStore } from '../../../src/testing/index.ts';
import { add, collected, collecting } from '../../support/projections/scripts.ts';

it('refuses one projection too many, until another is deleted', async () => {
  const store = await startTestStore();
  onTestFinished(() => store.stop());
  const { client } = store;
  const create = (name: string) => client.serverProjections.create(name, collecting('fromStream("in")'));
  for (let n = 0; n < limits.projections; n++) await create(`p${n}`);
  await expect(create('more')).rejects.toThrow(`${limits.projections} server projections`);
  await client.serverProjections.delete('p0');
  await create('more');
  await add(client, 'in', 7);
  expect([await collected(client, 'p1'), await collected(client, 'more')]).toEqual([[7], [7]]);
});
