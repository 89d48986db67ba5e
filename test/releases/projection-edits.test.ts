// A leader of 0.5.0 refuses trials and edits with an etag, and its own updates outdate an etag.
import { expect, it, onTestFinished } from 'vitest';
import { eventually } from '../support/eventually.ts';
import { nth } from '../support/nth.ts';
import { startCluster } from '../support/processes/cluster-processes.ts';
import type { ClusterNode } from '../support/processes/cluster-processes.ts';
import { MAIN } from '../support/processes/server-process.ts';
import { add, collecting } from '../support/projections/scripts.ts';
import { checkOutRelease } from '../support/releases/checkout.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';

const SCRIPT = collecting('fromStream("in")');

it('0.5.0 ignores no etag, and a trial names the release that it needs', async () => {
  const directory = await temporaryDirectory();
  const cluster = await startCluster(directory.path, 3, {
    main: checkOutRelease('5e7bbda1').main,
    // Only the test may change the leader, also on a busy machine.
    environment: { GRAVEYAR_ELECTION_TIMEOUT: '3s' },
  });
  onTestFinished(() => cluster.stop().then(directory.remove));
  const old = await cluster.leader();
  const upgraded = nth(
    cluster.nodes.filter((node) => node !== old),
    0,
  );
  await upgraded.stop();
  upgraded.main = MAIN;
  await upgraded.start();
  const at = (node: ClusterNode) => cluster.client({ discover: false }, [node]);
  const lead = async (node: ClusterNode): Promise<void> => {
    await at(node).cluster.transferLeadership((await at(node).cluster.status()).memberId);
    await eventually('the new leader', async () => (await cluster.leader()) === node);
  };
  const projections = at(upgraded).serverProjections;
  await add(at(upgraded), 'in', 1);
  await projections.create('p', SCRIPT);
  await at(upgraded).readStream('in').toArray();
  await lead(upgraded);
  expect((await projections.try('p', SCRIPT)).steps).toMatchObject([{ state: '{"all":[1]}' }]);
  const { etag } = await projections.get('p');

  await lead(old);
  for (const { serverProjections } of [at(old), at(upgraded)]) {
    await expect(serverProjections.try('p', SCRIPT)).rejects.toThrow('trying a script needs 0.6.0');
    await expect(serverProjections.replace('p', etag, { emit: true })).rejects.toThrow('etag needs 0.6.0');
  }
  expect(await projections.get('p')).toMatchObject({ emit: false, version: 0, etag: '' });
  await projections.update('p', { script: `${SCRIPT};` });

  await lead(upgraded);
  await expect(projections.replace('p', etag, { emit: true })).rejects.toMatchObject({ code: 'PROJECTION_CHANGED' });
});
