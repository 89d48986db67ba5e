/**
 * Three members in memory with the default timing, on a clock that only the test advances. Each has
 * the pipeline and the readiness of a server, and a disk that can hang or be slow.
 */
import { onTestFinished } from 'vitest';
import { DEFAULT_DRIVER_SETTINGS } from '../../../src/cluster/driver/settings.ts';
import type { Beginning } from '../../../src/cluster/member-options.ts';
import { delay } from '../../../src/lib/clock.ts';
import type { Clock } from '../../../src/lib/clock.ts';
import { createPipeline } from '../../../src/pipeline/create-pipeline.ts';
import { LeaderContact } from '../../../src/server/leader-contact.ts';
import { Readiness } from '../../../src/server/readiness.ts';
import { beforeEachSync } from '../disk/sync-gate.ts';
import { append } from '../events.ts';
import { ManualClock } from '../manual-clock.ts';
import { SeededRandom } from '../seeded-random.ts';
import { MemoryCluster } from './memory-cluster.ts';

export const SIGNAL = new AbortController().signal;
const NAMES = ['a', 'b', 'c'];
const STEP_MILLIS = 50;

export type DiskPart = 'log' | 'writes' | 'reads';
export type TimedMember = Awaited<ReturnType<typeof openMember>>;

async function openMember(
  cluster: MemoryCluster,
  clock: ManualClock,
  name: string,
  beginning = cluster.initial(NAMES),
) {
  /** How long each operation takes. A change also applies to those that are waiting. */
  const millis: Record<DiskPart, number> = { log: 0, writes: 0, reads: 0 };
  const wait = async (part: DiskPart): Promise<void> => {
    const since = clock.monotonicMillis();
    while (clock.monotonicMillis() - since < millis[part]) await delay(clock, STEP_MILLIS);
  };
  const disk = cluster.disk(name);
  disk.beforeLookup = () => wait('reads');
  disk.beforeWrite = () => wait('writes');
  beforeEachSync(disk, () => wait('log'));
  /** How far the member's system clock is ahead. It stays over a restart. */
  const skew = (micros: number): void => void cluster.skews.set(name, micros);
  const own: Clock = {
    nowMicros: () => clock.nowMicros() + (cluster.skews.get(name) ?? 0),
    monotonicMillis: () => clock.monotonicMillis(),
    setTimer: (after, callback) => clock.setTimer(after, callback),
  };
  cluster.ports = { ...cluster.ports, clock: own };
  const { node } = await cluster.open(name, beginning);
  const contact = new LeaderContact(clock, 1000);
  /** Each change of the readiness. */
  const changes: boolean[] = [];
  const readiness = new Readiness(contact, (ready) => changes.push(ready));
  void readiness.follow(node);
  const pipeline = createPipeline(node.store, { clock: node.clock, contact });
  onTestFinished(() => readiness.stop('the test ends'));
  return { name, id: disk.memberId, node, admin: node.admin, disk, millis, readiness, changes, pipeline, skew };
}

/** Resolves when `a` leads and all members are ready. Nothing runs once the clock stands still. */
export async function startTimedCluster(prepare: (cluster: MemoryCluster) => void = () => undefined) {
  const clock = new ManualClock();
  const cluster = new MemoryCluster(DEFAULT_DRIVER_SETTINGS);
  const random = new SeededRandom(1);
  cluster.ports = { clock, random: () => random.fraction() };
  prepare(cluster);
  const open = (name: string, beginning?: Beginning) => openMember(cluster, clock, name, beginning);
  const members = await Promise.all([open('a'), open('b'), open('c')]);
  const [a, b, c] = members;

  const pass = async (millis: number): Promise<void> => {
    for (let passed = 0; passed < millis; passed += STEP_MILLIS) {
      clock.advance(STEP_MILLIS);
      // Each message takes one turn of the event loop.
      for (let turn = 0; turn < 8; turn += 1) await new Promise(setImmediate);
    }
  };
  const within = async (millis: number, condition: () => boolean): Promise<void> => {
    for (let passed = 0; !condition(); passed += STEP_MILLIS) {
      if (passed >= millis) throw new Error(`not within ${millis} ms: ${String(condition)}`);
      await pass(STEP_MILLIS);
    }
  };
  /** Returns the result or the error of work that must end in time. */
  const outcome = async (millis: number, work: Promise<unknown>): Promise<unknown> => {
    const outcomes: unknown[] = [];
    void work.catch((error: unknown) => error).then((value) => outcomes.push(value));
    await within(millis, () => outcomes.length > 0);
    return outcomes[0];
  };
  let events = 0;
  /** Appends to a new stream. Resolves with the error if there is one. */
  const appendAt = ({ pipeline }: TimedMember): Promise<unknown> => {
    events += 1;
    return pipeline.append(append(`s-${events}`, [events], { kind: 'any' }), SIGNAL).catch((error: unknown) => error);
  };
  const leader = () => members.find(({ admin }) => admin.leader().self);

  await within(10_000, () => leader() !== undefined && members.every(({ readiness }) => readiness.notReady === null));
  await outcome(3000, Promise.resolve(leader()?.admin.transferLeadership(a.id, SIGNAL)));
  await within(1000, () => leader() === a);
  return { a, b, c, members, open, clock, network: cluster.network, pass, within, outcome, appendAt, leader };
}
