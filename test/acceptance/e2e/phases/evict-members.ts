/**
 * Evicts members like `kubectl drain`. The disruption budget allows one eviction at a time.
 */
import { isReady } from '../../../tooling/kubernetes/pod-history.ts';
import { appendsGoOn, MEMBERS } from '../scene.ts';
import type { Scene } from '../scene.ts';
import type { TestCluster } from '../test-cluster.ts';

/**
 * Evicts a follower, then the leader. No other member may be evicted until the follower is back.
 */
export async function evictMembers(scene: Scene): Promise<void> {
  const { cluster, note } = scene;
  const leader = await cluster.leaderPod();
  const [first, second] = (await cluster.members()).filter(({ metadata }) => metadata.name !== leader);
  if (first === undefined || second === undefined) throw new Error('the cluster has fewer than two followers');
  await evictedInTime(cluster, first.metadata.name);
  if (await cluster.evict(second.metadata.name))
    throw new Error('a second member was evicted immediately after the first');
  const refused = await refusedWhileAway(cluster, first.metadata, leader);
  note(`${first.metadata.name} was evicted; ${refused} further evictions were refused until it was ready again`);
  await cluster.settled(MEMBERS);
  await appendsGoOn(scene);
  const uid = (await cluster.members()).find(({ metadata }) => metadata.name === leader)?.metadata.uid;
  await evictedInTime(cluster, leader);
  await cluster.replaced(leader, uid);
  await cluster.settled(MEMBERS);
  await appendsGoOn(scene);
}

/** Retries, because a controller updates the budget shortly after pods become ready. */
async function evictedInTime(cluster: TestCluster, pod: string): Promise<void> {
  await cluster.until(`${pod} to be evicted`, async () =>
    (await cluster.evict(pod)) ? null : 'the disruption budget refuses it',
  );
}

/**
 * Tries to evict another member, as a dry run, until the evicted one is back. Returns how often
 * that was refused.
 */
async function refusedWhileAway(
  cluster: TestCluster,
  evicted: { readonly name: string; readonly uid?: string },
  other: string,
): Promise<number> {
  const seen = { refused: 1, early: false };
  await cluster.until(`${evicted.name} to be back and another member to be evictable`, async () => {
    const allowed = await cluster.evict(other, { dryRun: ['All'] });
    // Checked after the eviction: if the pod is not ready now, it was not ready then either.
    const back = (await cluster.members()).some(
      (pod) => pod.metadata.name === evicted.name && pod.metadata.uid !== evicted.uid && isReady(pod),
    );
    if (!allowed) seen.refused++;
    seen.early = allowed && !back;
    return allowed ? null : `${other} cannot be evicted; ${evicted.name} is ${back ? 'back' : 'not back'}`;
  });
  if (seen.early) throw new Error(`${other} could have been evicted before ${evicted.name} was back`);
  return seen.refused;
}
