/**
 * `graveyar cluster …`: shows and changes the members of a cluster.
 */
import { randomUUID } from 'node:crypto';
import type { Command } from 'commander';
import { GraveyarError } from '../../client/index.ts';
import type { CallOptions, ClusterMember, ClusterState, GraveyarClient } from '../../client/index.ts';
import { parseDuration } from '../../runtime/config/duration.ts';
import { systemClock } from '../../lib/clock.ts';
import { unlessAborted } from '../../lib/flow/deadline.ts';
import { EXIT } from '../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../runtime/exit/failure.ts';
import { addServerFlags, durationArgument, withClient } from '../server-address.ts';
import type { ServerFlags } from '../server-address.ts';
import { grouped, renderTable } from '../table.ts';
import { write, writeJson } from '../terminal.ts';
import type { Terminal } from '../terminal.ts';
import { nameOf, onceCaughtUp, WAIT_DEFAULT } from './catch-up.ts';
import { findMember } from './find-member.ts';
import { addForkCommand } from './fork-command.ts';
import { addRejoinCommand } from './rejoin-command.ts';
import { statusText } from './status-text.ts';

interface ClusterFlags extends ServerFlags {
  readonly json?: boolean;
  readonly wait?: number;
}

/** How long `status` waits for the leader's view of the members. */
const LEADER_MILLIS = 5_000;

/** A member's name or id. */
const MEMBER = '<member>';

const HELP = `
<member> is the name or the id of a member. You can run these commands against any member; it forwards changes to the leader.
promote and replace wait until the learner has caught up and show its progress on standard error. Ctrl-C cancels the wait.
bootstrap creates a cluster from the member at --address, which must have been started with --wait-for-cluster.
A member is healthy if it responded to the leader within an election timeout and is at most 1000 log entries behind. On
Kubernetes, the GraveyarCluster resource also requires a ready pod and a volume that is neither lost nor being deleted.

Examples:
  graveyar cluster members
  graveyar cluster transfer node-2
  GRAVEYAR_JOIN_TOKEN=$(graveyar cluster invite) graveyar serve --name node-4 --join 10.0.0.1:4002
  graveyar cluster add-learner 10.0.0.4:4002 && graveyar cluster promote node-4
  graveyar cluster replace node-2 node-4`;

export function addClusterCommand(program: Command, terminal: Terminal): void {
  const cluster = program.command('cluster').description('show and change the members of a cluster');
  cluster.addHelpText('after', HELP);
  const add = (usage: string, description: string, run: Run, waits = false): void => {
    const command = cluster.command(usage).description(description).option('--json', 'print JSON');
    if (waits)
      command.option(
        '--wait <duration>',
        `how long to wait for the learner to catch up; the wait ends early if the learner is silent for 30s (${WAIT_DEFAULT})`,
        durationArgument,
      );
    addServerFlags(command).action((...given: unknown[]) => {
      // Commander passes the arguments, then the flags, then the command.
      const flags = given.at(-2) as ClusterFlags;
      const args = given.slice(0, -2).filter((arg) => arg !== undefined) as string[];
      return withClient(flags, terminal, (client) => {
        const caughtUp: CaughtUp = (learner, change) =>
          onceCaughtUp({ cluster: client.cluster, learner, terminal, waitMillis: flags.wait }, change);
        const print = printer(terminal, flags.json === true);
        const ask: Ask = (address) =>
          withClient({ ...flags, onlyAt: address, timeout: LEADER_MILLIS }, terminal, (own) => own.cluster.status(), {
            discover: false,
          });
        return unlessAborted(terminal.interrupted, () =>
          run(client, args, print, caughtUp, ask).catch((error: unknown) => inNames(client, error)),
        );
      });
    });
  };
  addForkCommand(cluster, terminal);
  addRejoinCommand(cluster, terminal);
  add('status', 'show the leader, the health of all members, and the state of the queried member', showStatus);
  add('members', 'list the members, as the leader sees them', showMembers);
  add('watch', 'print the status of the queried member after every change', watch);
  add('bootstrap [cluster-id]', 'create a cluster from the queried member', bootstrap);
  add('invite [duration]', 'print a token that lets one new member join; valid for 1h by default', invite);
  add('rotate-key', 'replace the key by which members recognise each other', rotateKey);
  add('add-learner <host:port>', 'add the member at this peer address as a learner, without a vote', addLearner);
  add(`promote ${MEMBER}`, 'make a learner a voter, once it has caught up', promote, true);
  add(`remove ${MEMBER}`, 'remove a member from the cluster', async (client, [name = ''], print) => {
    const { id } = await find(client, name);
    await client.cluster.remove(id);
    await print.done({ removed: id }, `${name} was removed`);
  });
  add('replace <old> <new>', 'replace a voter by a learner in one step, once the learner has caught up', replace, true);
  add('transfer [member]', 'transfer leadership to a member, by default to the most up-to-date one', transfer);
}

