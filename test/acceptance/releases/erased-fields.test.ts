// The last release neither takes an erasure of fields for one of whole events, nor overlooks it.
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { EXIT } from '../../../src/runtime/exit/exit-code.ts';
import { nth } from '../../support/nth.ts';
import type { ClusterNode } from '../../support/processes/cluster-processes.ts';
import { checkOutRelease, LAST_RELEASE } from '../../support/releases/checkout.ts';
import { runCli } from '../../support/run-cli.ts';
import { ROOT } from '../../tooling/source-tree.ts';
import { clusterOf, restart } from './upgrade.contract.ts';

const NAME = { reason: 'asked', fields: { data: ['name'] } };

it('is refused while a member runs the last release, which then refuses the state and the archive', async () => {
  const cluster = await clusterOf(LAST_RELEASE);
  const client = cluster.client();
  const [first, old, third] = [nth(cluster.nodes, 0), nth(cluster.nodes, 1), nth(cluster.nodes, 2)];
  const lead = async (node: ClusterNode): Promise<void> => {
    await cluster.leader((members) => members.every(({ healthy }) => healthy === true));
    const member = (await client.cluster.members()).find(({ name }) => name === node.name);
    await client.cluster.transferLeadership(member?.id ?? null);
  };
  const dataOf = () => Array.fromAsync(client.readStream('invoice'), (event) => event.json());
  const erasures = [() => client.eraseEvents('invoice', 'all', NAME), () => client.eraseMatching({ tag: 'ann' }, NAME)];
  await client.append('invoice', [{ type: 't', data: { name: 'Ann', cents: 1 }, tags: ['ann'] }]);
  for (const node of [first, third]) await restart(node);

  await lead(old);
  for (const erase of [...erasures, () => client.eraseMatching({ tag: 'ann' }, { ...NAME, dryRun: true })])
    await expect(erase()).rejects.toThrow('the leader runs a release before 0.9.0');
  await lead(first);
  const marked = { streamId: 'copy', events: [{ type: 't' }], erasedFields: { data: ['a'], metadata: [], tags: [] } };
  for (const erase of [...erasures, () => client.transaction([marked], { sequence: true })])
    await expect(erase()).rejects.toMatchObject({ code: 'MEMBER_OUTDATED' });
  expect(await dataOf()).toEqual([{ name: 'Ann', cents: 1 }]);

  const { root } = checkOutRelease(LAST_RELEASE);
  const target = join(first.dataDirectory, '..', 'backup');
  const backUp = ['backup', 'create', '--to', target, '--address', first.address];
  expect(await runCli(ROOT, backUp)).toMatchObject({ code: 0 });
  await restart(old);
  await lead(first);
  await client.eraseMatching({ tag: 'ann' }, { ...NAME, wait: true });
  const read = await runCli(root, ['read', 'invoice', '--json', '--address', first.address]);
  expect(read.stdout).toContain('"data":{"name":null,"cents":1}');

  // The old command cannot carry the erasure out in its backup, so it must not report success.
  expect((await runCli(root, backUp)).code).not.toBe(0);
  expect(await runCli(ROOT, backUp)).toMatchObject({ code: 0 });
  const restore = ['backup', 'restore', '--from', target, '--into', `${target}-restored`];
  expect(await runCli(root, restore)).toMatchObject({ code: EXIT.tooNew });
  await old.stop();
  expect(await runCli(root, ['check', old.dataDirectory])).toMatchObject({ code: EXIT.tooNew });
}, 400_000);
