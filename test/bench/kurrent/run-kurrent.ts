/**
 * Measures what KurrentDB's clients get: reads, links, scripts and appends. With `--against`, a
 * second server takes turns with the first, and each row ends with the ratio of their rates.
 *
 * npm run bench -- kurrent [--server SERVER] [--against SERVER] [--only REGEX] [--rounds 3]
 *                          [--orders 2000] [--millis 2000]
 *
 * `test/acceptance/kurrent/README.md` says how to name a server. A round begins when all servers
 * are idle, so that no workload pays for the compactions of another.
 */
import { resolve } from 'node:path';
import { parseArgs } from 'node:util';
import { eventually } from '../../support/eventually.ts';
import { parseEndpoint, plainEndpoint } from '../../support/kurrent/endpoint.ts';
import type { Endpoint } from '../../support/kurrent/endpoint.ts';
import { startServerProcess } from '../../support/processes/server-process.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { pause } from '../../support/within.ts';
import { column, inTurns, measure, median, medianRatio, serversMillis } from '../measure.ts';
import type { Load, Servers } from '../measure.ts';
import { fill, workloads } from './workloads.ts';

const { values } = parseArgs({
  options: {
    server: { type: 'string', default: '.' },
    against: { type: 'string' },
    only: { type: 'string', default: '' },
    rounds: { type: 'string', default: '3' },
    orders: { type: 'string', default: '2000' },
    millis: { type: 'string', default: '2000' },
  },
});
/** A process that uses at most three ticks of processor time in this time is idle. */
const IDLE_MILLIS = 150;
const TICK_MILLIS = 10;

await using stack = new AsyncDisposableStack();

/** `name` is the folder of a checkout, or a connection string that may end with `#PID,PID`. */
async function open(name: string): Promise<Endpoint & Servers> {
  if (name.includes('://')) {
    const [text = '', pids] = name.split('#');
    return { ...parseEndpoint(text), pids: pids?.split(',').map(Number) ?? [] };
  }
  const directory = await temporaryDirectory();
  stack.defer(directory.remove);
  const server = await startServerProcess({ dataDirectory: directory.path, main: resolve(name, 'src/main.ts') });
  stack.defer(() => server.stop().then(() => undefined));
  return { ...plainEndpoint(server.address), pids: [server.pid] };
}

function idle(server: Servers): Promise<void> {
  return eventually(`${server.address} to be idle`, async () => {
    const before = serversMillis(server);
    await pause(IDLE_MILLIS);
    return serversMillis(server) - before <= 3 * TICK_MILLIS * server.pids.length;
  });
}

const servers = [await open(values.server)];
if (values.against !== undefined) servers.push(await open(values.against));
for (const server of servers) await fill(server, Number(values.orders));
for (const [name, { run, ...shape }] of Object.entries(workloads(Number(values.orders)))) {
  if (!new RegExp(values.only).test(name)) continue;
  const of = await inTurns(servers, { rounds: Number(values.rounds), warmsUp: true }, async (server) => {
    await Promise.all(servers.map(idle));
    const load: Load = (_, timing, window) => run(server, timing, window);
    return measure(load, server, { ...shape, warmUpMillis: 0, millis: Number(values.millis) });
  });
  const cells = servers.map((server) => {
    const time = server.pids.length === 0 ? '' : `, ${median(column(of(server), 'serversMicros')).toFixed(1)} µs`;
    return `${median(column(of(server), 'perSecond')).toFixed(0)}/s${time}`;
  });
  const [ours, theirs] = servers.map((server) => column(of(server), 'perSecond'));
  if (ours !== undefined && theirs !== undefined) cells.push(`ratio ${medianRatio(ours, theirs)}`);
  console.log(`${name}: ${cells.join('; ')}`);
}
