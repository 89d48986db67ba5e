/**
 * Measures failover: `npm run bench -- failover --rounds 50`. The leader of three members is killed
 * with SIGKILL while a client with default settings appends one event after the other.
 *
 * Each round prints the time from the kill to the next acknowledged append and, from the logs of
 * the other members, when the first of them noticed and when one became leader. The last line has
 * the median, the worst case, and the number of acknowledged events that are missing. Exits with 1
 * if any is missing.
 */
import { randomUUID } from 'node:crypto';
import { parseArgs } from 'node:util';
import { GraveyarClient } from '../../src/client/index.ts';
import type { ClusterNode, ClusterProcesses } from '../support/processes/cluster-processes.ts';
import { percentiles } from './measure.ts';
import { startMembers } from './three-members.ts';

const ELECTION_TIMEOUT_MILLIS = 1000;
const STREAM = 'failover';

const { values } = parseArgs({ options: { rounds: { type: 'string', default: '50' } } });
const rounds = Number(values.rounds);
const running = await startMembers(3);
try {
  await measure(running.cluster);
} finally {
  await running.remove();
}

async function measure(cluster: ClusterProcesses): Promise<void> {
  const client = new GraveyarClient(cluster.nodes.map(({ address }) => address));
  const acknowledged: { readonly id: string; readonly at: number }[] = [];
  const end = new AbortController();
  const load = append(client, acknowledged, end.signal);
  const millis: number[] = [];
  const phaseMillis: Record<string, number[]> = {};
  for (let round = 1; round <= rounds; round++) {
    const leader = await cluster.leader();
    await nextAppend(acknowledged, performance.now());
    const killedAt = performance.now();
    const killedTime = Date.now();
    await leader.kill();
    // Responses that the leader sent before it died may still arrive. Wait for an append that
    // another member acknowledged.
    const died = performance.now();
    const took = (await nextAppend(acknowledged, died)) - killedAt;
    millis.push(took);
    const phases = phasesOf(cluster, leader, killedTime);
    for (const [name, value] of Object.entries(phases)) (phaseMillis[name] ??= []).push(value ?? NaN);
    console.log(JSON.stringify({ round, leader: leader.name, millis: Math.round(took), ...phases }));
    await leader.start();
    await caughtUp(leader, client);
  }
  end.abort();
  await load;
  const lost = await missing(client, acknowledged);
  client.close();
  const goal = 2 * ELECTION_TIMEOUT_MILLIS;
  const phases = Object.fromEntries(Object.entries(phaseMillis).map(([name, each]) => [name, summaryOf(each)]));
  console.log(JSON.stringify({ rounds, ...summaryOf(millis), goal, appends: acknowledged.length, lost, phases }));
  if (lost > 0) process.exitCode = 1;
}

function summaryOf(values: readonly number[]): { median: number; worst: number } {
  const known = values.filter((value) => !Number.isNaN(value));
  const at = percentiles(known, 0);
  return { median: Math.round(at(0.5)), worst: Math.round(at(1)) };
}

/**
 * Milliseconds from the kill until the first of the other members had no leader, and until one of
 * them led. Null if the logs do not show it yet.
 */
function phasesOf(cluster: ClusterProcesses, killed: ClusterNode, killedTime: number): Record<string, number | null> {
  let noticed: number | null = null;
  let elected: number | null = null;
  for (const { process: server } of cluster.nodes.filter((node) => node !== killed)) {
    for (const line of server?.log ?? []) {
      const after = Date.parse(String(line['time'])) - killedTime;
      if (!(after >= 0)) continue;
      if (line.message === 'leadership changed' && line['leaderId'] === 0) noticed = Math.min(noticed ?? after, after);
      if (line.message === 'this member leads') elected = Math.min(elected ?? after, after);
    }
  }
  return { noticed, elected };
}

async function append(client: GraveyarClient, done: { id: string; at: number }[], signal: AbortSignal): Promise<void> {
  while (!signal.aborted) {
    const id = randomUUID();
    await client.append(STREAM, [{ id, type: 'failover' }]);
    done.push({ id, at: performance.now() });
  }
}

/** The time of the first append acknowledged after `after`. */
async function nextAppend(acknowledged: readonly { readonly at: number }[], after: number): Promise<number> {
  const deadline = performance.now() + 60_000;
  for (;;) {
    const last = acknowledged.at(-1);
    if (last !== undefined && last.at > after) return acknowledged.find(({ at }) => at > after)?.at ?? last.at;
    if (performance.now() > deadline) throw new Error('no append was acknowledged for a minute');
    await new Promise((resolve) => setTimeout(resolve, 1));
  }
}

/** Waits until the restarted member has everything that existed when this was called. */
async function caughtUp(member: ClusterNode, client: GraveyarClient): Promise<void> {
  const [last] = await client.readStream(STREAM, { direction: 'backwards', limit: 1 }).toArray();
  const own = new GraveyarClient(member.address, { deadlineMillis: 180_000 });
  const consistency = { atLeastPosition: last?.position ?? 0 };
  await own.listStreamsPage({ pageSize: 1, consistency });
  own.close();
}

async function missing(client: GraveyarClient, acknowledged: readonly { readonly id: string }[]): Promise<number> {
  const stored = new Set<string>();
  for await (const batch of client.readStream(STREAM).batches()) for (const { id } of batch) stored.add(id);
  return acknowledged.filter(({ id }) => !stored.has(id)).length;
}
