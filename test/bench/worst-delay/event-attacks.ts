/** Attacks with the calls that append and read events. */
import { GraveyarClient } from '../../../src/client/index.ts';
import type { Filter } from '../../../src/client/index.ts';
import { atOnce, events, times } from './attack.ts';
import type { Attack, AttackTools } from './attack.ts';

/** 32 items that contain frequent tags and types but match nothing. */
const hopeless = (seed: number) => ({
  items: times(32, (n) => ({ types: [`type-${(n + 1 + seed) % 20}`], tags: ['all', `t${n + seed * 20}`] })),
});

async function readAll({ client, signal }: AttackTools, filter?: Filter): Promise<string> {
  let count = 0;
  const options = { signal, consistency: 'local' as const, deadlineMillis: 20_000 };
  for await (const batch of client.readAll(filter === undefined ? options : { ...options, filter }).batches()) {
    count += batch.length;
  }
  return `${count} events`;
}

async function transaction({ client, signal }: AttackTools, query: ReturnType<typeof hopeless>): Promise<string> {
  const part = { streamId: `worst-${Math.random()}`, events: events(1, 0) };
  await client.transaction([part], { condition: { query }, signal });
  return 'accepted';
}

/**
 * Subscribes over ten connections, and reads each subscription until the signal or for `millis`.
 */
async function subscribe(
  { address, signal }: AttackTools,
  count: number,
  target: (n: number) => Parameters<GraveyarClient['subscribe']>[0],
  millis: number,
): Promise<string> {
  const enough = AbortSignal.any([signal, AbortSignal.timeout(millis)]);
  const clients = times(10, () => new GraveyarClient(address));
  let confirmed = 0;
  await Promise.all(
    times(count, async (n) => {
      try {
        const client = clients[n % clients.length];
        if (client === undefined) return;
        for await (const message of client.subscribe(target(n), { signal: enough }).messages()) {
          if (message.kind === 'confirmed') confirmed += 1;
        }
      } catch {
        // The signal ends the subscription.
      }
    }),
  );
  for (const client of clients) client.close();
  return `${confirmed} confirmed`;
}

export const EVENT_ATTACKS: readonly Attack[] = [
  {
    call: 'AppendEvent',
    what: '10,000 events',
    run: async ({ client }) =>
      `revision ${(await client.append(`worst-${Math.random()}`, events(10_000, 0))).lastRevision}`,
  },
  {
    call: 'AppendEvent',
    what: '10,000 events with 32 tags each',
    run: async ({ client }) =>
      `revision ${(await client.append(`worst-${Math.random()}`, events(10_000, 32))).lastRevision}`,
  },
  {
    call: 'AppendEvent',
    what: '4 events of 16 MB',
    run: async ({ client }) => {
      const large = { type: 'worst', data: Buffer.alloc(16_000_000), contentType: 'application/octet-stream' };
      return `revision ${
        (
          await client.append(
            `worst-${Math.random()}`,
            times(4, () => ({ ...large })),
          )
        ).lastRevision
      }`;
    },
  },
  {
    call: 'AppendTransaction',
    what: '100 streams of 100 events',
    run: async ({ client }) => {
      const parts = times(100, (n) => ({ streamId: `worst-${Math.random()}-${n}`, events: events(100, 0) }));
      return `${(await client.transaction(parts)).length} streams`;
    },
  },
  {
    call: 'AppendTransaction',
    what: 'a condition over frequent words that never meet',
    run: (tools) => transaction(tools, hopeless(0)),
  },
  {
    call: 'AppendTransaction',
    what: '20 such conditions at once',
    run: (tools) => atOnce(20, (n) => transaction(tools, hopeless(n))),
  },
  {
    call: 'AppendUnordered',
    what: '20,000 appends at once',
    run: ({ client }) => atOnce(20_000, (n) => client.append(`worst-unordered-${n}`, events(1, 0))),
  },
  {
    call: 'AppendSession',
    what: '1,000 appends of 100 events at once',
    run: async ({ client }) => {
      const session = client.session({ window: 1000 });
      const outcome = await atOnce(1000, (n) => session.append(`worst-session-${n}`, events(100, 0)));
      await session.close();
      return outcome;
    },
  },
  {
    call: 'AppendUnordered',
    what: '1,000 appends of 60 kB at once',
    run: ({ client }) => {
      const event = { type: 'worst', data: Buffer.alloc(60_000), contentType: 'application/octet-stream' };
      return atOnce(1000, (n) => client.append(`worst-medium-${n}`, [event]));
    },
  },
  {
    call: 'ReadStream',
    what: '200 streams backwards at once',
    run: ({ client, signal }) =>
      atOnce(200, (n) => Array.fromAsync(client.readStream(`fill-${n}`, { direction: 'backwards', signal }).batches())),
  },
  { call: 'ReadAll', what: 'everything', run: (tools) => readAll(tools) },
  {
    call: 'ReadAll',
    what: 'everything, 16 at once',
    run: async (tools) => (await Promise.all(times(16, () => readAll(tools))))[0] ?? '',
  },
  {
    call: 'ReadAll',
    what: 'a regular expression that matches nothing',
    run: (tools) => readAll(tools, { kind: 'type-regex', pattern: '(t?y?p?e?-?){20}z' }),
  },
  {
    call: 'ReadAll',
    what: 'a query of 32 items that match nothing',
    run: (tools) => readAll(tools, { kind: 'query', query: hopeless(3) }),
  },
  {
    call: 'ReadAll',
    what: 'a query of 32 items of 32 tags',
    run: (tools) => {
      const items = times(32, (n) => ({ types: [], tags: ['all', ...times(31, (tag) => `t${tag * 32 + n}`)] }));
      return readAll(tools, { kind: 'query', query: { items } });
    },
  },
  {
    call: 'ReadAll',
    what: '2,000 reads that are cancelled at once',
    run: async ({ client }) => {
      for (let round = 0; round < 20; round++) {
        await Promise.all(
          times(100, async () => {
            const caller = new AbortController();
            const reading = client.readAll({ signal: caller.signal }).batches()[Symbol.asyncIterator]().next();
            setImmediate(() => caller.abort(new Error('enough')));
            await reading.catch(() => undefined);
          }),
        );
      }
      return 'done';
    },
  },
  {
    call: 'ListStreams',
    what: 'all pages, 8 at once',
    run: async ({ client }) => {
      const list = async (): Promise<number> => {
        let count = 0;
        for await (const {} of client.listStreams({ pageSize: 1000 })) count += 1;
        return count;
      };
      return `${(await Promise.all(times(8, list)))[0]} streams`;
    },
  },
  {
    call: 'Subscribe',
    what: '2,000 from the end',
    run: (tools) => subscribe(tools, 2000, () => ({ after: 'end' }), 8000),
  },
  {
    call: 'Subscribe',
    what: '500 from the beginning, with a filter each',
    run: (tools) => subscribe(tools, 500, (n) => ({ filter: { kind: 'type-prefix', prefix: `type-${n}` } }), 10_000),
  },
];
