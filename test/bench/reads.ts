/**
 * `npm run bench -- reads`: the processor time of one server and of its client for each event that
 * is read, or delivered to one of 1,000 subscribers. Prints the median of three rounds.
 */
import { GraveyarClient } from '../../src/client/index.ts';
import { defined } from '../../src/lib/assert.ts';
import { eventually } from '../support/eventually.ts';
import { column, inTurns, measure, median, repeat, upTo } from './measure.ts';
import type { Load } from './measure.ts';
import { PAYLOAD } from './peers/prepared-requests.ts';
import { startMembers } from './three-members.ts';

const EVENTS = 500_000;
const BATCH_EVENTS = 100;
const SUBSCRIBERS = 1_000;
const FAN_OUT_EVENTS = 1_000;
const ROUNDS = 3;
const EVENT = { type: 'bench', data: PAYLOAD };

const { cluster, remove } = await startMembers(1);
const leader = await cluster.leader();
const { address } = leader;
const servers = { address, pids: [defined(leader.process, 'the process of the server').pid] };
const client = new GraveyarClient(address, { deadlineMillis: 120_000 });

/** Makes `count` appends, `inFlight` at a time. */
async function append(count: number, inFlight: number, eventsEach: number): Promise<void> {
  const events = Array.from({ length: eventsEach }, () => EVENT);
  await repeat(inFlight, upTo(count), (n) => client.append(`bench-${n % 1_000}`, events));
}

const NO_LATENCIES = { p50Millis: 0, p99Millis: 0, p999Millis: 0 };

const readAll: Load = async (_, __, window) => {
  let calls = 0;
  window.begin();
  for await (const batch of client.readAll({ limit: EVENTS }).batches()) calls += batch.length;
  window.end();
  return { calls, ...NO_LATENCIES };
};

const fanOut: Load = async (_, { inFlight }, window) => {
  const over = new AbortController();
  const seen = { caughtUp: 0, events: 0 };
  const subscriber = async (): Promise<void> => {
    for await (const message of client.subscribe({ after: 'end' }, { signal: over.signal }).messages()) {
      if (message.kind === 'caught-up') seen.caughtUp++;
      else if (message.kind === 'events') seen.events += message.events.length;
    }
  };
  const subscribers = Promise.allSettled(Array.from({ length: SUBSCRIBERS }, subscriber));
  await eventually('all subscribers to be live', () => seen.caughtUp >= SUBSCRIBERS);
  const appends = Math.min(FAN_OUT_EVENTS, 100 * inFlight);
  window.begin();
  await append(appends, inFlight, 1);
  await eventually('all deliveries', () => seen.events === appends * SUBSCRIBERS);
  window.end();
  over.abort();
  await subscribers;
  return { calls: seen.events, ...NO_LATENCIES };
};

try {
  await append(EVENTS / BATCH_EVENTS, 16, BATCH_EVENTS);
  console.log('| load | events/s | server, µs | client, µs |\n| --- | --: | --: | --: |');
  for (const [name, load, inFlight] of [
    ['read all', readAll, 1],
    ['fan-out, 64 appends in flight', fanOut, 64],
    ['fan-out, 10 appends in flight', fanOut, 10],
    ['fan-out, 1 append in flight', fanOut, 1],
  ] as const) {
    const shape = { inFlight, eventsEach: 1, warmUpMillis: 0, millis: 0 };
    const of = await inTurns([load], { rounds: ROUNDS, warmsUp: true }, () => measure(load, servers, shape));
    const cells = (['perSecond', 'serversMicros', 'clientMicros'] as const).map((key) =>
      median(column(of(load), key)).toLocaleString('en', { maximumSignificantDigits: 3 }),
    );
    console.log(`| ${[name, ...cells].join(' | ')} |`);
  }
} finally {
  client.close();
  await remove();
}
