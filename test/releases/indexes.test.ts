// A store of 0.3.0 gets its indexes while it serves, and loses them before 0.3.0 erases anything.
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { GraveyarClient } from '../../src/client/index.ts';
import { checkState } from '../../src/storage/check/check-state.ts';
import { openState } from '../../src/storage/rocks/open-state.ts';
import { INDEX_BLOCKS } from '../../src/storage/state/keys.ts';
import { filesWith } from '../support/files-with.ts';
import { whileServing } from '../support/releases/run-release.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

const STREAMS = 40;

it('indexes come with an upgrade, and go with a rollback', async () => {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  const serve = (release: '057f8db3' | null, work: (client: GraveyarClient) => Promise<void>) =>
    whileServing(release, { dataDirectory: path }, ({ address }) => {
      const client = new GraveyarClient(address);
      return work(client).finally(() => client.close());
    });
  const checkedBlocks = async () => {
    const state = await openState(join(path, 'state'), { readOnly: true });
    expect((await checkState(state)).problems).toEqual([]);
    const blocks = await state.scan(INDEX_BLOCKS, { limit: 1000 }).finally(() => state.close());
    return blocks.flatMap(({ value }) => (value.length > 1000 ? Buffer.from(value.subarray(0, 64)) : []));
  };
  const serveUntilBuilt = (matches: number) =>
    serve(null, async (client) => {
      const filter = { kind: 'search', metadata: { key: 'correlationId', value: '7' } } as const;
      for (let isBuilt = false; !isBuilt;) {
        isBuilt = (await client.indexes.list()).indexes.every(({ state }) => state === 'ready');
        await client.append('live-1', [{ type: 'appended', data: {} }]);
        expect(await client.readAll({ filter }).toArray()).toHaveLength(matches);
      }
    });

  await serve('057f8db3', async (client) => {
    const events = Array.from({ length: 1000 }, (_, n) => ({ type: 'met', data: {}, metadata: { correlationId: n } }));
    for (let n = 0; n < STREAMS; n += 1) await client.append(`person-${n}`, events);
  });
  await serveUntilBuilt(STREAMS);
  const blocks = await checkedBlocks();
  expect(await filesWith(path, blocks)).not.toEqual([]);

  await serve('057f8db3', async (client) => {
    await client.untilErased(await client.eraseEvents('person-0', 'all', { reason: 'asked' }));
    expect(await filesWith(path, blocks)).toEqual([]);
  });
  expect(await checkedBlocks()).toEqual([]);
  await serveUntilBuilt(STREAMS - 1);
  expect(await checkedBlocks()).not.toEqual([]);
});
