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
import { median, medianRatio } from '../median.ts';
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
const READS: Readonly<Record<string, ReadAllOptions>> = {
  'unfiltered read': {},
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
  const [began, before] = [performance.now(), orders];
  const writer = async (): Promise<void> => {
    while (goesOn()) {
      const order = orders++;
      const note = order % 10_000 === 0 ? 'Expired card' : 'Please leave the parcel at the reception';
      const data = { order, customer: 'Jürgen Meier', sku: `item-${order % 977}`, cents: order % 9973, note };
      const event = { type: 'item-ordered', data, metadata: { correlationId: randomUUID(), user: 'web' } };
      await client.append(
        `order-${order % 100_000}`,
        Array.from({ length: eventsEach }, () => event),
      );
    }
  };
  await Promise.all(Array.from({ length: inFlight }, writer));
  return ((orders - before) * 1000) / (performance.now() - began);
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
  const rows = Object.entries(READS).map(([name, options]) => ({
    name,
    options,
    rates: [] as number[],
    micros: [] as number[],
    found: 0,
  }));
  // The first round warms up.
  for (let round = 0; round <= ROUNDS; round++) {
    for (const row of rows) {
      const { rate, micros, found } = await read(row.options);
      if (round === 0) continue;
      row.rates.push(rate);
      row.micros.push(micros);
      row.found = found;
    }
  }
  console.log('| read | events/s | of the unfiltered read | server, µs | found |\n| --- | --: | --: | --: | --: |');
  for (const { name, rates, micros, found } of rows) {
    printRow(name, median(rates), medianRatio(rates, rows[0]?.rates ?? []), median(micros), found);
  }
}

async function compareAppends(inFlight: number): Promise<void> {
  const seconds = Number(values.seconds);
  const rates = { alone: [] as number[], during: [] as number[], searched: [] as number[] };
  for (let round = 0; round < ROUNDS; round++) {
    const first = AbortSignal.timeout(seconds * 1000);
    rates.alone.push(await append(inFlight, 1, () => !first.aborted));
    const second = AbortSignal.timeout(seconds * 1000);
    const [rate, examined] = await Promise.all([append(inFlight, 1, () => !second.aborted), keepSearching(second)]);
    rates.during.push(rate);
    rates.searched.push(examined / seconds);
  }
  const { alone, during, searched } = rates;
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
