/**
 * Checks that the status of the GraveyarCluster and `graveyar cluster status` agree on the cluster,
 * its leader and every member.
 */
import type { ClusterStatus } from '../../../operator/api/cluster-status.ts';
import type { ClusterState } from '../../../src/client/index.ts';
import type { Scene } from './scene.ts';

/**
 * Appends are paused, so that the logs do not grow: the operator writes log progress only every ten
 * seconds.
 */
export async function sameStatus({ cluster, quietly, note }: Scene): Promise<void> {
  console.log(await cluster.kubectl('get', 'graveyarclusters', '--all-namespaces'));
  console.log(await cluster.graveyar('cluster', 'status'));
  let same: string[] = [];
  await quietly(() =>
    cluster.until('both to report the same status', async () => {
      const store = linesOfStore(JSON.parse(await cluster.graveyar('cluster', 'status', '--json')) as ClusterState);
      const operator = linesOfResource((await cluster.resource())?.status ?? {});
      same = operator;
      return store.join() === operator.join() ? null : `graveyar: ${store.join(', ')}; kubectl: ${operator.join(', ')}`;
    }),
  );
  note(`both reported: ${same.join(', ')}`);
}

function linesOfStore({ clusterId, leaderId, members }: ClusterState): string[] {
  const leader = members.find(({ id }) => id === leaderId)?.name;
  const lines = members.map(({ name, id, role, healthy, matchIndex }) =>
    memberLine(name, String(id), role, healthy === true, matchIndex),
  );
  return [`cluster ${clusterId ?? '-'}`, `leader ${leader ?? '-'}`, ...lines.sort()];
}

function linesOfResource({ clusterId, leader, members = [] }: ClusterStatus): string[] {
  const lines = members.map(({ name, id, role, healthy, matchIndex }) =>
    memberLine(name, id, role, healthy, matchIndex ?? null),
  );
  return [`cluster ${clusterId ?? '-'}`, `leader ${leader ?? '-'}`, ...lines.sort()];
}

function memberLine(name: string, id: string, role: string, healthy: boolean, matchIndex: number | null): string {
  return `${name} ${id} ${role} ${healthy ? 'healthy' : 'unhealthy'} at ${matchIndex ?? 'an unknown entry'}`;
}
