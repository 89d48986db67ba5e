/** Many reads of the whole store at once, with filters that match nothing. */
import { GraveyarClient } from '../../../../src/client/index.ts';
import { fill } from '../../../bench/worst-delay/fill.ts';
import type { AbuseCase } from '../abuse-case.ts';
import { startHonestClient } from '../honest-client.ts';
import { delayLimit } from '../pace.ts';
import { startVictim } from '../victim-server.ts';

const WORST_MILLIS = 500;

const readerStormCase: AbuseCase = {
  name: 'reader-storm',
  attack: 'Many reads of the whole store at once, each with a different regular expression that matches nothing.',
  limit: `appends of others wait at most ${WORST_MILLIS} ms`,
  // On a busy machine, the events alone take a minute.
  longSeconds: 300,
  async run(context) {
    const server = await startVictim(context);
    const events = context.long ? 500_000 : 30_000;
    await fill(server.address, events);
    const honest = await startHonestClient(context, server.address);
    const reader = new GraveyarClient(server.address, { deadlineMillis: context.long ? 30_000 : 5_000 });
    context.defer(() => reader.close());
    const limit = await delayLimit(context, honest, WORST_MILLIS);
    const readers = context.long ? 200 : 30;
    const reading = Array.from({ length: readers }, async (_, n) => {
      const filter = { kind: 'type-regex', pattern: `(t?y?p?e?-?){20}z${n}` } as const;
      for await (const batch of reader.readAll({ filter }).batches()) if (batch.length > 0) return;
    });
    await Promise.allSettled(reading);
    const { appends, worstMillis } = await honest.measure();
    return {
      held: appends > 0 && worstMillis <= limit,
      measured: `${readers} reads over ${events} events; ${appends} appends, worst ${worstMillis.toFixed(0)} of ${limit.toFixed(0)} ms`,
    };
  },
};

export default readerStormCase;
