/**
 * Membership changes under load: leadership transfer, and the replacement of a member that lost its
 * disk, or whose disk was set back.
 */
import type { ClusterMember, ClusterState } from '../../../../src/client/index.ts';
import type { Member } from '../member.ts';
import type { StoreUnderTest } from '../store-under-test.ts';
import { pause } from '../../../support/within.ts';
import type { Fault } from './fault.ts';
import { CHANGE_MILLIS, cluster, removeAndAdd, replaceAtOnce } from './repairs.ts';

const hasPeers = ({ members }: StoreUnderTest): boolean => members.length >= 3;

export const membershipFaults: readonly Fault[] = [
  {
    name: 'transfer',
    sparesMajority: true,
    possible: hasPeers,
    victim: () => 'the leader',
    // Another fault at the same time may make it impossible.
    run: async ({ store }) => {
      await cluster(store.addresses, ['transfer']);
    },
  },
  {
    name: 'replaceWiped',
    sparesMajority: true,
    possible: hasPeers,
    losesDisk: true,
    run: ({ store, target }) => removeAndAdd(target, store.without(target)),
  },
  {
    name: 'replaceWipedAtOnce',
    sparesMajority: true,
    possible: hasPeers,
    losesDisk: true,
    run: ({ store, target }) => replaceAtOnce(target, store.without(target)),
  },
  {
    name: 'setBack',
    sparesMajority: true,
    possible: hasPeers,
    losesDisk: true,
    // A loss that only an absent member knows of cannot be detected.
    alone: true,
    run: async ({ store, target, hold }) => {
      await target.kill();
      const setBack = target.copyDisk();
      target.start();
      await hold(4_000);
      await target.kill();
      setBack();
      await store.power?.sync(target);
      target.excuse('quarantine');
      target.start();
      await untilJudged(target);
      await untilHealed(store.without(target), target.memberName);
      target.excuse('nothing');
    },
  },
];

/**
 * Waits until the member follows a leader or is quarantined. Before that, the others may still
 * consider it healthy.
 */
async function untilJudged({ name, clientAddress }: Member): Promise<void> {
  const deadline = performance.now() + CHANGE_MILLIS;
  for (;;) {
    const { done, text } = await cluster([clientAddress], ['status', '--json']);
    const state = done ? (JSON.parse(text) as ClusterState) : null;
    if (state !== null && (state.quarantine !== null || state.leaderId !== null)) return;
    if (performance.now() > deadline)
      throw new Error(`${name} was set back, but neither follows a leader nor is quarantined: ${text}`);
    await pause(300);
  }
}

/** Waits until the member is healthy. Makes it rejoin if it is quarantined. */
async function untilHealed(others: readonly Member[], name: string): Promise<void> {
  const deadline = performance.now() + CHANGE_MILLIS;
  const addresses = others.map(({ clientAddress }) => clientAddress);
  for (;;) {
    const { done, text } = await cluster(addresses, ['members', '--json']);
    const members = done ? (JSON.parse(text) as readonly ClusterMember[]) : [];
    const member = members.find((one) => one.name === name);
    if (member?.healthy === true) return;
    if (member?.quarantine != null) await cluster(addresses, ['rejoin', name]);
    if (performance.now() > deadline) throw new Error(`${name} was set back, and is still not healthy: ${text}`);
    await pause(300);
  }
}
