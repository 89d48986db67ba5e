/**
 * `npm run bench -- search --events N`: how fast searches scan compared with a plain read, and
 * how much of their rate appends keep during a search. Prints the medians of three rounds.
 */
import { randomUUID } from 'node:crypto';
import { parseArgs } from 'node:util';
import { GraveyarClient } from '../../../src/client/index.ts';
import type { ReadAllOptions, Search } from '../../../src/client/index.ts';
import { defined } from '../../../src/lib/assert.ts';
import { treeCpuMillis } from '../child-usage.ts';
import { column, inTurns, median, medianRatio, repeat } from '../measure.ts';
import { startMembers } from '../three-members.ts';

const { values } = parseArgs({
  options: {
    events: { type: 'string', default: '5000000' },
    'events-per-append': { type: 'string', default: '5' },
    seconds: { type: 'string', default: '5' },
  },
});
const EVENTS = Number(values.events);
const EVENTS_PER_APPEND = Number(values['events-per-append']);
const ROUNDS = 3;

/** Few events match. Both texts begin with characters that are frequent in the events. */
const WORD: Search = { kind: 'search', text: 'expired card' };
const UNFILTERED: ReadAllOptions = {};
const READS: Readonly<Record<string, ReadAllOptions>> = {
  'unfiltered read': UNFILTERED,
  'text: words': { filter: WORD },
  'text: a number': { filter: { kind: 'search', text: '47110' } },
  'text: words, backwards': { filter: WORD, direction: 'backwards' },
  'metadata value': { filter: { kind: 'search', metadata: { key: 'correlationId', value: randomUUID() } } },
  'event id': { filter: { kind: 'search', eventId: randomUUID() } },
};

const { cluster, remove } = await startMembers(1);
const leader = await cluster.leader();
const { pid } = defined(leader.process, 'the process of the server');
const client = new GraveyarClient(leader.address, { deadlineMillis: 120_000 });
let orders = 0;

/** Appends while `goesOn` says so, and returns the appends per second. */
async function append(inFlight: number, eventsEach: number, goesOn: () => boolean): Promise<number> {
  const { perSecond } = await repeat(inFlight, goesOn, () => {
    const order = orders++;
    const note = order % 10_000 === 0 ? 'Expired card' : 'Please leave the parcel at the reception';
    const data = { order, customer: 'Jürgen Meier', sku: `item-${order % 977}`, cents: order % 9973, note };
    const event = { type: 'item-ordered', data, metadata: { correlationId: randomUUID(), user: 'web' } };
    const events = Array.from({ length: eventsEach }, () => event);
    return client.append(`order-${order % 100_000}`, events);
  });
  return perSecond;
}

async function read(options: ReadAllOptions): Promise<{ rate: number; micros: number; found: number }> {
  const [began, cpu] = [performance.now(), treeCpuMillis(pid)];
  let found = 0;
  for await (const batch of client.readAll(options).batches()) found += batch.length;
  const micros = ((treeCpuMillis(pid) - cpu) * 1000) / EVENTS;
  return { rate: (EVENTS * 1000) / (performance.now() - began), micros, found };
}

/** Repeats a search until the signal is aborted, and returns how many events it has examined. */
async function keepSearching(signal: AbortSignal): Promise<number> {
  let total = 0;
  try {
    for (;;) {
      const before = total;
      await client
        .readAll({ filter: WORD, signal, onProgress: ({ examined }) => (total = before + examined) })
        .toArray();
    }
  } catch (error) {
    if (!signal.aborted) throw error;
  }
  return total;
}

function printRow(name: string, ...numbers: readonly number[]): void {
  console.log(
    `| ${[name, ...numbers.map((n) => n.toLocaleString('en', { maximumSignificantDigits: 3 }))].join(' | ')} |`,
  );
}

async function compareReads(): Promise<void> {
  const of = await inTurns(Object.values(READS), { rounds: ROUNDS, warmsUp: true }, read);
  console.log('| read | events/s | of the unfiltered read | server, µs | found |\n| --- | --: | --: | --: | --: |');
  for (const [name, options] of Object.entries(READS)) {
    const rounds = of(options);
    const rates = column(rounds, 'rate');
    const ratio = medianRatio(rates, column(of(UNFILTERED), 'rate'));
    printRow(name, median(rates), ratio, median(column(rounds, 'micros')), rounds.at(-1)?.found ?? 0);
  }
}

async function compareAppends(inFlight: number): Promise<void> {
  const seconds = Number(values.seconds);
  const of = await inTurns(['alone', 'during'], { rounds: ROUNDS }, async (side) => {
    const over = AbortSignal.timeout(seconds * 1000);
    const appending = append(inFlight, 1, () => !over.aborted);
    const [rate, examined] = await Promise.all([appending, side === 'during' ? keepSearching(over) : 0]);
    return { rate, searched: examined / seconds };
  });
  const [alone, during] = [column(of('alone'), 'rate'), column(of('during'), 'rate')];
  const searched = column(of('during'), 'searched');
  printRow(String(inFlight), median(alone), median(during), medianRatio(during, alone), median(searched));
}

try {
  for (const name of ['event-id', 'correlation']) await client.indexes.switch(name, false);
  console.error(`appending ${EVENTS.toLocaleString('en')} events`);
  await append(256, EVENTS_PER_APPEND, () => orders * EVENTS_PER_APPEND < EVENTS);
  await compareReads();
  console.log(
    '\n| in flight | appends/s | during a search | kept | searched events/s |\n| --: | --: | --: | --: | --: |',
  );
  for (const inFlight of [1, 64]) await compareAppends(inFlight);
} finally {
  client.close();
  await remove();
}
