/**
 * `npm run bench -- volume`: the latency of appends and loads at a fixed rate, on an imitation of a
 * network volume. In each round, each system starts with an empty page cache on a new volume, in a
 * cgroup that includes that cache. Prints each run, and then the median of each figure.
 *
 * npm run bench -- volume [--volume gp3] [--seconds 60] [--rounds 3] [--system MAIN|postgres]…
 *
 * `MAIN` is the `src/main.ts` of a checkout. It needs root, FUSE and a C compiler.
 */
import { execFileSync } from 'node:child_process';
import { randomInt } from 'node:crypto';
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { memoryGroup } from '../../stress/abuse/memory-group.ts';
import { evictFiles, mountSlowVolume, VOLUMES } from '../../support/disk/slow-volume.ts';
import type { VolumeLimits } from '../../support/disk/slow-volume.ts';
import { MAIN } from '../../support/processes/server-process.ts';
import { childUsage } from '../child-usage.ts';
import { column, inTurns, median, serversMillis, summarize } from '../measure.ts';
import type { Calls } from '../measure.ts';
import { pace } from '../peers/clients.ts';
import { SERVER_MEMORY_MIB } from '../server-memory.ts';
import { ourOrders, STREAMS, theirOrders } from './order-stores.ts';
import type { OrderSystem } from './order-stores.ts';

type Row = Calls & { readonly row: string; readonly cores: number };

const { values } = parseArgs({
  options: {
    volume: { type: 'string', default: 'gp3' },
    seconds: { type: 'string', default: '60' },
    rounds: { type: 'string', default: '3' },
    system: { type: 'string', multiple: true, default: [MAIN, 'postgres'] },
  },
});
/** The phases of a run, with their calls a second. */
const PHASES = [
  { name: 'after a start', seconds: 10, rates: { append: 2000 } },
  { name: 'warm-up', seconds: 10, rates: { append: 1500, load: 200 } },
  { name: 'steady', seconds: Number(values.seconds), rates: { append: 2000 } },
  { name: 'mixed', seconds: Number(values.seconds), rates: { append: 1500, load: 200 } },
];
// The volume must be unmounted even if the benchmark is interrupted.
const interrupted = new AbortController();
for (const signal of ['SIGINT', 'SIGTERM']) process.once(signal, () => interrupted.abort());

async function timeAtRate(perSecond: number, seconds: number, call: (order: number) => unknown): Promise<Calls> {
  const latencies: number[] = [];
  await pace(perSecond, seconds * 1000, async (due) => {
    interrupted.signal.throwIfAborted();
    await call(randomInt(STREAMS));
    latencies.push(performance.now() - due);
  });
  return summarize(latencies);
}

async function runOnce(system: OrderSystem, limits: VolumeLimits): Promise<Row[]> {
  const filled = await system.filled();
  await using undo = new AsyncDisposableStack();
  const volume = undo.use(await mountSlowVolume());
  execFileSync('cp', ['-a', `${filled}/data`, volume.path]);
  evictFiles(volume.path);
  await volume.limit(limits);
  const { wrapper } = memoryGroup({ defer: (release) => undo.defer(() => void release()) }, SERVER_MEMORY_MIB);
  if (wrapper.length === 0) throw new Error('cannot create a cgroup to limit the page cache');
  const others = column(childUsage(), 'pid');
  const store = undo.use(await system.start(volume.path, wrapper));
  const servers = { address: '', pids: column(childUsage(), 'pid').filter((pid) => !others.includes(pid)) };
  await store.load(0);
  const rows: Row[] = [];
  for (const { name, seconds, rates } of PHASES) {
    const before = serversMillis(servers);
    const timed = Object.entries(rates).map(async ([call, rate]) => {
      const calls = await timeAtRate(rate, seconds, (order) => store[call as keyof typeof rates](order));
      return { row: `${name}, ${call}s`, ...calls, cores: (serversMillis(servers) - before) / 1000 / seconds };
    });
    for (const row of await Promise.all(timed)) {
      console.error(lineOf(system, [row]));
      rows.push(row);
    }
  }
  return rows;
}

function lineOf({ name }: OrderSystem, rounds: readonly Row[]): string {
  const figures = (['p50Millis', 'p99Millis', 'p999Millis', 'cores'] as const).map((key) =>
    median(column(rounds, key)),
  );
  return `| ${[name, rounds[0]?.row, ...figures.map((figure) => figure.toFixed(2))].join(' | ')} |`;
}

const chosen = new Map(Object.entries(VOLUMES)).get(values.volume);
if (chosen === undefined) throw new Error(`--volume must be one of ${Object.keys(VOLUMES).join(', ')}`);
const systems = values.system.map((name) => (name === 'postgres' ? theirOrders : ourOrders(resolve(name))));
const runsOf = await inTurns(systems, { rounds: Number(values.rounds) }, (system) => runOnce(system, chosen));
console.log('| system | phase | p50, ms | p99, ms | p99.9, ms | cores |\n| --- | --- | --: | --: | --: | --: |');
for (const system of systems) {
  for (const rounds of Map.groupBy(runsOf(system).flat(), ({ row }) => row).values())
    console.log(lineOf(system, rounds));
}
