/**
 * Membership changes under load: leadership transfer, and the replacement of a member that lost its
 * disk, or whose disk was set back.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { joinFlags } from '../cluster-commands.ts';
import type { ClusterMember, ClusterState } from '../../../src/client/index.ts';
import { runGraveyar } from '../../support/processes/server-process.ts';
import type { Member } from '../member.ts';
import type { StoreUnderTest } from '../store-under-test.ts';
import { pause } from '../../support/within.ts';
import type { Fault } from './fault.ts';

/** Each attempt starts the command as a process, which can take 20 s on a busy machine. */
const CHANGE_MILLIS = 120_000;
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
    run: async ({ store, target }) => {
      const others = store.members.filter((member) => member !== target);
      const lost = target.memberName;
      await takeAway(target);
      await change(others, ['remove', lost], lost);
      await begin(target, others);
      await change(others, ['promote', target.memberName]);
    },
  },
  {
    name: 'replaceWipedAtOnce',
    sparesMajority: true,
    possible: hasPeers,
    losesDisk: true,
    run: async ({ store, target }) => {
      const others = store.members.filter((member) => member !== target);
      const lost = target.memberName;
      await takeAway(target);
      await begin(target, others);
      await change(others, ['replace', lost, target.memberName], lost);
      // Has no effect: the member is a voter already.
      await change(others, ['promote', target.memberName]);
    },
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
      target.start();
      await untilJudged(target);
      await untilHealed(
        store.members.filter((member) => member !== target),
        target.memberName,
      );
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

/**
 * Kills a member and keeps it down: another fault must not start it again on the disk that it is
 * about to lose.
 */
async function takeAway(member: Member): Promise<void> {
  member.heldBack = true;
  await member.kill();
}

/** Starts a member on an empty disk, under a new name. */
async function begin(member: Member, others: readonly Member[]): Promise<void> {
  const tokenFile = join(member.options.directory, `${member.options.name}.token`);
  writeFileSync(tokenFile, await invitation(others));
  member.loseDisk((name, { host, peerPort }) => joinFlags(name, host, peerPort, others, tokenFile));
  member.heldBack = false;
  member.start();
}

/**
 * Repeats a command until it succeeds: the store may have no leader for longer than a command
 * waits, or the learner may be partitioned. If the answer to a successful attempt was lost, `gone`
 * is no longer a member.
 */
async function change(members: readonly Member[], args: readonly string[], gone: string | null = null): Promise<void> {
  const deadline = performance.now() + CHANGE_MILLIS;
  const addresses = members.map(({ clientAddress }) => clientAddress);
  for (;;) {
    const { done, text } = await cluster(addresses, args);
    if (done || (gone !== null && text.includes(`there is no member ${gone};`))) return;
    if (performance.now() > deadline) throw new Error(`graveyar cluster ${args.join(' ')}: ${text}`);
    await pause(300);
  }
}

/** Returns the token of an invitation for one new member. */
async function invitation(members: readonly Member[]): Promise<string> {
  const deadline = performance.now() + CHANGE_MILLIS;
  const addresses = members.map(({ clientAddress }) => clientAddress);
  for (;;) {
    const { done, text } = await cluster(addresses, ['invite']);
    if (done) return text;
    if (performance.now() > deadline) throw new Error(`graveyar cluster invite: ${text}`);
    await pause(300);
  }
}

/** Runs a command. Returns its output, or the error. */
async function cluster(
  addresses: readonly string[],
  args: readonly string[],
): Promise<{ readonly done: boolean; readonly text: string }> {
  // Wait only briefly: another fault may have hit the leader or the learner.
  const wait = args[0] === 'promote' || args[0] === 'replace' ? ['--wait', '15s'] : [];
  const command = ['cluster', ...args, ...wait, '--address', addresses.join(','), '--timeout', '10s'];
  const { code, stdout, stderr } = await runGraveyar(command, { timeoutMillis: 45_000 });
  return code === 0 ? { done: true, text: stdout.trim() } : { done: false, text: `${stdout} ${stderr}`.trim() };
}
