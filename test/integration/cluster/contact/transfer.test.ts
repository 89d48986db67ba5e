// A leadership transfer succeeds although its target cannot campaign at the first request.
import { expect, it } from 'vitest';
import { MessageType } from '../../../../src/raft/messages.ts';
import { MemoryCluster } from '../../../support/cluster/memory-cluster.ts';
import { SIGNAL, startTimedCluster } from '../../../support/cluster/timed-cluster.ts';

it('reaches a member that has restarted and knows no leader yet', async () => {
  let cluster = new MemoryCluster();
  const { a, open, pass, outcome } = await startTimedCluster((made) => (cluster = made));
  await pass(500);
  // The clock stands still during the restart, so the leader sends no heartbeat.
  await cluster.crash('b');
  const b = await open('b');
  expect(b.admin.leader().leaderId).toBeNull();
  expect(await outcome(2500, a.admin.transferLeadership(b.id, SIGNAL))).toBeUndefined();
  expect(a.admin.leader().leaderId).toBe(b.id);
});

it('reaches a member although the first request is lost', async () => {
  const { a, b, network, pass, outcome } = await startTimedCluster();
  await pass(500);
  let requests = 0;
  network.loses = ({ type }) => type === MessageType.MsgTimeoutNow && ++requests === 1;
  const { term } = a.admin.status();
  expect(await outcome(2500, a.admin.transferLeadership(b.id, SIGNAL))).toBeUndefined();
  await pass(3000);
  expect(a.admin.status()).toMatchObject({ leaderId: b.id, term: term + 1 });
});

it('reaches a member that is still applying a configuration change', async () => {
  const { a, b, outcome } = await startTimedCluster();
  b.millis.writes = 400;
  expect(await outcome(300, a.admin.rotateKey(SIGNAL))).toBeUndefined();
  expect(await outcome(2500, a.admin.transferLeadership(b.id, SIGNAL))).toBeUndefined();
  expect(a.admin.leader().leaderId).toBe(b.id);
});
