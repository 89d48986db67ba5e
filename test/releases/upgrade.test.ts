// Upgrades from the releases before the last one, and the way back.
import { expect, it } from 'vitest';
import { nth } from '../support/nth.ts';
import { checkOutRelease, RELEASES } from '../support/releases/checkout.ts';
import { clusterOf, numbersOf, restart, upgradeContract } from './upgrade.contract.ts';

upgradeContract(RELEASES.slice(0, -1));

it('goes back release by release to 0.2.0 as the manual says, and keeps every event', async () => {
  const cluster = await clusterOf(null);
  const client = cluster.client();
  const acknowledged: number[] = [];
  for (const release of ['f37e2640', '24eac4b2', '5e7bbda1', 'd5dd0d9f', '057f8db3', '8288002e'] as const) {
    const leader = await cluster.leader();
    for (const node of [...cluster.nodes.filter((other) => other !== leader), leader]) {
      await client.append('numbers', [{ type: 'Counted', data: acknowledged.length }]);
      acknowledged.push(acknowledged.length);
      await restart(node, checkOutRelease(release).main);
      await cluster.leader((members) => members.every(({ healthy }) => healthy === true));
    }
    expect(await numbersOf(cluster)).toEqual([acknowledged, acknowledged, acknowledged]);
  }
  await expect(client.append('numbers', [{ type: 'Counted' }])).resolves.toMatchObject({ duplicate: false });
});

it('names 5c81a1b as the reason why members cannot talk, and the steps in the log work', async () => {
  const cluster = await clusterOf('5c81a1b');
  await cluster.client().append('numbers', [{ type: 'Counted', data: 0 }]);
  const early = nth(cluster.nodes, 2);
  await restart(early);
  for (const message of ['cannot reach a member', 'refused a connection on the peer port']) {
    const reasons = (): unknown[] =>
      (early.process?.log ?? []).filter((line) => line.message === message).map(({ reason }) => reason);
    await expect
      .poll(reasons)
      .toContainEqual(expect.stringMatching(/first release \(5c81a1b\).*stop all members, then start/));
  }
  await cluster.client({}, cluster.nodes.slice(0, 2)).append('numbers', [{ type: 'Counted', data: 1 }]);

  await Promise.all(cluster.nodes.map((node) => node.stop()));
  await Promise.all(cluster.nodes.map((node) => restart(node)));
  await cluster.client().append('numbers', [{ type: 'Counted', data: 2 }]);
  expect(await numbersOf(cluster)).toEqual(cluster.nodes.map(() => [0, 1, 2]));
});
