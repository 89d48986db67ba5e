/**
 * Cases that try to exhaust a server's memory: it runs with the memory limit of a container, while
 * an honest client appends.
 */
import type { AbuseCase, AbuseContext, Verdict } from './abuse-case.ts';
import { startHonestClient } from './honest-client.ts';
import { delayLimit } from './pace.ts';
import { startVictim } from './victim-server.ts';

/**
 * Runs for about `millis` and then ends by itself. Resolves with a short description of what it
 * did.
 */
export type Attack = (context: AbuseContext, address: string, millis: number) => Promise<string>;

/** The memory limits to test, in MiB. The short form uses only the first. */
const SIZES = [512, 1_024];
const WORST_MILLIS = 1_000;
const SHORT_MILLIS = 5_000;
const LONG_MILLIS = 45_000;

/** A case whose attack other tests can run on a server of their own. */
export interface MemoryCase extends AbuseCase {
  readonly runAttack: Attack;
}

/** Returns whether {@link memoryCase} has created the case. */
export function isMemoryCase(abuse: AbuseCase): abuse is MemoryCase {
  return 'runAttack' in abuse;
}

/** Creates the case for one attack. */
export function memoryCase(name: string, what: string, attack: Attack): MemoryCase {
  return {
    name,
    attack: what,
    runAttack: attack,
    limit: `a server with ${SIZES.join(' or ')} MiB keeps running, appends of others wait at most ${WORST_MILLIS} ms`,
    longSeconds: 300,
    async run(context) {
      const verdicts: Verdict[] = [];
      for (const size of context.long ? SIZES : SIZES.slice(0, 1)) verdicts.push(await attackIn(context, size, attack));
      return {
        held: verdicts.every(({ held }) => held),
        measured: verdicts.map(({ measured }) => measured).join('; '),
      };
    },
  };
}

async function attackIn(context: AbuseContext, memoryMiB: number, attack: Attack): Promise<Verdict> {
  const server = await startVictim(context, { memoryMiB });
  const client = await startHonestClient(context, server.address);
  const limit = await delayLimit(context, client, WORST_MILLIS);
  const done = attack(context, server.address, context.long ? LONG_MILLIS : SHORT_MILLIS);
  const ended = await Promise.race([done, server.exited]);
  if (typeof ended !== 'string') {
    return { held: false, measured: `with ${memoryMiB} MiB the server ended: ${JSON.stringify(ended)}` };
  }
  const { appends, refusals, worstMillis } = await client.measure();
  const peak = server.peakMiB();
  await client.stop();
  await server.stop();
  return {
    held: appends > 0 && worstMillis <= limit,
    measured:
      `with ${memoryMiB} MiB: ${ended}, peak ${peak} MiB, ` +
      `${appends} appends, ${refusals} refused, worst ${worstMillis.toFixed(0)} of ${limit.toFixed(0)} ms`,
  };
}

/** Repeats `work` for `millis`, `lanes` at a time. Resolves with the number of repetitions. */
export async function repeat(lanes: number, millis: number, work: (lane: number) => Promise<unknown>): Promise<number> {
  const end = performance.now() + millis;
  let count = 0;
  const lane = async (index: number): Promise<void> => {
    while (performance.now() < end) {
      await work(index);
      count += 1;
    }
  };
  await Promise.all(Array.from({ length: lanes }, (_, index) => lane(index)));
  return count;
}
