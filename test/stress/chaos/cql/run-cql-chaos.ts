/**
 * `npm run chaos -- cql --minutes 20 --seed 1`: chaos on three servers over three Cassandra nodes,
 * with the clients and the checker of `npm run chaos`, and with erasures. Exits with 1 on any
 * violation, such as a pause of more than 10 s while one database node is lost. The history and the
 * logs stay in the directory that is printed.
 */
import { mkdtempSync, readFileSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { systemClock } from '../../../../src/lib/clock.ts';
import { exitDespiteLeaks, expectLeakedHandles } from '../../../../src/lib/leaked-handles.ts';
import { startRing } from '../../../support/cql/cassandra-ring.ts';
import { LIKE_SCYLLA } from '../../../support/cql/like-scylla.ts';
import type { HistoryLine } from '../../../support/history/history.ts';
import { FAULTS } from '../../../support/nemesis/faults.ts';
import type { Fault } from '../faults/fault.ts';
import { processFaults } from '../faults/process-faults.ts';
import { LASTINGS } from '../nemesis.ts';
import { runChaos } from '../run.ts';
import type { RunReport } from '../run.ts';
import { BareWrites } from './bare-writes.ts';
import { databaseFaults } from './database-faults.ts';
import { removals } from './removals.ts';
import { ServersUnderTest } from './servers-under-test.ts';

const USAGE = `usage: npm run chaos -- cql [--minutes <number>] [--seed <number>] [--clients <count>] [--like-scylla]
                            [--only <part of a fault's name>] [--except <name>] [--lasting ${LASTINGS.join('|')}]`;

const { values } = parseArgs({
  options: {
    minutes: { type: 'string', default: '5' },
    seed: { type: 'string', default: String(Math.floor(Math.random() * 1e9)) },
    clients: { type: 'string', default: '6' },
    except: { type: 'string', default: '' },
    lasting: { type: 'string', default: 'some' },
    'like-scylla': { type: 'boolean', default: false },
    only: { type: 'string', default: '' },
  },
});
const [minutes, seed, clients] = [Number(values.minutes), Number(values.seed), Number(values.clients)];
const lasting = LASTINGS.find((one) => one === values.lasting);
if (lasting === undefined || !(minutes > 0 && Number.isSafeInteger(seed) && clients >= 1 && clients <= 100)) {
  console.error(USAGE);
  process.exit(2);
}
if (values['like-scylla']) Object.assign(process.env, LIKE_SCYLLA);
for (const signal of ['SIGINT', 'SIGTERM'] as const) process.once(signal, () => process.exit(130));
const directory = mkdtempSync(join(tmpdir(), `graveyar-chaos-cql-${seed}-`));
console.log(JSON.stringify({ seed, minutes, directory }));

/** When each fault lasted, on the clock of the history. */
const periods: { readonly name: string; readonly from: number; readonly to: number }[] = [];
const bare = new BareWrites();
/** The limit on pauses is about the database's nodes, so the faults of servers are not judged. */
const serverFaults = processFaults.map((fault) => ({ ...fault, sparesMajority: false }));

const ring = await startRing(directory, 'proxied');
try {
  const store = new ServersUnderTest(directory, ring, await ring.init('chaos'));
  const session = await ring.connect('chaos');
  expectLeakedHandles();
  const report = await runChaos({
    ...{ directory, seed, clients, store, network: store.network, nodes: store.members.length },
    millis: minutes * 60_000,
    restMillisMax: 300,
    faults: [...serverFaults, ...databaseFaults(ring)].filter(({ name }) => name !== values.except).map(timed),
    only: values.only,
    lasting,
    onEvent,
    sideWork: async (addresses, signal) => {
      await Promise.all([removals(session, seed, onEvent)(addresses, signal), bare.run(ring, 'chaos', signal)]);
    },
  }).finally(() => session.close());
  printTable(report);
  writeFileSync(
    join(directory, 'report.json'),
    JSON.stringify({ seed, ...report, periods, bareFailures: bare.failures }, null, 2),
  );
  console.log(JSON.stringify({ seed, ...report, faults: periods.length, directory }));
  process.exitCode = report.violations.length === 0 ? 0 : 1;
} finally {
  await ring.stop();
}
exitDespiteLeaks(systemClock);

function onEvent(text: string): void {
  console.log(`${(performance.now() / 1000).toFixed(1).padStart(7)} s  ${text}`);
}

function timed(fault: Fault): Fault {
  return {
    ...fault,
    run: async (context) => {
      const from = performance.now() * 1000;
      await fault.run(context);
      periods.push({ name: fault.name, from, to: performance.now() * 1000 });
    },
  };
}

function printTable({ faults, violations }: RunReport): void {
  const lines = readFileSync(join(directory, 'history.jsonl'), 'utf8').trim().split('\n');
  const appends = lines
    .map((line) => JSON.parse(line) as HistoryLine)
    .filter(({ op, result }) => (op === 'append' || op === 'transaction') && result === 'ok');
  const appended = appends.map(({ ret = 0 }) => ret / 1000).sort((a, b) => a - b);
  console.log('\n| fault | times | appends | pause of appends, ms | of bare writes, ms | restart and recovery, ms |');
  console.log('|---|---:|---:|---:|---:|---:|');
  for (const { name, times, longestRecoveryMillis } of faults) {
    const own = periods.filter((period) => period.name === name);
    const meanwhile = appends.filter(({ call, ret = 0 }) => own.some(({ from, to }) => call > from && ret < to));
    const pauses = [appended, bare.times].map((successes) => longestPause(successes, own)).join(' | ');
    if (times > 0)
      console.log(`| ${FAULTS[name]} | ${times} | ${meanwhile.length} | ${pauses} | ${longestRecoveryMillis} |`);
  }
  for (const violation of violations.slice(0, 20)) console.log(`VIOLATION ${violation}`);
}

/** The longest time within the periods that has none of the successes, in milliseconds. */
function longestPause(successes: readonly number[], during: typeof periods): number {
  const gaps = during.flatMap(({ from, to }) => {
    const times = [from / 1000, ...successes.filter((at) => at > from / 1000 && at < to / 1000), to / 1000];
    return times.map((at, i) => at - (times[i - 1] ?? at));
  });
  return Math.round(gaps.reduce((longest, gap) => Math.max(longest, gap), 0));
}
