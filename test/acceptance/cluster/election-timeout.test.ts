// A long election timeout holds for real members, whose connections detect silence too.
import { expect, it } from 'vitest';
import { clusterForEachTest } from '../../support/processes/cluster-for-each-test.ts';
import type { ClusterProcesses } from '../../support/processes/cluster-processes.ts';
import { eventually } from '../../support/eventually.ts';

let cluster: ClusterProcesses;

clusterForEachTest(
  (started) => {
    cluster = started;
  },
  () => ['--election-timeout', '8s'],
);

it('replaces a frozen leader only after the election timeout', { timeout: 120_000 }, async () => {
  const leader = await cluster.leader((members) => members.every(({ healthy }) => healthy === true));
  const logs = cluster.nodes.filter((node) => node !== leader).map(({ process }) => process?.log ?? []);
  const frozenAt = Date.now();
  leader.process?.kill('SIGSTOP');
  const elected = () =>
    logs.flat().find(({ message, time }) => message === 'this member leads' && Date.parse(String(time)) > frozenAt);
  await eventually('a new leader', () => elected() !== undefined, 60_000);
  const millis = Date.now() - frozenAt;
  leader.process?.kill('SIGCONT');
  // The last heartbeat came a little before the leader froze.
  expect(millis).toBeGreaterThan(6_000);
});
