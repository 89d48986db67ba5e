/**
 * `graveyar cluster rejoin`: repairs a quarantined member. The member discards its data and joins
 * again under a new id. The other members replicate the data to it, and it replaces its old self as
 * a voter. The leader does all this instead for a member that cannot authenticate the command, and
 * for a learner. A learner is removed before it is added, so a repeated command would not find it.
 *
 * Invariant: the command can be repeated after any interruption and continues where it stopped.
 */
import type { Command } from 'commander';
import { GraveyarError } from '../../client/index.ts';
import type { ClusterMember, GraveyarClient } from '../../client/index.ts';
import { delay } from '../../lib/clock.ts';
import { unlessAborted } from '../../lib/flow/deadline.ts';
import { describeDuration } from '../../lib/text/quantities.ts';
import { EXIT } from '../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../runtime/exit/failure.ts';
import { addServerFlags, durationArgument, withClient } from '../server-address.ts';
import type { ServerFlags } from '../server-address.ts';
import { StatusLine } from '../status-line.ts';
import { write, writeJson } from '../terminal.ts';
import type { Terminal } from '../terminal.ts';
import { nameOf, onceCaughtUp, standingOf, WAIT_DEFAULT, waitLimit } from './catch-up.ts';

const HELP = `
Use this for a member that "graveyar cluster status" shows as set-back, diverged-log, diverged-state, damaged or unreadable. It deletes the data
of that member and copies them from the other members, so a majority of all voters must be healthy without it. The member's client
address must be reachable from here. Where space allows, the member keeps the old data until the new copy has caught up.

Example:
  graveyar cluster rejoin node-2`;

/** How long the member may take to restart with an empty data directory. */
const START_MILLIS = 60_000;
const PAUSE_MILLIS = 500;
/** A member that cannot read its users stalls each call, and the client would keep retrying. */
const ANSWER_MILLIS = 4_000;

interface RejoinFlags extends ServerFlags {
  readonly json?: boolean;
  readonly wait?: number;
}

export function addRejoinCommand(cluster: Command, terminal: Terminal): void {
  const command = cluster
    .command('rejoin <member>')
    .description('replace the data of a quarantined member by a copy from the other members')
    .option('--json', 'print JSON')
    .option('--wait <duration>', `how long to wait until the member has caught up (${WAIT_DEFAULT})`, durationArgument)
    .addHelpText('after', HELP);
  addServerFlags(command).action((name: string, flags: RejoinFlags) => {
    return withClient(flags, terminal, (client) =>
      unlessAborted(terminal.interrupted, () => rejoin(client, name, flags, terminal)),
    );
  });
}

async function rejoin(client: GraveyarClient, name: string, flags: RejoinFlags, terminal: Terminal): Promise<void> {
  const at = <T>({ clientAddress }: ClusterMember, work: (own: GraveyarClient) => Promise<T>): Promise<T> =>
    withClient({ ...flags, onlyAt: clientAddress }, terminal, work, { discover: false });
  const members = await client.cluster.members();
  const old = quarantinedMember(members, name) ?? (await emptiedMember(members, name, at));
  const isDiscarded = await at(old, (own) => discardData(own, old));
  const added = await (isDiscarded ? replace : healThroughLeader)(client, old, flags.wait, terminal);
  if (flags.json === true) await writeJson(terminal.stdout, { removed: old.id, added: added.id });
  else await write(terminal.stdout, `${old.name} has rejoined with new data as member ${added.id} (was ${old.id})\n`);
}

/** Adds the emptied member again, in place of its old self. Returns the new member. */
async function replace(
  client: GraveyarClient,
  old: ClusterMember,
  waitMillis: number | undefined,
  terminal: Terminal,
): Promise<ClusterMember> {
  // A voter stays in the cluster until the new member replaces it. A learner must be removed first,
  // because two learners cannot have the same name.
  if (old.role === 'learner') await client.cluster.remove(old.id);
  const added = await addAgain(client, old, terminal).catch((error: unknown) => {
    // The cluster no longer knows a removed learner, so the command cannot be repeated.
    if (old.role === 'learner')
      terminal.stderr.write(`${nameOf(old)} was removed. Add it: graveyar cluster add-learner ${old.peerAddress}\n`);
    throw error;
  });
  const options = { cluster: client.cluster, learner: added, terminal, waitMillis };
  if (old.role !== 'learner') {
    await onceCaughtUp(options, (call) => client.cluster.replace(old.id, added.id, call));
  }
  return added;
}

