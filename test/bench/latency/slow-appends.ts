/**
 * `npm run bench -- tail`: appends at a fixed rate, and says what happened during the slowest
 * hundredth of them. An append may meet several things, so the shares can add up to more than 1.
 * Something is a cause if it meets a larger share of the slow appends than of all appends.
 *
 * npm run bench -- tail [--members 3] [--rate 5000] [--seconds 60] [--warm-up 10]
 */
import { readdirSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { DEFAULT_SHAPE, runEvents } from '../../../src/storage/state/event-id-index/index-shape.ts';
import type { ClusterNode } from '../../support/processes/cluster-processes.ts';
import { summarize } from '../measure.ts';
import { pace } from '../peers/clients.ts';
import { KEYS, PAYLOAD } from '../peers/prepared-requests.ts';
import { startMembers } from '../three-members.ts';

/** Times are milliseconds since the epoch. */
interface Happening {
  readonly what: string;
  readonly from: number;
  readonly to: number;
}

const { values } = parseArgs({
  options: {
    members: { type: 'string', default: '3' },
    rate: { type: 'string', default: '5000' },
    seconds: { type: 'string', default: '60' },
    'warm-up': { type: 'string', default: '10' },
  },
});
const FILE_WORK = { '.sst': 'a flush or compaction', '.preparing': 'a new log segment' };
/** The client counts as late if it begins an append this long after it was due. */
const LATE_MILLIS = 10;

const happenings = new Map<string, Happening>();
const dues: number[] = [];
const latencies: number[] = [];

/** The times of a file tell when it was being written. */
function noteFiles({ dataDirectory }: ClusterNode): void {
  for (const name of readdirSync(dataDirectory, { recursive: true, encoding: 'utf8' })) {
    const path = join(dataDirectory, name);
    const what = Object.entries(FILE_WORK).find(([ending]) => name.endsWith(ending))?.[1];
    if (what === undefined) continue;
    const times = statSync(path, { throwIfNoEntry: false });
    if (times !== undefined) happenings.set(path, { what, from: times.birthtimeMs, to: times.mtimeMs });
  }
}

function noteStalls(node: ClusterNode, role: string): void {
  for (const { message, time, millis, cause } of node.process?.log ?? []) {
    if (message !== 'the event loop stalled') continue;
    const to = Date.parse(String(time));
    happenings.set(`${node.name} ${to}`, { what: `${role} stalls: ${String(cause)}`, from: to - Number(millis), to });
  }
}

const { cluster, remove } = await startMembers(Number(values.members), ['--log-level', 'debug']);
const watching = setInterval(() => cluster.nodes.forEach(noteFiles), 100);
try {
  const leader = await cluster.leader();
  const client = cluster.client({}, [leader]);
  const warmUpMillis = Number(values['warm-up']) * 1000;
  const begin = performance.now() + warmUpMillis;
  let made = 0;
  await pace(Number(values.rate), warmUpMillis + Number(values.seconds) * 1000, async (due) => {
    const [from, to] = [performance.timeOrigin + due, Date.now()];
    if (to - from > LATE_MILLIS && !happenings.has(`client ${to}`)) {
      happenings.set(`client ${to}`, { what: 'the client is late', from, to });
    }
    const { lastPosition } = await client.append(`bench-${made++ % KEYS}`, [{ type: 'bench', data: PAYLOAD }]);
    if (lastPosition % runEvents(DEFAULT_SHAPE, 0) === 0) {
      happenings.set(`ids ${to}`, { what: 'a new run of the id index', from: to, to: Date.now() + 100 });
    }
    if (due < begin) return;
    dues.push(from);
    latencies.push(performance.now() - due);
  });
  for (const node of cluster.nodes) noteStalls(node, node === leader ? 'the leader' : 'a follower');
} finally {
  clearInterval(watching);
  await remove();
}

const summary = summarize(latencies);
console.log(JSON.stringify({ bench: 'tail', ...values, ...summary }));
const all = dues.map((from, i) => ({ from, to: from + (latencies[i] ?? 0) }));
const slow = all.filter(({ from, to }) => to - from >= summary.p99Millis);
for (const [what, spans] of Map.groupBy(happenings.values(), (one) => one.what)) {
  const share = (appends: typeof all): string => {
    const met = appends.filter(({ from, to }) => spans.some((span) => span.from < to && span.to > from));
    return (met.length / appends.length).toFixed(3);
  };
  console.log(`${what.padEnd(44)}${share(slow)} of the slow appends, ${share(all)} of all`);
}
