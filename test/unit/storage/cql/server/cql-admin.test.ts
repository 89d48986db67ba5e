// What a node over a CQL database tells about its cluster, and what it refuses.
import { expect, it } from 'vitest';
import { FEATURE_LEVEL } from '../../../../../src/domain/feature-level.ts';
import { CqlAdmin } from '../../../../../src/storage/cql/server/cql-admin.ts';
import { openCqlNode } from '../../../../../src/storage/cql/server/open-cql-node.ts';
import { statusText } from '../../../../../src/cli/cluster/status-text.ts';
import { stateOf } from '../../../../../src/client/cluster-state.ts';
import { stateMessage } from '../../../../../src/grpc/native/cluster-state.ts';
import { memoryTables } from '../../../../support/cql/memory-tables.ts';
import { eventually } from '../../../../support/eventually.ts';

it('lists the nodes, names the leader, and refuses to change members', async () => {
  const tables = memoryTables();
  const open = (name: string): ReturnType<typeof openCqlNode> => {
    return openCqlNode(tables, { name, clientAddress: `${name}:4000`, leaseMillis: 400, followMillis: 5 });
  };
  const one = await open('a');
  await one.admin.waitForLeader(AbortSignal.timeout(20_000));
  const other = await open('b');
  const known = await other.admin.waitForLeader(AbortSignal.timeout(20_000));
  expect(known).toMatchObject({ endpoint: 'a:4000', self: false });
  expect(one.admin.leader()).toMatchObject({ leaderId: known.leaderId, self: true });
  await eventually('both to be listed', () => other.admin.status().members.length === 2);
  expect(other.admin.status()).toMatchObject({
    role: 'follower',
    leaderId: known.leaderId,
    members: [
      { name: 'a', role: 'leader' },
      { name: 'b', role: 'voter' },
    ],
  });
  expect(other.admin).toBeInstanceOf(CqlAdmin);
  const { signal } = new AbortController();
  await expect(one.admin.remove(1, signal)).rejects.toMatchObject({ code: 'MEMBERSHIP_REFUSED' });
  await expect(one.admin.transferLeadership(null, signal)).rejects.toMatchObject({ code: 'MEMBERSHIP_REFUSED' });

  // The next one takes over at once when the leader closes.
  await one.close();
  await eventually('the other node to lead', () => other.admin.leader().self);
  await eventually('the closed node to leave the status', () => other.admin.status().members.length === 1);

  // A killed server stays in the status, unless it has started again.
  await tables.control.beat({ id: 1, name: 'b', endpoint: 'b:4000', beat: 1, shown: 0, level: FEATURE_LEVEL });
  await tables.control.beat({ id: 2, name: 'c', endpoint: 'c:4000', beat: 1, shown: 0, level: FEATURE_LEVEL });
  const text = (): string => statusText(stateOf(stateMessage(other.admin.status(), [], null)), 0);
  await eventually('the silence to be noticed', () => text().includes('1 of 2 servers are healthy'));
  expect(text()).not.toContain('voter');
  await other.close();
});
