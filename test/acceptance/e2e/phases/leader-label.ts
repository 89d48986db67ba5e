/**
 * Measures how soon the leader label follows a new leader on real pods, from the leader's log and a
 * watch of the pods.
 */
import type { PodHistory } from '../../../tooling/kubernetes/pod-history.ts';
import type { TestCluster } from '../test-cluster.ts';

/** The promised limit. */
const LABEL_MILLIS = 2_000;

/**
 * The time in milliseconds from the current leader's election until its pod, and no other, had the
 * label. Throws if it exceeds the limit. The limit does not depend on the machine, because clients
 * rely on it: with a load of 10 on two cores, it took 18 to 396 ms.
 */
export async function labelMillis(cluster: TestCluster, history: PodHistory): Promise<number> {
  const pod = await cluster.leaderPod();
  let since = 0;
  await cluster.until('the watch to report the label', () => {
    const found = history.aloneLabelledSince(pod);
    since = found ?? 0;
    return Promise.resolve(found === null ? 'not yet' : null);
  });
  const led = (await beganToLead(cluster, pod)).at(-1);
  if (led === undefined) throw new Error(`${pod} has the leader label, but its log does not say that it leads`);
  const millis = since - led;
  if (millis > LABEL_MILLIS)
    throw new Error(`${pod} got the leader label ${millis} ms after it became leader; the limit is ${LABEL_MILLIS} ms`);
  return millis;
}

/**
 * When the member of this pod became leader since its last start: milliseconds of the wall clock,
 * in order.
 */
export async function beganToLead(cluster: TestCluster, pod: string): Promise<readonly number[]> {
  const lines = (await cluster.logOf(pod)).split('\n').filter((line) => line.includes('"this member leads"'));
  return lines.map((line) => Date.parse((JSON.parse(line) as { readonly time: string }).time));
}
