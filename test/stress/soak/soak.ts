/**
 * A soak: three members run all features at once on constant live data, and must not grow. The
 * leader is restarted and a follower is killed in the warm-up, because a later start of a process
 * would hide what it had leaked.
 */
import { setTimeout } from 'node:timers/promises';
import { nth } from '../../support/nth.ts';
import type { ClusterNode } from '../../support/processes/cluster-processes.ts';
import type { LogLine } from '../../support/processes/server-process.ts';
import { SeededRandom } from '../../support/seeded-random.ts';
import { judge } from './judge.ts';
import type { Sample } from './judge.ts';
import { measure } from './measure.ts';
import { processOf, startSoakCluster } from './soak-cluster.ts';
import type { SoakCluster } from './soak-cluster.ts';
import { Workload } from './workload.ts';

export interface SoakOptions {
  readonly seed: number;
  /** The run goes on until it has two samples after the warm-up, so 0 gives the shortest run. */
  readonly minutes: number;
  /** A round takes at least this long, which leaves the processor to others. */
  readonly roundMillis: number;
}

const FIRST_ROUNDS = 3;
const ROUNDS_PER_SAMPLE = 25;
const WARM_UP_SHARE = 0.2;

/** Runs a soak, and prints its progress. Resolves with what has grown, and the logged errors. */
export async function soak(directory: string, options: SoakOptions): Promise<string[]> {
  console.log(`soak: ${JSON.stringify(options)}`);
  await using cleanUp = new AsyncDisposableStack();
  const cluster = cleanUp.adopt(await startSoakCluster(directory), ({ members }) => members.stop());
  const first = cluster.members.nodes.map(processOf);
  const logged = (): LogLine[] =>
    [...new Set([...first, ...cluster.members.nodes.map((node) => node.process)])].flatMap(
      (member) => member?.log ?? [],
    );
  cleanUp.defer(() => printLines(logged()));
  const random = new SeededRandom(options.seed);
  const workload = cleanUp.adopt(new Workload(cluster, random.fork('load')), (load) => load.stop());
  await workload.start();
  await disturb(cluster, workload, random);
  const slopes = judge(await takeSamples(cluster, workload, options));
  console.table(JSON.parse(JSON.stringify(slopes, rounded)));
  return [
    ...slopes.filter(({ ok }) => !ok),
    ...logged().filter(({ level }) => level === 'error' || level === 'fatal'),
  ].map((problem) => JSON.stringify(problem, rounded));
}

/** Restarts the leader, and then kills a follower, each during a round. */
async function disturb({ members }: SoakCluster, workload: Workload, random: SeededRandom): Promise<void> {
  const healthy = (): Promise<ClusterNode> => members.leader((all) => all.every((member) => member.healthy === true));
  await workload.round();
  for (const end of ['stop', 'kill'] as const) {
    const leader = await healthy();
    const followers = members.nodes.filter((node) => node !== leader);
    const node = end === 'stop' ? leader : nth(random.shuffled(followers), 0);
    console.log(`soak: ${end} ${node.name}, and start it again`);
    await Promise.all([workload.round(), node[end]()]);
    await node.start();
  }
  await healthy();
}

/** Resolves with the samples after the warm-up. */
async function takeSamples(cluster: SoakCluster, workload: Workload, options: SoakOptions): Promise<Sample[]> {
  const start = performance.now();
  const minutes = (): number => (performance.now() - start) / 60_000;
  const samples: Sample[] = [];
  for (let rounds = FIRST_ROUNDS; samples.length < 2 || minutes() < options.minutes; rounds = ROUNDS_PER_SAMPLE) {
    for (let n = 0; n < rounds; n += 1)
      await Promise.all([workload.round(), workload.visit(), setTimeout(options.roundMillis)]);
    const sizes = await measure(cluster, workload.erasure);
    const sample = { minutes: minutes(), counts: { ...workload.counts }, sizes };
    const isWarm = sample.minutes >= WARM_UP_SHARE * options.minutes;
    if (isWarm) samples.push(sample);
    console.log(`soak: ${isWarm ? 'sample' : 'warm-up'} ${JSON.stringify(sample, rounded)}`);
  }
  return samples;
}

/**
 * Warnings fail no run, because a busy machine causes some. A new leader can fail a run, because
 * KurrentDB's client does not repeat a call, so the lines about leadership are printed too.
 */
function printLines(all: readonly LogLine[]): void {
  for (const line of all) if (/\blead/.test(line.message)) console.log(`soak: ${JSON.stringify(line)}`);
  const lines = all.filter(({ level }) => level !== 'info');
  console.log(`soak: the members logged ${lines.length} warnings and errors`);
  for (const same of Map.groupBy(lines, ({ message, reason }) => `${message} ${String(reason)}`).values())
    console.log(`  ${same.length} like ${JSON.stringify(same[0])}`);
}

function rounded(_: string, value: unknown): unknown {
  return typeof value === 'number' ? Number(value.toFixed(Math.abs(value) < 100 ? 2 : 0)) : value;
}
