// `graveyar verify` against real members: it passes honest ones, and names each planted fault.
import { once } from 'node:events';
import { connect, createServer } from 'node:net';
import { join } from 'node:path';
import { pipeline } from 'node:stream';
import { expect, it, onTestFinished } from 'vitest';
import { eventually } from '../../../support/eventually.ts';
import { nth } from '../../../support/nth.ts';
import { startCluster } from '../../../support/processes/cluster-processes.ts';
import { freePorts } from '../../../support/processes/free-ports.ts';
import { runInProcess } from '../../../support/processes/in-process.ts';
import { startServerProcess } from '../../../support/processes/server-process.ts';
import { outcomeOf, verifierOf } from '../../../support/processes/verify-scene.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import { ROOT } from '../../../tooling/source-tree.ts';

const FLAGS = ['--duration', '1h', '--max-pause', '1h', '--json'];

async function scene(count: number, environment = {}) {
  const { path, remove } = await temporaryDirectory();
  const cluster = await startCluster(path, count, { environment });
  onTestFinished(() => cluster.stop().finally(remove));
  const client = cluster.client();
  const end = async () => (await client.readAll({ direction: 'backwards', limit: 1 }).toArray())[0]?.position ?? 0;
  const progress = async () => {
    const before = await end();
    await eventually('100 appends', async () => (await end()) > before + 100);
  };
  return { path, cluster, progress };
}

it.each([
  ['race', 1, 'expected-version-ignored'],
  ['condition', 1, 'in-flight-condition-unseen'],
  ['subscription', 1, 'subscription-attaches-late'],
  ['linearizability', 3, 'linearizable-skipped-on-followers'],
])('reports a violation of %s', async (check, count, fault) => {
  const plant = `--import=${new URL('test/stress/mutations/plant.ts', `file://${ROOT}/`).href}`;
  const { cluster } = await scene(count, { NODE_OPTIONS: plant, PLANTED_FAULT: fault });
  const verify = await verifierOf(cluster.nodes.map(({ address }) => address).join());
  const { code, violations } = outcomeOf(await verify(...FLAGS, '--duration', '1min', '--rate', '1000').ended);
  // A subscriber may see the second winner of a race before the writers do.
  const first = violations.find((one) => check !== 'race' || one.check !== 'subscription');
  expect([code, first?.check]).toEqual([13, check]);
});

it('counts a failover, takes no stand-in for a dead member, and names one with an old copy', async () => {
  const { path, cluster, progress } = await scene(3);
  const old = await cluster.leader();
  const verify = await verifierOf(cluster.nodes.flatMap((node) => (node === old ? [] : node.address)).join());
  const running = verify(...FLAGS, '--read-back-timeout', '1s');
  await progress();
  await old.stop();
  await progress();
  const away = outcomeOf(await running.signal('SIGINT'));
  expect(away).toMatchObject({ code: 14, violations: [] });
  expect(away.undecided.join()).toContain(`member "${old.name}" was not read back`);
  expect(away.leaderChanges).toBeGreaterThan(0);

  const balancer = createServer((socket) => {
    const [host = '', port] = nth(
      cluster.nodes.filter((node) => node !== old),
      0,
    ).address.split(':');
    pipeline(socket, connect(Number(port), host), socket, () => undefined);
  });
  await once(balancer.listen(Number(old.address.split(':')[1]), '127.0.0.1'), 'listening');
  const misled = outcomeOf(await verify(...FLAGS, '--duration', '1ms', '--read-back-timeout', '5s').ended);
  await once(balancer.close(), 'close');
  expect([misled.code, misled.undecided.join()]).toEqual([14, expect.stringContaining('leads to another member')]);

  const dataDirectory = join(path, 'copy');
  const fork = ['cluster', 'fork', old.dataDirectory, '--into', dataDirectory, '--name', 'copy', '--drop-snapshot'];
  expect(await runInProcess(fork)).toMatchObject({ code: 0 });
  const ports = ['--port', nth(old.address.split(':'), 1), '--peer-port', String(await freePorts(1))];
  const copy = await startServerProcess({ dataDirectory, flags: ['--name', 'copy', ...ports] });
  onTestFinished(async () => {
    await copy.stop();
  });
  const { code, violations } = outcomeOf(await verify(...FLAGS).ended);
  expect(code).toBe(13);
  expect(violations).toContainEqual(expect.objectContaining({ check: 'durability', member: old.name }));
});
