/**
 * `npm run bench -- indexes --of lookups` compares lookups in a store with those in one of a tenth
 * of its size. `--of appends` compares appends with and without the built-in indexes. In both, two
 * servers take turns, and the figures are medians of the rounds.
 */
import { strictEqual } from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { hash, randomInt } from 'node:crypto';
import { join } from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { GraveyarClient } from '../../../src/client/index.ts';
import type { Search } from '../../../src/client/index.ts';
import { BUILT_IN_INDEXES } from '../../../src/domain/query/index-definition.ts';
import { startServerProcess } from '../../support/processes/server-process.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { treeCpuMillis } from '../child-usage.ts';
import { column, forMillis, inTurns, median, medianRatio, repeat, upTo } from '../measure.ts';

const { values } = parseArgs({
  options: {
    of: { type: 'string', default: 'lookups' },
    events: { type: 'string', default: '10000000' },
    rounds: { type: 'string', default: '9' },
  },
});
const APPENDS_PER_SECOND = 5000;
/** This is a multiple of a run's size, so that each round pays for its runs. */
const APPENDS_PER_ROUND = 65_536;
const LOOKUP_MILLIS = 1000;
const EVENTS_PER_PROCESS = 5;
const data = Buffer.from(JSON.stringify({ note: 'x'.repeat(245) }));
const encoder = new TextEncoder();

const uuidOf = (n: number): string => hash('md5', String(n)).replace(/(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
const processOf = (n: number): string => uuidOf(n - (n % EVENTS_PER_PROCESS));

function eventOf(n: number) {
  const metadata = encoder.encode(`{"correlationId":"${processOf(n)}","causationId":"${uuidOf(n - 1)}"}`);
  return { id: uuidOf(n), type: 'item-ordered', data, metadata };
}

async function startStore() {
  const directory = await temporaryDirectory();
  const server = await startServerProcess({ dataDirectory: directory.path });
  return { directory, server, client: new GraveyarClient(server.address, { deadlineMillis: 120_000 }), events: 0 };
}

type Store = Awaited<ReturnType<typeof startStore>>;

async function append(store: Store, count: number, next = eventOf): Promise<void> {
  const stream = `order-${randomInt(1000)}`;
  await store.client.append(
    stream,
    Array.from({ length: count }, () => next(store.events++)),
  );
}

/** Resolves when the store has this many events, and its indexes have all of them. */
async function fill(store: Store, events: number, each: number, next = eventOf): Promise<void> {
  await repeat(1024 / each, upTo((events - store.events) / each), () => append(store, each, next));
  const lags = async () =>
    (await store.client.indexes.list()).indexes.some(({ state, end }) => state !== 'off' && end < events);
  while (await lags()) await sleep(5);
}

/** Prints the median of each figure for both stores, and of its ratio. */
async function compare(measure: (store: Store) => Promise<Record<string, number>>): Promise<void> {
  const of = await inTurns(stores, { rounds: Number(values.rounds), warmsUp: true }, measure);
  for (const name of Object.keys(of(base)[0] ?? {})) {
    const [a, b] = [column(of(base), name), column(of(other), name)];
    console.log(
      `| ${name} | ${Number(median(a).toPrecision(3))} | ${Number(median(b).toPrecision(3))} | ${medianRatio(b, a)} |`,
    );
  }
}

/** Returns the mean time of a lookup, in milliseconds. */
async function lookUp(store: Store, rate: number, matches: number, filterOf: (n: number) => Search): Promise<number> {
  const [began, before] = [performance.now(), store.events];
  const appends: Promise<void>[] = [];
  const timer = setInterval(() => {
    while (store.events - before < ((performance.now() - began) * rate) / 1000) appends.push(append(store, 1));
  }, 1);
  const { perSecond } = await repeat(1, forMillis(LOOKUP_MILLIS), async () => {
    const filter = filterOf(randomInt(before - EVENTS_PER_PROCESS));
    strictEqual((await store.client.readAll({ filter }).toArray()).length, matches);
  });
  clearInterval(timer);
  await Promise.all(appends);
  return 1000 / perSecond;
}

async function compareLookups(): Promise<void> {
  const tenth = Number(values.events) / 10;
  await fill(base, tenth, 8);
  for (let part = 1; part <= 10; part++) {
    await fill(other, part * tenth, 8);
    console.error(`appended ${other.events.toLocaleString('en')} events`);
  }
  console.log('| lookup | small store, ms | large store, ms | ratio |\n| --- | --: | --: | --: |');
  const byId = (n: number): Search => ({ kind: 'search', eventId: uuidOf(n) });
  const byProcess = (n: number): Search => ({
    kind: 'search',
    metadata: { key: 'correlationId', value: processOf(n) },
  });
  for (const rate of [0, APPENDS_PER_SECOND]) {
    await compare(async (store) => ({
      [`event id, ${rate} appends/s`]: await lookUp(store, rate, 1, byId),
      [`correlation id, ${rate} appends/s`]: await lookUp(store, rate, EVENTS_PER_PROCESS, byProcess),
    }));
  }
}

async function compareAppends(): Promise<void> {
  for (const { name } of BUILT_IN_INDEXES) await base.client.indexes.switch(name, false);
  console.log('| | without indexes | with indexes | ratio |\n| --- | --: | --: | --: |');
  await compare(async (store) => {
    // The events are made ahead, because a slow client would hide what the server does.
    const events = Array.from({ length: APPENDS_PER_ROUND }, (_, n) => eventOf(store.events + n));
    const [began, cpu] = [performance.now(), treeCpuMillis(store.server.pid)];
    await fill(store, store.events + events.length, 1, (n) => events[n % events.length] ?? eventOf(n));
    const rate = (1000 * events.length) / (performance.now() - began);
    // Merges that are still running count for this server, and must not slow the other one.
    await sleep(500);
    return { 'appends/s': rate, 'server, µs': (1000 * (treeCpuMillis(store.server.pid) - cpu)) / events.length };
  });
  for (const { server } of stores) await server.stop();
  await compare(({ directory, events }) => {
    const kibibytes = Number.parseInt(execFileSync('du', ['-sk', join(directory.path, 'state')], { encoding: 'utf8' }));
    return Promise.resolve({ 'bytes of state for each event': (1024 * kibibytes) / events });
  });
}

const stores = [await startStore(), await startStore()] as const;
const [base, other] = stores;
try {
  await (values.of === 'appends' ? compareAppends() : compareLookups());
} finally {
  for (const { client, server, directory } of stores) {
    client.close();
    await server.stop().then(directory.remove);
  }
}
