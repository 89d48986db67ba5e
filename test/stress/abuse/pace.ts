/**
 * Limits on delays that take the machine into account: other work on it delays appends too, with or
 * without an attack.
 */
import type { AbuseContext } from './abuse-case.ts';
import type { HonestClient } from './honest-client.ts';

const QUIET_MILLIS = 1_000;
/** The slowest append in {@link QUIET_MILLIS} on an idle machine with a slow disk. */
const IDLE_WORST_MILLIS = 25;

/**
 * Returns how long an append may take during an attack, in milliseconds, if it may take `millis` on
 * an idle machine. To be called before the attack: it measures the client for a second.
 */
export async function delayLimit(context: AbuseContext, honest: HonestClient, millis: number): Promise<number> {
  await honest.measure();
  await new Promise((resolve) => setTimeout(resolve, QUIET_MILLIS));
  const { worstMillis } = await honest.measure();
  return millis * context.patience * Math.max(1, worstMillis / IDLE_WORST_MILLIS);
}
