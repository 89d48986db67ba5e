/**
 * The ways in which a round loses the power. Each begins and ends with all members ready, and with
 * the load stopped. The trial then checks the store.
 */
import { execFileSync } from 'node:child_process';
import { nth } from '../../support/nth.ts';
import { drawMoment } from '../../support/power/mains.ts';
import type { Survival } from '../../support/power/volatile-disk.ts';
import { checkEvents } from './check-events.ts';
import type { Checking } from './check-events.ts';
import { checkRawFiles, mustSucceed } from './check-files.ts';
import type { Counts } from './counts.ts';
import { hasLeftHole, holdFlush, momentOfFlush } from './flushes.ts';
import type { Load } from './load.ts';
import { connect } from './member.ts';
import type { Member } from './member.ts';
import type { Store } from './store.ts';
import { owed } from './violation.ts';

export interface Scene extends Checking {
  readonly store: Store;
  readonly load: Load;
  readonly counts: Counts;
}

/** `round` counts from 0. */
export type Round = (scene: Scene, round: number) => Promise<void>;

/** Another program's `sync` can write the older log too, but not time after time. */
const HOLE_TRIES_MAX = 5;
/** About as many flushes as a start makes. */
const START_FLUSHES = 30;

/** All disks lose their power at one instant. */
export async function loseAll(scene: Scene, round: number): Promise<void> {
  const { store, load, random, isBusy } = scene;
  load.start(store.members);
  store.writeBackEarly(store.disks);
  await load.progress('acknowledged', random.between(100, 1200));
  // Every other busy round loses the power right after an erasure was reported as done.
  const isAfterErasure = isBusy && round % 2 === 1;
  if (isAfterErasure) await load.nextErasure();
  await store.mains.cutPower(store.disks, isAfterErasure ? undefined : drawMoment(store.disks, random));
  await recover(scene);
  await restart(scene, round);
}

/** The power fails during a flush. Even rounds surely leave a hole, and odd ones may. */
export async function loseDuringFlush(scene: Scene, round: number): Promise<void> {
  const { store, load, random, counts } = scene;
  const member = nth(store.members, 0);
  if (round % 2 === 1) {
    load.start(store.members);
    await store.mains.cutPower(store.disks, await momentOfFlush(member, random));
    await recover(scene);
    return restart(scene, round);
  }
  for (let tries = 0; tries < HOLE_TRIES_MAX; tries++) {
    load.start(store.members);
    const flush = await holdFlush(member);
    await store.mains.cutPower(store.disks);
    await recover(scene);
    const hasHole = hasLeftHole(flush);
    if (hasHole) counts.holes++;
    await restart(scene, round);
    if (hasHole) return;
  }
  throw new Error(`none of ${HOLE_TRIES_MAX} power losses during a flush has left a hole`);
}

/** Nothing survives but what was synced, so a log that does not sync surely loses its end. */
export async function loseAllUnsynced(scene: Scene): Promise<void> {
  const { store, load } = scene;
  // Without the log's first entries, the start would refuse, and no check of events would run.
  for (const { path } of store.disks) execFileSync('sync', ['--file-system', path]);
  load.start(store.members);
  await load.progress('acknowledged', 200);
  await store.mains.cutPower(store.disks);
  await recover(scene, { share: 0 });
  store.start();
  await store.ready();
}

/**
 * Only the victim and the witness get the last events. The victim loses its power and the witness
 * is paused, so the victim alone must pass them on. In even rounds, the victim is the leader.
 */
export async function loseOneWithPause(scene: Scene, round: number): Promise<void> {
  const { store, load, random } = scene;
  const leader = await leaderOf(store.members);
  const followers = store.members.filter((member) => member !== leader);
  const [behind, other] = [nth(followers, 0), nth(followers, 1)];
  const [victim, witness] = round % 2 === 0 ? [leader, other] : [other, leader];
  behind.signal('SIGSTOP');
  load.start([leader]);
  store.writeBackEarly([victim.disk]);
  await load.progress('acknowledged', random.between(200, 800));
  await store.mains.cutPower([victim.disk], drawMoment([victim.disk], random));
  witness.signal('SIGSTOP');
  await recover(scene);
  store.start([victim]);
  behind.signal('SIGCONT');
  await store.ready([victim, behind]);
  load.start([victim, behind]);
  await load.progress('acknowledged', 100);
  await load.stop();
  await checkEvents(behind, scene);
  witness.signal('SIGCONT');
  await store.ready();
}

/** Restores the power after a cut, and checks what needs no server. */
export async function recover({ store, load, knowledge }: Scene, survival?: Survival): Promise<void> {
  // The load goes on until the servers are dead, to hear whatever they acknowledge without power.
  await store.restorePower(survival);
  await load.stop();
  await checkRawFiles(store, knowledge);
  if (knowledge.archivedEvents > 0) await mustSucceed('backup', 'verify', '--from', store.archive);
}

/** Starts all members. Every third round first loses the power during one start or more. */
async function restart(scene: Scene, round: number): Promise<void> {
  const { store, random, counts } = scene;
  for (let isDue = round % 3 === 2; isDue; isDue = random.chance(0.3)) {
    store.start();
    const counter = nth(store.members, random.below(store.members.length)).disk;
    const started = new AbortController();
    const moment = { counter, flushes: random.between(1, START_FLUSHES), millis: 60_000, signal: started.signal };
    let isReady = false;
    const watching = owed('the end of the start', async () => {
      if (!counter.hasPower()) return true;
      isReady = (await Promise.all(store.members.map((member) => member.isReady()))).every(Boolean);
      return isReady;
    }).finally(() => started.abort());
    await Promise.all([store.mains.cutPower(store.disks, moment), watching]);
    counts.duringStart += Number(!isReady);
    await recover(scene);
  }
  store.start();
  await store.ready();
}

async function leaderOf(members: readonly Member[]): Promise<Member> {
  using client = connect(members);
  let at = -1;
  await owed('a leader', async () => {
    const leader = (await client.cluster.members()).find(({ role }) => role === 'leader');
    at = members.findIndex(({ name }) => name === leader?.name);
    return at >= 0;
  });
  return nth(members, at);
}
