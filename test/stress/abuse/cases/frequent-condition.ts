/**
 * Transactions whose conditions take as long as reading the whole store, and whose callers give up.
 */
import { GraveyarClient } from '../../../../src/client/index.ts';
import { fill } from '../../../bench/worst-delay/fill.ts';
import type { AbuseCase } from '../abuse-case.ts';
import { startHonestClient } from '../honest-client.ts';
import { delayLimit } from '../pace.ts';
import { startVictim } from '../victim-server.ts';

const CONDITIONS = 10;
const CALLER_MILLIS = 500;
const WORST_MILLIS = 500;

/** Returns queries for frequent tags and types that never occur together. */
function hopeless(seed: number): { readonly types: string[]; readonly tags: string[] }[] {
  return Array.from({ length: 32 }, (_, n) => ({
    types: [`type-${(n + 1 + seed) % 20}`],
    tags: ['all', `t${n + seed * 20}`],
  }));
}

const frequentConditionCase: AbuseCase = {
  name: 'frequent-condition',
  attack: `${CONDITIONS} transactions at once, repeatedly, with conditions over frequent tags and types that never occur together. Their callers give up after ${CALLER_MILLIS} ms.`,
  limit: `appends of others wait at most ${WORST_MILLIS} ms`,
  async run(context) {
    const server = await startVictim(context);
    const events = context.long ? 500_000 : 50_000;
    await fill(server.address, events);
    const honest = await startHonestClient(context, server.address);
    const attacker = new GraveyarClient(server.address, { deadlineMillis: CALLER_MILLIS });
    context.defer(() => attacker.close());
    const limit = await delayLimit(context, honest, WORST_MILLIS);
    const rounds = context.long ? 40 : 4;
    for (let round = 0; round < rounds; round++) {
      const attempts = Array.from({ length: CONDITIONS }, (_, n) => {
        const part = { streamId: `c${n}`, events: [{ type: 'c', data: {} }] };
        return attacker.transaction([part], { condition: { query: { items: hopeless(n) } } });
      });
      await Promise.allSettled(attempts);
    }
    const { appends, worstMillis } = await honest.measure();
    return {
      held: appends > 0 && worstMillis <= limit,
      measured: `${rounds * CONDITIONS} conditions over ${events} events; ${appends} appends, worst ${worstMillis.toFixed(0)} of ${limit.toFixed(0)} ms`,
    };
  },
};

export default frequentConditionCase;
