/**
 * Measures the processor time of an append in each stage of the leader, without and with workers.
 * The main thread is one thread, so its time sets a ceiling that no number of cores can raise. Both
 * stores run side by side and take turns. The ratio of their rates is what workers gain or cost
 * here.
 *
 * Usage: npm run bench -- stages [--workers 2] [--members 3] [--seconds 2] [--rounds 3]
 *   [--only unary]
 */
import { parseArgs } from 'node:util';
import { defined } from '../../src/lib/assert.ts';
import { column, inTurns, median, medianRatio } from './measure.ts';
import { measureSession } from './peers/our-batches.ts';
import { ourAppend } from './peers/prepared-requests.ts';
import { measureCalls } from './peers/raw-http2.ts';
import { threadTimes } from './thread-times.ts';
import type { ThreadTimes } from './thread-times.ts';
import { startMembers } from './three-members.ts';
import type { RunningStore } from './three-members.ts';

const { values: flags } = parseArgs({
  options: {
    workers: { type: 'string', default: '2' },
    members: { type: 'string', default: '3' },
    seconds: { type: 'string', default: '2' },
    rounds: { type: 'string', default: '3' },
    only: { type: 'string', default: '' },
  },
});
const millis = Number(flags.seconds) * 1000;

/** Appends for `millis`, and returns the events per second. */
type Workload = (address: string) => Promise<number>;

let runs = 0;
function unary(inFlight: number, connections: number): Workload {
  return async (address) => {
    const load = await measureCalls(address, ourAppend(++runs), { inFlight, connections, millis, warmUpMillis: 0 });
    if (load.failed > 0) throw new Error(`${load.failed} of ${load.calls} appends failed`);
    return load.perSecond;
  };
}

const WORKLOADS: Readonly<Record<string, Workload>> = {
  'unary, 1,024 in flight': unary(1024, 8),
  'unary, 64 in flight': unary(64, 4),
  'unary, 1 in flight': unary(1, 1),
  'session, 1,024 in flight': (address) => measureSession([address], { eventsEach: 1, inFlight: 1024, millis }),
  'batches of 100': (address) => measureSession([address], { eventsEach: 100, inFlight: 16, millis }),
};

/** Times are per event. */
type Round = ThreadTimes & { readonly rate: number };

async function measure({ cluster }: RunningStore, workload: Workload): Promise<Round> {
  const leader = await cluster.leader();
  const { pid } = defined(leader.process, 'the process of the leader');
  const before = threadTimes(pid);
  const rate = await workload(leader.address);
  const after = threadTimes(pid);
  const of = (stage: keyof ThreadTimes): number => (after[stage] - before[stage]) / ((rate * millis) / 1000);
  return { rate, core: of('core'), workers: of('workers'), v8: of('v8'), storage: of('storage') };
}

function printRow(name: string, count: number, rounds: readonly Round[], without: readonly Round[]): void {
  const of = (key: keyof Round): number => median(column(rounds, key));
  const whole = (value: number): string => Math.round(value).toLocaleString('en');
  const times = [of('core'), of('workers'), of('v8'), of('storage')].map((micros) => micros.toFixed(1));
  const ceiling = [whole(1e6 / of('core')), Math.ceil(of('workers') / of('core'))];
  const ratio = medianRatio(column(rounds, 'rate'), column(without, 'rate')).toFixed(2);
  console.log(`| ${[name, count, ...times, ...ceiling, whole(of('rate')), ratio].join(' | ')} |`);
}

const counts = [0, Number(flags.workers)];
const stores: RunningStore[] = [];
try {
  for (const count of counts) stores.push(await startMembers(Number(flags.members), ['--workers', String(count)]));
  console.log(
    'Processor time of the leader in µs per event. The ceiling is the rate at which the main thread is busy.\n',
  );
  console.log('| load | --workers | core | workers | V8 | storage | ceiling/s | workers for it | here/s | ratio |');
  console.log(`|${' --- |'.repeat(10)}`);
  for (const [name, workload] of Object.entries(WORKLOADS).filter(([each]) => each.includes(flags.only))) {
    const of = await inTurns(stores, { rounds: Number(flags.rounds), warmsUp: true }, (store) =>
      measure(store, workload),
    );
    const rounds = stores.map(of);
    for (const [at, count] of counts.entries()) printRow(name, count, rounds[at] ?? [], rounds[0] ?? []);
  }
} finally {
  for (const store of stores) await store.remove();
}
