// The clusters of the releases before the last one, which need a full stop.
import { expect, it } from 'vitest';
import { EXIT } from '../../../src/runtime/exit/exit-code.ts';
import { nth } from '../../support/nth.ts';
import type { ClusterNode, ClusterProcesses } from '../../support/processes/cluster-processes.ts';
import { checkOutRelease, LAST_RELEASE, RELEASES } from '../../support/releases/checkout.ts';
import { clusterOf, numbersOf, restart } from './upgrade.contract.ts';

const ADVICE = /runs a release before 0\.7\.0.*upgrade all members to 0\.8\.0 first, or stop all members/;

function count(cluster: ClusterProcesses, number: number, nodes = cluster.nodes): Promise<unknown> {
  const expectedVersion = number === 0 ? 'no-stream' : number - 1;
  return cluster.client({}, nodes).append('numbers', [{ type: 'Counted', data: number }], { expectedVersion });
}

it.each(RELEASES.slice(0, -1))('a cluster of %s opens whole after a full stop', async (release) => {
  const cluster = await clusterOf(release);
  await count(cluster, 0);
  // One member lacks an event, and one is killed.
  await nth(cluster.nodes, 0).stop();
  await count(cluster, 1, cluster.nodes.slice(1));
  await nth(cluster.nodes, 1).kill();
  await nth(cluster.nodes, 2).stop();

  // Two members wait for no third, although they last knew it with a low level.
  const [late, ...early] = cluster.nodes;
  await Promise.all(early.map((node) => restart(node)));
  await count(cluster, 2, early);
  await cluster.client({}, early).access.setDefaultAcl('$all', '{}');
  if (late !== undefined) await restart(late);
  expect(await numbersOf(cluster)).toEqual(cluster.nodes.map(() => [0, 1, 2]));
});

it.each(['0e67bb42', '24eac4b2'] as const)(
  'a member does not start beside %s, and its advice works',
  async (release) => {
    const cluster = await clusterOf(release);
    await count(cluster, 0);
    const early = nth(cluster.nodes, 2);
    // The member may end before it listens, or just after.
    const refusal = await restart(early).then(
      async () => JSON.stringify([await early.process?.exited, early.process?.log]),
      (error: unknown) => String(error),
    );
    expect(refusal).toMatch(ADVICE);
    expect(refusal).toMatch(new RegExp(`code\\W+${EXIT.conflict}`));
    early.process = null;
    await count(cluster, 1, cluster.nodes.slice(0, 2));

    for (const node of cluster.nodes.toReversed()) {
      await restart(node, checkOutRelease(LAST_RELEASE).main);
      await cluster.leader((members) => members.every(({ healthy }) => healthy === true));
    }
    await restart(early);
    expect(await numbersOf(cluster)).toEqual(cluster.nodes.map(() => [0, 1]));
  },
);

/** Appends, and shows that the old member gets nothing until it is upgraded. */
async function expectRejected(cluster: ClusterProcesses, old: ClusterNode): Promise<void> {
  const others = cluster.nodes.filter((node) => node !== old);
  await count(cluster, 1, others);
  for (const { process } of others) await expect.poll(() => JSON.stringify(process?.log)).toMatch(ADVICE);
  await count(cluster, 2, others);
  const members = await cluster.client({}, others).cluster.members();
  expect(members.find(({ name }) => name === old.name)).toMatchObject({ version: '0.6.0', healthy: false });
  const { events } = await cluster.client({ discover: false }, [old]).cluster.status();
  expect(events).toBeLessThanOrEqual(1);

  await restart(old);
  expect(await numbersOf(cluster)).toEqual(cluster.nodes.map(() => [0, 1, 2]));
}

it('running members reject one that starts with 0.6.0, and keep serving', async () => {
  const cluster = await clusterOf(null);
  await count(cluster, 0);
  await numbersOf(cluster);
  await restart(nth(cluster.nodes, 2), checkOutRelease('24eac4b2').main);
  await expectRejected(cluster, nth(cluster.nodes, 2));
});

it('running members reject one of 0.6.0 that was frozen during their upgrade', async () => {
  const cluster = await clusterOf('24eac4b2');
  await count(cluster, 0);
  await numbersOf(cluster);
  const [old, others] = [nth(cluster.nodes, 2), cluster.nodes.slice(0, 2)];
  old.process?.kill('SIGSTOP');
  await Promise.all(others.map((node) => node.kill()));
  await Promise.all(others.map((node) => restart(node)));
  await cluster.client({}, others).append('upgraded', [{ type: 'Noted' }]);
  old.process?.kill('SIGCONT');
  await expectRejected(cluster, old);
});
