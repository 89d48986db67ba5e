/**
 * Upgrades everything to another image. Each member must restart once, one at a time, the leader
 * last and after a leadership transfer.
 */
import { isReady, labelled } from '../../../tooling/kubernetes/pod-history.ts';
import type { Pod, PodHistory, PodsAt } from '../../../tooling/kubernetes/pod-history.ts';
import { beganToLead } from './leader-label.ts';
import { appendsGoOn, MEMBERS } from '../scene.ts';
import type { Scene } from '../scene.ts';
import type { TestCluster } from '../test-cluster.ts';

/** A pod that was replaced by another one of the same name. */
interface Replacement {
  readonly pod: string;
  /** When its deletion began. */
  readonly at: number;
  /** When the new pod was ready, and which pods had the leader label at that time. */
  readonly readyAt: number;
  readonly leaders: readonly string[];
}

export async function upgrade(scene: Scene): Promise<void> {
  const { cluster, images, note } = scene;
  const replaced = await replacedOneAtATime(scene, cluster.podHistory(), async () => {
    await cluster.installOperator(images[1]);
    await cluster.installStore(images[1], MEMBERS);
    await cluster.settled(MEMBERS, images[1]);
  });
  note(await leaderLast(cluster, replaced));
  await appendsGoOn(scene);
}

/** Checks that `work` replaces each pod once, and one at a time. Stops the history. */
export async function replacedOneAtATime(
  { cluster, note }: Scene,
  history: PodHistory,
  work: () => Promise<void>,
): Promise<readonly Replacement[]> {
  try {
    await cluster.until('the watch to start', () =>
      Promise.resolve(whole(history.states).length > 0 ? null : 'not yet'),
    );
    await work();
    let replaced: readonly Replacement[] = [];
    await cluster.until('the watch to report all replacements', () => {
      replaced = replacements(whole(history.states));
      return Promise.resolve(replaced.length >= MEMBERS ? null : `${replaced.length} pods were replaced`);
    });
    note(`replaced in this order: ${replaced.map(({ pod }) => pod).join(', ')}`);
    checkOneAtATime(whole(history.states), replaced);
    return replaced;
  } finally {
    history.stop();
  }
}

/** The states since all members were ready. */
function whole(states: readonly PodsAt[]): readonly PodsAt[] {
  const first = states.findIndex(({ pods }) => readyOf(pods) === MEMBERS);
  return first === -1 ? [] : states.slice(first);
}

function readyOf(pods: ReadonlyMap<string, Pod>): number {
  return [...pods.values()].filter(isReady).length;
}

/** In the order in which the pods were deleted. */
function replacements(states: readonly PodsAt[]): readonly Replacement[] {
  const names = [...(states[0]?.pods.keys() ?? [])];
  const found = names.flatMap((pod): Replacement[] => {
    const uid = states[0]?.pods.get(pod)?.metadata.uid;
    const isOld = (one: Pod | undefined): boolean => one?.metadata.uid === uid;
    const going = states.find(({ pods }) => {
      const one = pods.get(pod);
      return !isOld(one) || one?.metadata.deletionTimestamp !== undefined;
    });
    const back = states.find(({ pods }) => {
      const one = pods.get(pod);
      return one !== undefined && !isOld(one) && isReady(one);
    });
    if (going === undefined || back === undefined) return [];
    return [{ pod, at: going.at, readyAt: back.at, leaders: labelled(back.pods) }];
  });
  return found.sort((a, b) => a.at - b.at);
}

function checkOneAtATime(states: readonly PodsAt[], replaced: readonly Replacement[]): void {
  const worst = Math.min(...states.map(({ pods }) => readyOf(pods)));
  if (worst < MEMBERS - 1) throw new Error(`${MEMBERS - worst} members were not ready at the same time`);
  for (const { pod } of replaced) {
    const lives = new Set(states.flatMap(({ pods }) => pods.get(pod)?.metadata.uid ?? []));
    if (lives.size !== 2) throw new Error(`${pod} was replaced ${lives.size - 1} times`);
  }
}

/**
 * Checks that the member that led when all others were upgraded came last, and that another one
 * became leader before it was stopped. Returns a line for the report.
 */
async function leaderLast(cluster: TestCluster, replaced: readonly Replacement[]): Promise<string> {
  const [before, last] = replaced.slice(-2);
  if (before === undefined || last === undefined) throw new Error('fewer than two pods were replaced');
  if (before.leaders.join() !== last.pod) {
    throw new Error(
      `${before.leaders.join() || 'no member'} led when the others were upgraded, but ${last.pod} came last`,
    );
  }
  const others = replaced.filter(({ pod }) => pod !== last.pod);
  const terms = await Promise.all(others.map(({ pod }) => beganToLead(cluster, pod)));
  const taken = terms.flat().filter((at) => at >= before.readyAt && at <= last.at);
  if (taken.length === 0) throw new Error(`${last.pod} was stopped while it led`);
  return `${last.pod} led, and was stopped ${last.at - Math.max(...taken)} ms after another member became leader`;
}
