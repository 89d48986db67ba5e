// The last release does not ignore the version that a change of a user or a role expects.
import { randomUUID } from 'node:crypto';
import { expect, it } from 'vitest';
import { nth } from '../../support/nth.ts';
import type { ClusterNode } from '../../support/processes/cluster-processes.ts';
import { LAST_RELEASE } from '../../support/releases/checkout.ts';
import { clusterOf, restart } from './upgrade.contract.ts';

it('refuses such a change while it leads, and applies it while it follows', async () => {
  const cluster = await clusterOf(LAST_RELEASE);
  const client = cluster.client();
  const [upgraded, old] = [nth(cluster.nodes, 0), nth(cluster.nodes, 1)];
  const lead = async (node: ClusterNode): Promise<void> => {
    await cluster.leader((members) => members.every(({ healthy }) => healthy === true));
    const member = (await client.cluster.members()).find(({ name }) => name === node.name);
    await client.cluster.transferLeadership(member?.id ?? null);
  };
  const state = () => Promise.all([client.access.users(), client.access.roles()]);
  await client.access.setRole('x', []);
  await client.access.setUser('x');
  await restart(upgraded);
  await lead(old);

  const before = await state();
  const seen = { expectedVersion: randomUUID() };
  for (const node of [upgraded, old]) {
    const { access } = cluster.client({ discover: false }, [node]);
    for (const call of [
      () => access.setUser('x', { roles: ['admin'], ...seen }),
      () => access.disableUser('x', seen),
      () => access.removeUser('x', seen),
      () => access.setRole('x', [{ actions: ['read'], streams: '*' }], seen),
      () => access.removeRole('x', seen),
    ]) {
      await expect(call()).rejects.toMatchObject({ code: 'UNIMPLEMENTED', retryable: false });
    }
  }
  expect(await state()).toEqual(before);

  await lead(upgraded);
  const { access } = cluster.client({ discover: false }, [upgraded]);
  await access.setUser('x', { roles: ['x'], expectedVersion: nth(await access.users(), 0).version });
  await lead(old);
  expect(await client.access.users()).toMatchObject([{ name: 'x', roles: ['x'] }]);
}, 400_000);