/** Makes a change that gives a learner a vote, once the learner has caught up. */
type CaughtUp = (learner: ClusterMember, change: (options: CallOptions) => Promise<void>) => Promise<void>;

/** Returns the status of the member at a client address. */
type Ask = (address: string) => Promise<ClusterState>;

type Run = (
  client: GraveyarClient,
  args: readonly string[],
  print: Print,
  caughtUp: CaughtUp,
  ask: Ask,
) => Promise<void>;

/** Prints results as text or as JSON. */
interface Print {
  readonly json: boolean;
  /** Prints a result: `value` as JSON, or `sentence`. */
  done(value: unknown, sentence: string): Promise<void>;
  value(value: unknown): Promise<void>;
  text(text: string): Promise<void>;
}

function printer({ stdout }: Terminal, json: boolean): Print {
  return {
    json,
    done: (value, sentence) => (json ? writeJson(stdout, value) : write(stdout, `${sentence}\n`)),
    value: (value) => writeJson(stdout, value),
    text: (text) => write(stdout, `${text}\n`),
  };
}

async function showStatus(
  client: GraveyarClient,
  _: readonly string[],
  print: Print,
  __: CaughtUp,
  ask: Ask,
): Promise<void> {
  const own = await client.cluster.status();
  // Only the leader knows the health of the other members.
  const seen = own.leaderId === null ? null : await leadersView(client);
  const members = (seen ?? own.members).map((member) => {
    // A leader of an older release cannot name the features that members lack, so this member's own
    // list is used.
    const { cannotRun = [] } = own.members.find(({ id }) => id === member.id) ?? {};
    return cannotRun.length === 0 ? member : { ...member, cannotRun };
  });
  const state = { ...own, members: await Promise.all(members.map((member) => withVersion(member, ask))) };
  if (print.json) await print.value(state);
  else await print.text(statusText(state, systemClock.nowMicros()));
}

/**
 * Asks a server for its version. Servers that share a CQL database have no peer port, so the leader
 * does not know their versions.
 */
async function withVersion(member: ClusterMember, ask: Ask): Promise<ClusterMember> {
  if (member.version !== null || member.peerAddress !== '' || member.active !== true) return member;
  const state = await ask(member.clientAddress).catch((error: unknown) => {
    if (error instanceof GraveyarError) return null;
    throw error;
  });
  return { ...member, version: state?.members.find(({ id }) => id === member.id)?.version ?? null };
}

/** Returns the members as the leader sees them, or null when it does not respond in time. */
function leadersView(client: GraveyarClient): Promise<readonly ClusterMember[] | null> {
  return client.cluster.members({ deadlineMillis: LEADER_MILLIS }).catch((error: unknown) => {
    if (error instanceof GraveyarError) return null;
    throw error;
  });
}

async function showMembers(client: GraveyarClient, _: readonly string[], print: Print): Promise<void> {
  const members = await client.cluster.members();
  if (print.json) await print.value(members);
  else await print.text(membersText(members));
}

async function watch(client: GraveyarClient, _: readonly string[], print: Print): Promise<void> {
  for await (const state of client.cluster.watch()) {
    if (print.json) await print.value(state);
    else await print.text(watchLine(state));
  }
}

async function bootstrap(client: GraveyarClient, [given]: readonly string[], print: Print): Promise<void> {
  const clusterId = given ?? randomUUID();
  const { memberId } = await client.cluster.status();
  await client.cluster.bootstrap(clusterId, memberId);
  await print.done({ clusterId, memberId }, `created cluster ${clusterId} with member ${memberId}`);
}

/** Prints only the token, so that it can be passed to `graveyar serve` of the new member. */
async function invite(client: GraveyarClient, [duration]: readonly string[], print: Print): Promise<void> {
  const options = duration === undefined ? {} : { validMillis: lifetimeOf(duration) };
  const invitation = await client.cluster.invite(options);
  if (print.json) await print.value(invitation);
  else await print.text(invitation.token);
}

/** Not {@link durationArgument}: commander prints its error only while it parses the arguments. */
function lifetimeOf(duration: string): number {
  const millis = parseDuration(duration);
  if (millis !== null && millis > 0) return millis;
  throw new CommandFailure(`[duration]: "${duration}" is not a duration like 30m, 12h or 7d`, EXIT.usage);
}

