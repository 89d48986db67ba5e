// Release 0.4.0 neither creates nor serves a consumer group with a delay, and its SDK keeps one.
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import type * as Sdk from '../../src/client/index.ts';
import { nth } from '../support/nth.ts';
import { startCluster } from '../support/processes/cluster-processes.ts';
import { MAIN } from '../support/processes/server-process.ts';
import { checkOutRelease } from '../support/releases/checkout.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

const release = checkOutRelease('d5dd0d9f');
const settings = { delayMillis: 3_600_000 };

async function start(members: number) {
  const directory = await temporaryDirectory();
  // Only the test and the takeover may change the leader, also on a busy machine.
  const cluster = await startCluster(directory.path, members, { flags: () => ['--election-timeout', '3s'] });
  onTestFinished(() => cluster.stop().then(directory.remove));
  const client = cluster.client();
  await client.groups.create('late', { settings });
  await client.append('s', [{ type: 't' }]);
  const node = nth(cluster.nodes, members - 1);
  const restart = async (main: string): Promise<void> => {
    await node.stop();
    node.main = main;
    await node.start();
  };
  return { cluster, client, node, restart };
}

it('0.4.0 refuses a delay, delivers nothing early, and leaves the consumer group whole', async () => {
  const { client, node, restart } = await start(1);
  const { GraveyarClient } = (await import(join(release.root, 'src/client/index.ts'))) as typeof Sdk;
  using old = new GraveyarClient(node.address);
  await old.groups.ensure('late', { settings: { retriesMax: 3 } });

  await restart(release.main);
  const got: string[] = [];
  const consume = () => client.consume('late', ({ type }) => void got.push(type));
  await expect(consume().finished).rejects.toMatchObject({ code: 'GROUP_NOT_FOUND' });
  for (const webhook of [undefined, { url: `http://${node.address}/`, secret: `whsec_${'A'.repeat(32)}` }]) {
    await expect(client.groups.ensure('new', { settings, webhook })).rejects.toThrow('version 0.5.0 or later');
  }
  await expect(old.groups.create('late', {}, { deadlineMillis: 500 })).rejects.toThrow(
    /changed by another leader|deadline/i,
  );
  expect(await Array.fromAsync(client.groups.list())).toEqual([]);
  await client.groups.create('plain');
  await expect(client.groups.update('plain', settings)).rejects.toThrow('cannot be added');

  await restart(MAIN);
  expect(await client.groups.get('late')).toMatchObject({ settings: { ...settings, retriesMax: 3 }, lagEvents: 0 });
  expect(got).toEqual([]);
  await client.groups.update('late', { delayMillis: 1 });
  const worker = consume();
  await expect.poll(() => got).toEqual(['t']);
  await worker.stop();
});

it('a newer member takes over from 0.4.0, and creates no further delay beside it', async () => {
  const { cluster, client, node, restart } = await start(3);
  await restart(release.main);
  await cluster.client({ discover: false }, [node]).readAll().toArray();
  await client.cluster.transferLeadership(nth(await client.cluster.members(), 2).id);
  const takeover = () =>
    cluster.nodes
      .flatMap(({ process }) => process?.log ?? [])
      .find(({ message }) => message === 'taking over from a leader of an older version');
  await expect.poll(takeover).toMatchObject({ cannotRun: ['consumer groups with a delay'] });
  await expect.poll(() => client.groups.get('late')).toMatchObject({ settings, settledUntil: null });
  await expect(client.groups.create('new', { settings })).rejects.toMatchObject({ code: 'MEMBER_OUTDATED' });
});
