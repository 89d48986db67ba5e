// Erasures beside the last release: its members apply nothing that they would get wrong, no wait
// succeeds while one runs, and its command keeps the ACLs in a backup.
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { UNREACHED } from '../../../src/domain/removal/erasure-remainders.ts';
import { findMarkers } from '../../support/deep/find-markers.ts';
import { nth } from '../../support/nth.ts';
import type { ClusterNode } from '../../support/processes/cluster-processes.ts';
import { checkOutRelease, LAST_RELEASE } from '../../support/releases/checkout.ts';
import { runCli } from '../../support/run-cli.ts';
import { clusterOf, restart } from './upgrade.contract.ts';

const WHY = { reason: 'asked' };
const WAIT = { ...WHY, wait: true };

it('erases the readable events beside an older member, and the rest after the upgrade', async () => {
  const cluster = await clusterOf(LAST_RELEASE);
  const client = cluster.client();
  const [first, old, third] = [nth(cluster.nodes, 0), nth(cluster.nodes, 1), nth(cluster.nodes, 2)];
  const lead = async (node: ClusterNode): Promise<void> => {
    await cluster.leader((members) => members.every(({ healthy }) => healthy === true));
    const member = (await client.cluster.members()).find(({ name }) => name === node.name);
    await client.cluster.transferLeadership(member?.id ?? null);
  };
  const name = randomBytes(12).toString('hex');
  const acl = { read: ['staff'] };
  for (const stream of ['person', 'cart']) await client.append(stream, [{ type: 't', data: { name }, tags: ['ann'] }]);
  await client.setStreamMetadata('person', { acl, custom: { name } });
  await client.deleteStream('cart');
  await expect(client.eraseMatching({ tag: 'nobody' }, WAIT)).rejects.toThrow(UNREACHED.members);

  for (const node of [first, third]) await restart(node);
  const options = { ...WHY, erasureId: 'request 1' };
  await lead(first);
  const early = await client.eraseEvents('person', 'all', options);
  for (const leader of [first, old]) {
    await lead(leader);
    await expect(client.untilErased(early)).rejects.toThrow(UNREACHED.members);
    await expect(client.eraseMatching({ data: { key: 'name', value: name } }, WAIT)).rejects.toThrow(UNREACHED.members);
    expect((await client.readStream('person').toArray()).map(({ erased }) => erased)).toEqual([true]);
    expect((await client.streamMetadata('person')).metadata).toEqual({ acl, custom: { name } });
  }

  await restart(old);
  await lead(first);
  await expect(client.untilErased(early)).rejects.toThrow(UNREACHED.members);
  await client.untilErased(await client.eraseEvents('person', 'all', options));
  await client.eraseMatching({ tag: 'ann' }, WAIT);
  expect(cluster.nodes.flatMap(({ dataDirectory }) => findMarkers(dataDirectory, [name]))).toEqual([]);

  const { root } = checkOutRelease(LAST_RELEASE);
  const target = join(first.dataDirectory, '..', 'backup');
  expect(await runCli(root, ['backup', 'create', '--to', target, '--address', first.address])).toMatchObject({
    code: 0,
  });
  expect([findMarkers(target, [name]).length, findMarkers(target, ['staff']).length]).toEqual([0, 1]);
  // Six processes start, the leader changes four times, and two waits need all disks.
}, 400_000);
