/**
 * Power losses. A member needs only a restart after one, so these faults excuse no exit and no
 * quarantine, and end when the first start has served.
 */
import { defined } from '../../../../src/lib/assert.ts';
import { untilAllHealthy } from '../health.ts';
import type { Member } from '../member.ts';
import type { Fault, FaultContext } from './fault.ts';

const RECOVERY_MILLIS = 120_000;

export const powerFaults: readonly Fault[] = [
  {
    name: 'powerAll',
    victim: () => 'all',
    // Another fault could touch a disk that has no power, which would block the whole run.
    alone: true,
    possible: ({ power }) => power !== null,
    run: async (context) => {
      const { store, random, log } = context;
      await losePower(context, store.members);
      for (const member of store.members) member.start();
      if (random.chance(0.3)) {
        log('and again during the start');
        await losePower(context, store.members);
        for (const member of store.members) member.start();
      }
      await untilServed(context, store.members);
    },
  },
  {
    name: 'powerPaused',
    alone: true,
    possible: ({ power, members }) => power !== null && members.length >= 3,
    // The paused members miss writes. They then form a majority with the target, whose disk is the
    // only place from which they can get those writes.
    run: async (context) => {
      const { store, random, target, log } = context;
      const others = random.shuffled(store.without(target));
      const [behind, ahead] = [others.slice(0, others.length / 2), others.slice(others.length / 2)];
      await untilAllHealthy(store);
      log(`paused: ${behind.map(({ name }) => name).join(', ')}`);
      for (const member of behind) member.pause();
      // If the leader is among the paused members, the others must elect a new one first.
      await store.waitUntilAllServe(RECOVERY_MILLIS, [target, ...ahead]);
      await losePower(context, [target]);
      for (const member of ahead) member.pause();
      for (const member of behind) member.resume();
      target.start();
      await store.waitUntilAllServe(RECOVERY_MILLIS, [target, ...behind]);
      await context.hold(2_000);
      for (const member of ahead) member.resume();
      await untilServed(context, [target]);
    },
  },
];

async function losePower({ store, hold }: FaultContext, members: readonly Member[]): Promise<void> {
  await defined(store.power, 'the power supply').cut(members, hold(2_500));
  // The power loss may have undone the end of an earlier fault.
  store.emptyDisk();
}

/** Waits until all members serve, and counts those that have lost their power. */
async function untilServed({ store, count }: FaultContext, restarted: readonly Member[]): Promise<void> {
  await store.waitUntilAllServe(RECOVERY_MILLIS);
  for (const _ of restarted) count('served');
}
