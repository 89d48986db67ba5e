// A leader hands over to a healthy voter of higher priority, and leadership then stays there.
import { expect, it, onTestFinished } from 'vitest';
import { GraveyarClient } from '../../../../src/client/index.ts';
import { FEATURE_LEVEL } from '../../../../src/domain/feature-level.ts';
import { startPair } from '../../../support/cluster/local-servers.ts';
import { SIGNAL, startTimedCluster } from '../../../support/cluster/timed-cluster.ts';
import { RawClient } from '../../../support/grpc/grpc-service.ts';

it('moves to the highest priority after ten seconds, and not among equals', async () => {
  const { a, b, c, pass, leader } = await startTimedCluster();
  b.admin.setPriority(1);
  c.admin.setPriority(2);
  await pass(9500);
  expect(leader()).toBe(a);
  await pass(1500);
  expect(leader()).toBe(c);
  const { term } = c.admin.status();
  a.admin.setPriority(2);
  await pass(60_000);
  expect(c.admin.status()).toMatchObject({ term, members: [{ priority: 2 }, { priority: 1 }, { priority: 2 }] });
});

it('lets a low priority lead while the preferred voter comes and goes', async () => {
  const { a, b, network, pass, within, leader } = await startTimedCluster();
  a.admin.setPriority(5);
  network.isolate('a');
  await within(10_000, () => (leader() ?? a) !== a);
  const { term } = b.admin.status();
  for (let round = 0; round < 4; round += 1) {
    network.heal();
    await pass(6000);
    network.isolate('a');
    await pass(3000);
  }
  expect(b.admin.status().term).toBe(term);
  network.heal();
  await within(12_000, () => leader() === a);
});

it('doubles the probation of a voter that has lost the leadership again', async () => {
  const { a, c, pass, within, leader } = await startTimedCluster();
  c.admin.setPriority(1);
  await within(11_000, () => leader() === c);
  const transferred = c.admin.transferLeadership(a.id, SIGNAL);
  await pass(19_500);
  await transferred;
  expect(leader()).toBe(a);
  await within(1500, () => leader() === c);
});

it('passes over voters that are older, stuck or stopping', async () => {
  const cluster = await startTimedCluster(({ levels }) =>
    levels.set('a', FEATURE_LEVEL + 1).set('c', FEATURE_LEVEL + 1),
  );
  const { a, c, pass, appendAt } = cluster;
  const { term } = a.admin.status();
  a.admin.setPriority(-1);
  c.millis.writes = Infinity;
  void appendAt(a);
  await pass(20_000);
  c.millis.writes = 0;
  await c.node.transferLeadership(1000);
  await pass(20_000);
  expect(a.admin.status()).toMatchObject({ term, role: 'leader' });
});

it("follows the setting, and then KurrentDB's SetNodePriority", async () => {
  const [a] = await startPair(({ flags }) => ({ leaderPriority: flags['name'] === 'a' ? '-1' : '0' }));
  const address = `127.0.0.1:${a.flags['port']}`;
  using client = new GraveyarClient(address);
  const raw = new RawClient(address);
  onTestFinished(() => raw.close());
  const first = async () => (await client.cluster.members())[0];
  await expect.poll(first).toMatchObject({ name: 'a', role: 'voter', priority: -1 });
  await raw.unary('event_store.client.operations.Operations/SetNodePriority', Buffer.of(0x08, 7));
  await expect.poll(first).toMatchObject({ name: 'a', role: 'leader', priority: 7 });
});
