/**
 * Which links a partition cuts.
 */
import type { SeededRandom } from '../seeded-random.ts';

/** One direction between two hosts. The other direction is a separate link. */
export interface Link {
  readonly from: number;
  readonly to: number;
}

/** The links to cut between one host and others. */
export function separate(host: number, others: Iterable<number>, how: 'isolate' | 'deaf' | 'mute'): Link[] {
  return [...others].flatMap((other) => {
    const out = { from: host, to: other };
    const back = { from: other, to: host };
    return how === 'isolate' ? [out, back] : [how === 'mute' ? out : back];
  });
}

/**
 * The links between two groups of `hosts`, which are in random order. `cutLink`: each group has one
 * host. Only `split` always cuts both directions.
 */
export function drawPartition(
  fault: 'split' | 'oneWay' | 'cutLink',
  hosts: readonly number[],
  random: SeededRandom,
): Link[] {
  const size = random.between(1, Math.max(1, hosts.length - 1));
  const [left, right] =
    fault === 'cutLink' ? [hosts.slice(0, 1), hosts.slice(1, 2)] : [hosts.slice(0, size), hosts.slice(size)];
  const how = fault === 'split' || random.chance(0.3) ? 'isolate' : 'mute';
  return left.flatMap((host) => separate(host, right, how));
}
