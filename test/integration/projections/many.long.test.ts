// A store runs as many server projections as its memory allows, and no more.
import { randomUUID } from 'node:crypto';
import { expect, it } from 'vitest';
import { limits } from '../../../src/domain/limits.ts';
import { creationParts, readProjections } from '../../../src/jobs/projections/records.ts';
import { defined } from '../../../src/lib/assert.ts';
import { ByteBudget } from '../../../src/lib/flow/byte-budget.ts';
import { MiB } from '../../../src/lib/sizes.ts';
import { Scene } from '../../support/projections/scene.ts';
import { add, collected, collecting } from '../../support/projections/scripts.ts';

const SCRIPT = collecting('fromStream("in")');

/** The thread takes 128 MiB, and each script 1 MiB. One script is spare. */
function roomFor(count: number): { budget: ByteBudget } {
  return { budget: new ByteBudget('projections', (128 + count + 1) * MiB) };
}

it('refuses one projection too many, until another is deleted', async () => {
  // So many instances of QuickJS do not fit into the smallest heap of the thread.
  const count = 450;
  await using scene = await Scene.open();
  const leader = await scene.lead(roomFor(count));
  const { client } = leader;
  const create = (name: string) => client.serverProjections.create(name, SCRIPT);
  for (let n = 0; n < count; n++) await create(`p${n}`);
  await expect(create('more')).rejects.toThrow(/no room for more scripts than 450.*--memory-limit/);
  await client.serverProjections.delete('p0');
  await create('more');
  await add(client, 'in', 7);
  for (const { name } of await client.serverProjections.list()) expect(await collected(client, name)).toEqual([7]);
}, 300_000);

it('a leader with less memory lists all projections, also beyond one page, and takes no more', async () => {
  await using scene = await Scene.open();
  const first = await scene.lead();
  await first.client.serverProjections.create('p', SCRIPT);
  await first.job.close();
  const { definition, checkpoint } = defined((await readProjections(scene.store))[0], 'the projection');
  for (let n = 0; n < limits.pageSize; n++) {
    const streams = creationParts({ ...definition, name: `p${n}`, id: randomUUID() }, checkpoint);
    await scene.pipeline.append({ streams, condition: null }, new AbortController().signal);
  }
  const { serverProjections } = (await scene.lead(roomFor(2))).client;
  await expect(serverProjections.create('more', SCRIPT)).rejects.toThrow('no room for more scripts than 2');
  const blocked = async () => (await serverProjections.list()).filter(({ status }) => status === 'blocked').length;
  await expect.poll(blocked, { timeout: 60_000 }).toBe(limits.pageSize - 1);
});
