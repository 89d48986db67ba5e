/**
 * `npm run bench -- restarts`: what a client feels while three members are restarted one by one, as
 * in a rolling update, and when the leader is killed. Run `npm run build` first.
 *
 * npm run bench -- restarts [--rounds 3] [--rate 1000] [--system MAIN[,RELEASE]]…
 *
 * `MAIN` is the program of the servers, and `RELEASE` is the commit whose SDK makes the calls.
 * Appends arrive at a fixed rate, beside a tenth as many loads, and a latency counts from when its
 * call was due. A row covers ten seconds, or until five seconds after the member is ready again. A
 * call that fails ends the run.
 */
import { randomInt } from 'node:crypto';
import { join, resolve } from 'node:path';
import { parseArgs } from 'node:util';
import type * as Sdk from '../../../src/client/index.ts';
import { defined } from '../../../src/lib/assert.ts';
import { eventually } from '../../support/eventually.ts';
import { startCluster } from '../../support/processes/cluster-processes.ts';
import type { ClusterNode } from '../../support/processes/cluster-processes.ts';
import { checkOutRelease } from '../../support/releases/checkout.ts';
import type { ReleaseName } from '../../support/releases/checkout.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { pause } from '../../support/within.ts';
import { ROOT } from '../../tooling/source-tree.ts';
import { column, inTurns, median, percentiles, repeat, upTo } from '../measure.ts';

const STREAMS = 20_000;
const FIGURES = ['p50', 'p99', 'slowestAppend', 'slowestLoad', 'ready'] as const;
type Row = Record<(typeof FIGURES)[number], number> & { readonly name: string };

interface Call {
  readonly kind: 'append' | 'load';
  readonly due: number;
  readonly took: Promise<number>;
}

const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '3' },
    rate: { type: 'string', default: '1000' },
    system: { type: 'string', multiple: true, default: [join(ROOT, 'dist/src/main.js')] },
  },
});
const event = (): Sdk.NewEvent => ({ type: 'noted', data: { text: 'x'.repeat(480) } });

/** Makes calls until it is disposed, and adds them to `calls`. */
function keepCalling(client: Sdk.GraveyarClient, calls: Call[]): Disposable {
  const began = performance.now();
  let sent = 0;
  const dueAt = (): number => began + (1000 * sent) / Number(values.rate);
  return setInterval(() => {
    for (; dueAt() < performance.now(); sent++) {
      const [due, stream] = [dueAt(), `s-${randomInt(STREAMS)}`];
      const since = (): number => performance.now() - due;
      calls.push({ kind: 'append', due, took: client.append(stream, [event()]).then(since) });
      if (sent % 10 === 0) calls.push({ kind: 'load', due, took: client.readStream(stream).toArray().then(since) });
    }
  }, 1);
}

/** Resolves with the time from the start of the process until it is ready. */
async function restart(node: ClusterNode, how: 'stop' | 'kill'): Promise<number> {
  await node[how]();
  const began = performance.now();
  await node.start();
  await eventually('readiness', async () => (await fetch(`${node.process?.metricsUrl ?? ''}/readyz`)).ok);
  return performance.now() - began;
}

async function runOnce(system: string): Promise<Row[]> {
  const [main = '', release] = system.split(',');
  const sdk = release === undefined ? join(ROOT, 'src/client/index.ts') : checkOutRelease(release as ReleaseName).sdk;
  const { GraveyarClient } = (await import(sdk)) as typeof Sdk;
  await using undo = new AsyncDisposableStack();
  const directory = undo.adopt(await temporaryDirectory(), ({ remove }) => remove());
  const cluster = undo.adopt(await startCluster(directory.path, 3, { main: resolve(main) }), (one) => one.stop());
  const client = undo.use(new GraveyarClient(column(cluster.nodes, 'address'), { onWarning: () => undefined }));
  await repeat(500, upTo(STREAMS), (n) => client.append(`s-${n}`, Array.from({ length: 10 }, event)));
  const calls: Call[] = [];
  const calling = undo.use(keepCalling(client, calls));
  const rows: Row[] = [];

  async function row(name: string, action = (): Promise<number> => Promise.resolve(NaN)): Promise<void> {
    const from = performance.now();
    const [ready] = await Promise.all([action().finally(() => pause(5_000)), pause(10_000)]);
    const mine = calls.splice(0).filter(({ due }) => due >= from);
    const millis = await Promise.all(column(mine, 'took'));
    const slowest = (kind: Call['kind']): number => percentiles(millis.filter((_, at) => mine[at]?.kind === kind))(1);
    const [p50, p99] = [percentiles(millis)(0.5), percentiles(millis)(0.99)];
    rows.push({ name, p50, p99, slowestAppend: slowest('append'), slowestLoad: slowest('load'), ready });
    console.error(lineOf(system, rows.slice(-1)));
  }
  async function handOver({ name }: ClusterNode): Promise<number> {
    const member = (await client.cluster.members()).find((one) => one.name === name);
    await client.cluster.transferLeadership(defined(member, 'the member').id);
    return NaN;
  }

  await pause(15_000);
  await row('steady');
  const first = await cluster.leader();
  const followers = cluster.nodes.filter((node) => node !== first);
  for (const node of followers) await row('a follower restarts', () => restart(node, 'stop'));
  await row('handover to a restarted member', () => handOver(defined(followers[0], 'a follower')));
  await pause(10_000);
  await row('handover to a former leader', () => handOver(first));
  await row('the leader restarts', () => restart(first, 'stop'));
  await row('steady');
  await row('the leader is killed', async () => restart(await cluster.leader(), 'kill'));
  calling[Symbol.dispose]();
  await Promise.all(column(calls, 'took'));
  return rows;
}

function lineOf(system: string, rows: readonly Row[]): string {
  const figures = FIGURES.map((key) => median(column(rows, key)).toFixed(1).replace('NaN', ''));
  return `| ${[system, rows[0]?.name, ...figures].join(' | ')} |`;
}

const runsOf = await inTurns(values.system, { rounds: Number(values.rounds) }, runOnce);
console.log('| system | event | p50, ms | p99, ms | slowest append, ms | slowest load, ms | ready after, ms |');
console.log('| --- | --- | --: | --: | --: | --: | --: |');
for (const system of values.system) {
  for (const rows of Map.groupBy(runsOf(system).flat(), ({ name }) => name).values()) console.log(lineOf(system, rows));
}
