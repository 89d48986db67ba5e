/**
 * The documented way to restart all members of a store one by one.
 */
import type { Pod } from '../../../tooling/kubernetes/pod-history.ts';
import { STORE } from '../test-cluster.ts';
import type { TestCluster } from '../test-cluster.ts';

/** Resolves when every pod was replaced. `pods` lists those of the store in this namespace. */
export async function rollingRestart(
  cluster: TestCluster,
  namespace: string,
  pods: () => Promise<readonly Pod[]>,
): Promise<void> {
  const before = new Set((await pods()).map(({ metadata }) => metadata.uid));
  const selector = ['--selector', `graveyar.dev/cluster=${STORE}`];
  await cluster.kubectl('rollout', 'restart', 'statefulset', '--namespace', namespace, ...selector);
  await cluster.until(`all members in ${namespace} to be restarted`, async () => {
    const old = (await pods()).filter(({ metadata }) => before.has(metadata.uid));
    return old.length === 0 ? null : `${old.length} are not`;
  });
}
