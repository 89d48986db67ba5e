// A store of 0.3.0 gets its indexes while it serves.
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { GraveyarClient } from '../../../src/client/index.ts';
import { checkState } from '../../../src/storage/check/check-state.ts';
import { openState } from '../../../src/storage/rocks/open-state.ts';
import { INDEX_BLOCKS } from '../../../src/storage/state/keys.ts';
import { whileServing } from '../../support/releases/run-release.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const STREAMS = 40;

it('indexes come with an upgrade', async () => {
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
    return blocks.filter(({ value }) => value.length > 1000);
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
  expect(await checkedBlocks()).not.toEqual([]);
});