async function rotateKey(client: GraveyarClient, _: readonly string[], print: Print): Promise<void> {
  await client.cluster.rotateKey();
  const sentence = 'the key is being replaced; the old one is valid until all members have the new one';
  await print.done({ rotating: true }, sentence);
}

async function addLearner(client: GraveyarClient, [address = '']: readonly string[], print: Print): Promise<void> {
  const member = await client.cluster.addLearner(address);
  await print.done(member, `${member.name} (${member.id}) is a ${member.role}`);
}

async function promote(
  client: GraveyarClient,
  [name = '']: readonly string[],
  print: Print,
  caughtUp: CaughtUp,
): Promise<void> {
  const learner = await find(client, name, isLearner);
  await caughtUp(learner, (options) => client.cluster.promote(learner.id, options));
  await print.done({ promoted: learner.id }, `${name} is a voter now`);
}

async function replace(
  client: GraveyarClient,
  [old = '', next = '']: readonly string[],
  print: Print,
  caughtUp: CaughtUp,
): Promise<void> {
  // A member that lost its disk may be listed twice under its name: as the old voter and as the new
  // learner.
  const from = await find(client, old, isVoter);
  const to = await find(client, next, isLearner);
  if (from.id === to.id) throw new CommandFailure(`${nameOf(from)} cannot replace itself`, EXIT.usage);
  if (isLearner(from))
    throw new CommandFailure(`${nameOf(from)} is a learner; only a voter can be replaced`, EXIT.conflict);
  if (!isLearner(to))
    throw new CommandFailure(`${nameOf(to)} is already a voter; only a learner can replace it`, EXIT.conflict);
  await caughtUp(to, (options) => client.cluster.replace(from.id, to.id, options));
  await print.done({ removed: from.id, promoted: to.id }, `${next} replaced ${old}`);
}

function isLearner({ role }: ClusterMember): boolean {
  return role === 'learner';
}

function isVoter(member: ClusterMember): boolean {
  return !isLearner(member);
}

async function transfer(client: GraveyarClient, [name]: readonly string[], print: Print): Promise<void> {
  const id = name === undefined ? null : (await find(client, name, isVoter)).id;
  await client.cluster.transferLeadership(id);
  const leader = (await client.cluster.members()).find(({ role }) => role === 'leader');
  await print.done({ leader: leader?.id ?? null }, `${leader?.name ?? 'another member'} is the leader`);
}

/** Finds the member with this name or id, as {@link findMember} does. */
async function find(
  client: GraveyarClient,
  name: string,
  preferred?: (member: ClusterMember) => boolean,
): Promise<ClusterMember> {
  return findMember(await client.cluster.members(), name, preferred);
}

/** Rejects with the error. In a refusal, adds member names to the ids. */
async function inNames(client: GraveyarClient, error: unknown): Promise<never> {
  if (!(error instanceof GraveyarError) || error.code !== 'MEMBERSHIP_REFUSED') throw error;
  const members = (await leadersView(client)) ?? [];
  const message = error.message.replace(/\bmember (\d+)\b/g, (text, id: string) => {
    const member = members.find((one) => String(one.id) === id);
    return member === undefined ? text : nameOf(member);
  });
  throw new CommandFailure(message, EXIT.conflict, { cause: error });
}

function membersText(members: readonly ClusterMember[]): string {
  const columns = [
    { title: 'name' },
    { title: 'id', align: 'right' as const },
    { title: 'role' },
    { title: 'state' },
    { title: 'log', align: 'right' as const },
    { title: 'clients' },
    { title: 'members' },
  ];
  const rows = members.map((member) => [
    member.name,
    String(member.id),
    member.role,
    stateText(member),
    member.matchIndex === null ? '' : grouped(member.matchIndex),
    member.clientAddress,
    member.peerAddress,
  ]);
  return renderTable(columns, rows);
}

function stateText({ active, outgoing, snapshotting }: ClusterMember): string {
  if (active === null) return 'unknown';
  if (!active) return 'unreachable';
  if (snapshotting === true) return 'receiving a snapshot';
  return outgoing ? 'leaving' : 'active';
}

function watchLine(state: ClusterState): string {
  const leader = state.members.find(({ id }) => id === state.leaderId)?.name ?? 'none';
  const { role, term, commitIndex, appliedIndex, events, members } = state;
  const names = members.map((member) => `${member.name}:${member.role}`).join(' ');
  return `${role} term ${term} leader ${leader} committed ${commitIndex} applied ${appliedIndex} events ${events} [${names}]`;
}
