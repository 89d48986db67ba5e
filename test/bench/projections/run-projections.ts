/**
 * `npm run bench -- projections`: a real server folds events of 256 bytes into partitions. It
 * measures the catch-up beside the bare sandbox, the delay under steady appends, and a reset.
 * `--events 1000000 --partitions 1000000 --memory-limit 768MiB` shows the memory of many
 * partitions. Before that, `many-projections.ts` checks its goal; `--only-many` ends there.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { parseArgs } from 'node:util';
import { GraveyarClient } from '../../../src/client/index.ts';
import type { RecordedEvent } from '../../../src/domain/event.ts';
import { Sandbox } from '../../../src/jobs/projections/sandbox/sandbox.ts';
import type { FoldHost } from '../../../src/jobs/projections/sandbox/script.ts';
import { startServerProcess } from '../../support/processes/server-process.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { pause } from '../../support/within.ts';
import { treeCpuMillis } from '../child-usage.ts';
import { column, median, percentiles } from '../measure.ts';
import { pace } from '../peers/clients.ts';
import { measureMany } from './many-projections.ts';

const { values } = parseArgs({
  options: {
    events: { type: 'string', default: '300000' },
    partitions: { type: 'string', default: '1000' },
    rate: { type: 'string', default: '5000' },
    seconds: { type: 'string', default: '30' },
    'memory-limit': { type: 'string' },
    'only-many': { type: 'boolean', default: false },
  },
});
await measureMany();
if (values['only-many']) process.exit();

const [events, partitions] = [Number(values.events), Number(values.partitions)];
const rate = Number(values.rate);
const WARM_UP_SECONDS = Number(values.seconds) / 3;
/** The rounds share `--seconds`. */
const ROUNDS = 5;

const SCRIPT = `fromCategory('account').foreachStream().when({
  $init: () => ({ balance: 0 }),
  paid(state, event) { state.balance += event.data.amount },
})`;
const data = Buffer.from(JSON.stringify({ amount: 1, note: 'x'.repeat(234) }));
const EVENT = { type: 'paid', data, contentType: 'application/json' };
const BATCH = 1000;
/** The delay is measured for one of this many appends. */
const SAMPLE = 100;
const streamOf = (n: number): string => `account-${n % partitions}`;

const directory = await temporaryDirectory();
const flags = values['memory-limit'] === undefined ? [] : ['--memory-limit', values['memory-limit']];
const server = await startServerProcess({ dataDirectory: `${directory.path}/data`, flags });
const client = new GraveyarClient(server.address, { deadlineMillis: 60_000 });
const projections = client.serverProjections;
try {
  for (let from = 0; from < events; from += BATCH) {
    await Promise.all(batchFrom(from).map((n) => client.append(streamOf(n), [EVENT])));
  }
  const bare = await bareSandbox();
  await projections.create('p', SCRIPT, { stopped: true });
  const served = await measure('catch-up', () => treeCpuMillis(server.pid), catchUp);
  console.log(`catch-up / bare sandbox: ${(served / bare).toFixed(2)}`);
  await follow('while V8 warms up', WARM_UP_SECONDS);
  const rounds = [];
  for (let round = 1; round <= ROUNDS; round++)
    rounds.push(await follow(`round ${round}`, Number(values.seconds) / ROUNDS));
  console.log(`medians: p50 ${median(column(rounds, 'p50'))} ms, p99 ${median(column(rounds, 'p99'))} ms`);
  const began = performance.now();
  await projections.stop('p');
  await projections.reset('p');
  while ((await projections.get('p')).status === 'resetting') await pause(250);
  console.log(`reset: ${Math.round(performance.now() - began)} ms`);
  const peak = /VmHWM:\s+(\d+)/.exec(readFileSync(`/proc/${server.pid}/status`, 'utf8'))?.[1];
  console.log(`peak memory of the server: ${Math.round(Number(peak) / 1024)} MiB`);
} finally {
  client.close();
  await server.stop();
  await directory.remove();
}

function batchFrom(from: number): number[] {
  return Array.from({ length: Math.min(BATCH, events - from) }, (_, n) => from + n);
}

/** Prints and returns the events per second. */
async function measure(what: string, cpuMillis: () => number, work: () => Promise<void>): Promise<number> {
  const [began, cpuBefore] = [performance.now(), cpuMillis()];
  await work();
  const perSecond = (events * 1000) / (performance.now() - began);
  const micros = ((cpuMillis() - cpuBefore) * 1000) / events;
  console.log(`${what}: ${Math.round(perSecond)} events/s, ${micros.toFixed(1)} µs of processor time each`);
  return perSecond;
}

/** Runs the same script in the same sandbox, with its events and states in memory. */
async function bareSandbox(): Promise<number> {
  const sandbox = new Sandbox();
  const script = await sandbox.load(SCRIPT);
  const states = new Map<string, string>();
  const host: FoldHost = {
    states: (keys) => Promise.resolve(keys.map((key) => states.get(key) ?? null)),
    linked: () => Promise.resolve(null),
  };
  const { type, contentType } = EVENT;
  const [id, metadata] = [crypto.randomUUID(), Buffer.of()];
  const eventAt = (n: number): RecordedEvent => {
    return {
      id,
      type,
      data,
      contentType,
      metadata,
      tags: [],
      streamId: streamOf(n),
      revision: 0,
      position: n,
      createdAt: n,
    };
  };
  const cpuMillis = (): number => (process.cpuUsage().user + process.cpuUsage().system) / 1000;
  return measure('bare sandbox', cpuMillis, async () => {
    for (let from = 0; from < events;) {
      const { consumed, steps, fault } = await script.fold(batchFrom(from).map(eventAt), host);
      assert.equal(fault, null);
      for (const { partition, state } of steps) states.set(partition, state);
      from += consumed;
    }
  }).finally(() => sandbox.close());
}

async function catchUp(): Promise<void> {
  await projections.start('p');
  for (let done = 0; done < events;) {
    done = Math.min(events, done + 20_000);
    await projections.state('p', { atLeast: done - 1 });
    if (done % 100_000 === 0) console.error(`${done} of ${events} events are folded`);
  }
  const began = performance.now();
  const { state } = await projections.state('p', { partition: streamOf(0), atLeast: 'end' });
  console.log(`passing its own states: ${Math.round(performance.now() - began)} ms`);
  assert.deepEqual(state, { balance: Math.ceil(events / partitions) });
}

/**
 * A delay lasts from the acknowledgement of an append until a client has read the state with it.
 */
async function follow(when: string, seconds: number): Promise<{ p50: number; p99: number }> {
  const delays: number[] = [];
  const send = async (n: number): Promise<void> => {
    const { lastPosition } = await client.append(streamOf(n), [EVENT]);
    if (n % SAMPLE !== 0) return;
    const acknowledged = performance.now();
    await projections.state('p', { partition: streamOf(n), atLeast: lastPosition });
    delays.push(performance.now() - acknowledged);
  };
  let sent = 0;
  const [began, cpuBefore] = [performance.now(), treeCpuMillis(server.pid)];
  await pace(rate, seconds * 1000, () => send(sent++));
  const reached = Math.round((sent * 1000) / (performance.now() - began));
  const micros = Math.round(((treeCpuMillis(server.pid) - cpuBefore) * 1000) / sent);
  const at = percentiles(delays.map(Math.round));
  console.log(
    `delay at ${reached} appends/s, ${when}: p50 ${at(0.5)} ms, p99 ${at(0.99)} ms; ${micros} µs of processor time each`,
  );
  return { p50: at(0.5), p99: at(0.99) };
}
