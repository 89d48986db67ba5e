/**
 * Repairs members with the commands that the manual gives to an operator.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { runGraveyar } from '../../../support/processes/server-process.ts';
import { pause } from '../../../support/within.ts';
import { joinFlags } from '../cluster-commands.ts';
import type { Member } from '../member.ts';

/** Each attempt starts the command as a process, which can take 20 s on a busy machine. */
export const CHANGE_MILLIS = 120_000;

/** Removes the member, and adds it again with an empty disk and a new name. */
export async function removeAndAdd(member: Member, others: readonly Member[]): Promise<void> {
  const lost = member.memberName;
  await takeAway(member);
  await change(others, ['remove', lost], lost);
  await begin(member, others);
  await change(others, ['promote', member.memberName]);
}

/** Gives the member an empty disk and a new name, with which it replaces its old self. */
export async function replaceAtOnce(member: Member, others: readonly Member[]): Promise<void> {
  const lost = member.memberName;
  await takeAway(member);
  await begin(member, others);
  await change(others, ['replace', lost, member.memberName], lost);
  // Has no effect: the member is a voter already.
  await change(others, ['promote', member.memberName]);
}

/** Gives a quarantined member a new copy. With healthy `others`, the first attempt must succeed. */
export async function rejoin({ memberName }: Member, others: readonly Member[]): Promise<void> {
  const addresses = others.map(({ clientAddress }) => clientAddress);
  const { done, text } = await cluster(addresses, ['rejoin', memberName], CHANGE_MILLIS);
  if (!done) throw new Error(`graveyar cluster rejoin ${memberName}: ${text}`);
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
export async function cluster(
  addresses: readonly string[],
  args: readonly string[],
  timeoutMillis = 45_000,
): Promise<{ readonly done: boolean; readonly text: string }> {
  // Wait only briefly: another fault may have hit the leader or the learner.
  const wait = args[0] === 'promote' || args[0] === 'replace' ? ['--wait', '15s'] : [];
  const command = ['cluster', ...args, ...wait, '--address', addresses.join(','), '--timeout', '10s'];
  const { code, stdout, stderr } = await runGraveyar(command, { timeoutMillis });
  return code === 0 ? { done: true, text: stdout.trim() } : { done: false, text: `${stdout} ${stderr}`.trim() };
}