/** Asks the leader to repair the member, and waits for the repair. Returns the new member. */
async function healThroughLeader(
  { cluster }: GraveyarClient,
  old: ClusterMember,
  waitMillis: number | undefined,
  { clock, interrupted, stderr }: Terminal,
): Promise<ClusterMember> {
  await cluster.heal(old.id, { signal: interrupted, deadlineMillis: START_MILLIS });
  const isOver = waitLimit(clock, waitMillis);
  let words = 'is joining again';
  const line = new StatusLine({ clock, stream: stderr }, () => `${old.name} ${words}`);
  try {
    for (;;) {
      const members = await cluster.members();
      const added = members.find(({ id, name }) => name === old.name && id !== old.id);
      if (added !== undefined && members.every(({ id }) => id !== old.id)) return added;
      if (added !== undefined) ({ words } = standingOf(members, added));
      if (isOver(added)) {
        throw new CommandFailure(
          `${old.name} has not caught up yet; the leader will promote it once it has`,
          EXIT.unavailable,
        );
      }
      await delay(clock, PAUSE_MILLIS, interrupted);
    }
  } finally {
    line.dismiss();
  }
}

/**
 * Returns the member to repair; null when it is not quarantined. Throws when there is no such
 * member, or when the other members may still need its data.
 */
function quarantinedMember(members: readonly ClusterMember[], name: string): ClusterMember | null {
  const named = membersNamed(members, name);
  if (named.length === 0) {
    const names = members.map((member) => member.name).join(', ');
    throw new CommandFailure(`there is no member ${name}; the members are ${names}`, EXIT.notFound);
  }
  const found = named.find(({ quarantine }) => quarantine !== null);
  if (found === undefined) return null;
  const voters = members.filter(({ role }) => role !== 'learner');
  const healthy = voters.filter((member) => member.id !== found.id && member.healthy === true);
  if (healthy.length > voters.length / 2 || found.role === 'learner') return found;
  const reason = `only ${healthy.length} of ${voters.length} voters are healthy: the data of ${name} may still be needed`;
  throw new CommandFailure(`${reason}. Repair the other members first`, EXIT.conflict);
}

/**
 * Returns the voter that an earlier invocation of this command has made discard its data. The
 * leader may not know that it was quarantined: only members that ran at that time do. Throws when
 * the member still has its data, or does not answer.
 */
async function emptiedMember(
  members: readonly ClusterMember[],
  name: string,
  at: <T>(member: ClusterMember, work: (own: GraveyarClient) => Promise<T>) => Promise<T>,
): Promise<ClusterMember> {
  const voter = membersNamed(members, name).find(({ role }) => role !== 'learner');
  if (voter !== undefined) {
    const state = await at(voter, (own) => own.cluster.status()).catch((error: unknown) => {
      if (error instanceof GraveyarError) return null;
      throw error;
    });
    if (state !== null && state.memberId !== voter.id) return voter;
  }
  throw new CommandFailure(`${name} is not quarantined and needs no repair`, EXIT.conflict);
}

function membersNamed(members: readonly ClusterMember[], name: string): ClusterMember[] {
  return members.filter((member) => member.name === name || String(member.id) === name);
}

/**
 * Makes the member discard its data. `own` connects to that member. An earlier invocation of this
 * command may have done so already. Returns false if that is left to the leader: the member is a
 * learner, rejects the call, or does not answer in time.
 */
async function discardData(own: GraveyarClient, { id, role }: ClusterMember): Promise<boolean> {
  const state = await own.cluster.status({ deadlineMillis: ANSWER_MILLIS }).catch((error: unknown) => {
    if (error instanceof GraveyarError && error.code !== 'UNAVAILABLE') return null;
    throw error;
  });
  if (state?.memberId !== id) return state !== null;
  if (role === 'learner') return false;
  await own.cluster.discard(id);
  return true;
}

/** Adds the member as a learner once it has restarted. */
async function addAgain(
  client: GraveyarClient,
  old: ClusterMember,
  { clock, interrupted }: Terminal,
): Promise<ClusterMember> {
  const end = clock.monotonicMillis() + START_MILLIS;
  for (;;) {
    try {
      const added = await client.cluster.addLearner(old.peerAddress, { signal: interrupted });
      if (added.id !== old.id) return added;
    } catch (error) {
      const isStarting = error instanceof GraveyarError && error.code === 'MEMBERSHIP_REFUSED';
      if (!isStarting || clock.monotonicMillis() > end) throw error;
    }
    if (clock.monotonicMillis() > end)
      throw new CommandFailure(
        `${nameOf(old)} did not restart within ${describeDuration(START_MILLIS)}`,
        EXIT.unavailable,
      );
    await delay(clock, PAUSE_MILLIS, interrupted);
  }
}
