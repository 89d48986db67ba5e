// Projections that were stored without KurrentDB's rules keep their own, until they are updated.
import type { KurrentDBClient } from '@kurrent/kurrentdb-client';
import { expect, it, onTestFinished } from 'vitest';
import { loadSdk, sdkClient } from '../../support/kurrent/node-sdk.ts';
import { nth } from '../../support/nth.ts';
import { startCluster } from '../../support/processes/cluster-processes.ts';
import { runInProcess } from '../../support/processes/in-process.ts';
import { MAIN } from '../../support/processes/server-process.ts';
import { checkOutRelease, LAST_RELEASE } from '../../support/releases/checkout.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const SCRIPT = 'fromStream("in").when({ $any: (s, e) => [e.metadataRaw] })';

it('stored projections keep their rules, and one that lacks those it asked for says so', async () => {
  const directory = await temporaryDirectory();
  const cluster = await startCluster(directory.path, 2, { main: checkOutRelease('057f8db3').main });
  onTestFinished(() => cluster.stop().then(directory.remove));
  const client = cluster.client();
  const projections = client.serverProjections;
  const { address } = nth(cluster.nodes, 0);
  const upgrade = async (index: number, main: string) => {
    const node = nth(cluster.nodes, index);
    await node.stop();
    node.main = main;
    await node.start();
    await cluster.leader();
  };

  await projections.create('old', SCRIPT);

  // Beside a member of 0.3.0, the last release leaves out the rules.
  await upgrade(0, checkOutRelease(LAST_RELEASE).main);
  await client.cluster.transferLeadership(nth(await client.cluster.members(), 0).id);
  const application = sdkClient(await loadSdk('@kurrent/kurrentdb-client'), address) as unknown as KurrentDBClient;
  await application.createProjection('mixed', SCRIPT);
  await Promise.all(cluster.nodes.map((node) => node.stop()));
  await Promise.all([upgrade(0, MAIN), upgrade(1, MAIN)]);
  const run = (line: string) => runInProcess(line.split(' '), [], { GRAVEYAR_ADDRESS: address });
  expect((await run('projections show mixed')).stdout).toMatch(
    /warning +the projection runs without KurrentDB's rules/,
  );

  await expect.poll(() => run('projections update mixed --kurrent-rules')).toMatchObject({ code: 0 });
  await run('projections update old');
  await client.append('in', [{ type: 't', data: {} }]);
  const states = await Promise.all(['old', 'mixed'].map((name) => projections.state(name, { atLeast: 'end' })));
  expect(states).toMatchObject([{ state: [''] }, { state: [null] }]);
  expect((await projections.get('mixed')).warnings).toEqual([]);
});
