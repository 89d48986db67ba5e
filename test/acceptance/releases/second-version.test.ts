// The last release neither ignores nor misreads what an application's second version sends.
import { expect, it } from 'vitest';
import { nth } from '../../support/nth.ts';
import type { ClusterNode } from '../../support/processes/cluster-processes.ts';
import { LAST_RELEASE } from '../../support/releases/checkout.ts';
import { clusterOf, restart } from './upgrade.contract.ts';

it('refuses each option while it leads, and those that it would misread while it follows', async () => {
  const cluster = await clusterOf(LAST_RELEASE);
  const client = cluster.client();
  const [first, old, third] = [nth(cluster.nodes, 0), nth(cluster.nodes, 1), nth(cluster.nodes, 2)];
  const lead = async (node: ClusterNode): Promise<void> => {
    await cluster.leader((members) => members.every(({ healthy }) => healthy === true));
    const member = (await client.cluster.members()).find(({ name }) => name === node.name);
    await client.cluster.transferLeadership(member?.id ?? null);
  };
  const types = (...names: string[]) => ({ filter: { kind: 'search', types: names } }) as const;
  const both = { kind: 'search', streamPrefix: 's', types: ['a'] } as const;
  const gated = [
    () => client.groups.ensure('both', { filter: both }),
    () => client.groups.ensure('growing', types('a', 'b')),
    () => client.groups.ensure('timed', { stream: 'none', settings: { dueAt: { data: 'at' } } }),
    () => client.serverProjections.ensure('p', 'fromAll().when({ $any() {} })', { version: 1 }),
  ];
  const event = { type: 'a', data: { old: 1 } };
  const others = [
    () => client.indexes.create('renamed', { data: ['new', 'old'] }),
    () =>
      client.transaction([{ streamId: 's', events: [event] }], {
        checks: [{ streamId: 'x', expectedVersion: 'no-stream' }],
      }),
  ];
  await client.groups.ensure('growing', types('a'));
  for (const node of [first, third]) await restart(node);

  await lead(old);
  for (const call of [...gated, ...others]) await expect(call()).rejects.toHaveProperty('retryable', false);
  await lead(first);
  for (const call of gated) await expect(call()).rejects.toHaveProperty('code', 'MEMBER_OUTDATED');
  for (const call of others) await call();
  await lead(old);
  const query = { items: [{ types: ['a'], data: { key: ['new', 'old'], value: 1 } }] };
  await expect(client.append('t', [event], { condition: { query } })).rejects.toHaveProperty(
    'code',
    'APPEND_CONDITION_FAILED',
  );
  expect(await client.readAll({ filter: both }).toArray()).toHaveLength(1);

  await restart(old);
  await lead(first);
  for (const call of gated) await call();
  await lead(third);
  await client.append('other', [{ type: 'a' }, { type: 'b' }]);
  expect(await Array.fromAsync(client.groups.list(), ({ lagEvents }) => lagEvents)).toEqual([1, 3, 0]);
  expect(await client.serverProjections.get('p')).toMatchObject({ deployedVersion: 1 });
}, 400_000);
