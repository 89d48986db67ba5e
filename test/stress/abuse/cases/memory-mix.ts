/**
 * All attacks on memory, several at a time, in random order.
 */
import { nth } from '../../../support/nth.ts';
import { SeededRandom } from '../../../support/seeded-random.ts';
import { memoryCase, repeat } from '../memory-case.ts';
import type { Attack } from '../memory-case.ts';
import { sendBombs } from './compressed-bombs.ts';
import { sendCostly } from './costly-requests.ts';
import { appendLarge } from './large-appends.ts';
import { fanOut } from './large-fan-out.ts';
import { subscribeMany } from './subscription-storm.ts';
import { leaveUnfinished } from './unfinished-requests.ts';
import { leaveResponses } from './untaken-responses.ts';
import { drawSeed } from '../../../support/runs.ts';

const ATTACKS = [
  ['bombs', sendBombs],
  ['costly requests', sendCostly],
  ['large appends', appendLarge],
  ['fan-out', fanOut],
  ['subscriptions', subscribeMany],
  ['unfinished requests', leaveUnfinished],
  ['untaken responses', leaveResponses],
] as const satisfies readonly (readonly [string, Attack])[];
const LANES = 3;
const TURN_MILLIS = 3_000;
const LATE_MILLIS = 20_000;

/** Runs random attacks in several lanes, one after the other in each. */
export const mix: Attack = async (context, address, millis) => {
  const seed = drawSeed();
  const random = new SeededRandom(seed);
  const done = new Map<string, number>();
  await repeat(LANES, millis, async () => {
    const [name, attack] = nth(ATTACKS, random.below(ATTACKS.length));
    done.set(name, (done.get(name) ?? 0) + 1);
    const late = setInterval(() => console.error(`memory-mix: still waiting for ${name} (seed ${seed})`), LATE_MILLIS);
    context.defer(() => clearInterval(late));
    await attack(context, address, TURN_MILLIS);
    clearInterval(late);
  });
  return `${[...done].map(([name, times]) => `${times} x ${name}`).join(', ')} (seed ${seed})`;
};

export default memoryCase('memory-mix', `The other attacks on memory, ${LANES} at a time.`, mix);
