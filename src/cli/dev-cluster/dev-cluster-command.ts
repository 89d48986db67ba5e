/**
 * `graveyar dev-cluster`: runs a local cluster, by default with three members, for trying things
 * out. Each member is a separate process, so it can be killed. A member that exits is only
 * restarted with `--restart`. The command exits when no member is left.
 */
import { Option } from 'commander';
import type { Command } from 'commander';
import { EXIT } from '../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../runtime/exit/failure.ts';
import { whenAborted } from '../../lib/flow/abort.ts';
import { unguarded } from '../guarded-output.ts';
import { countArgument } from '../server-address.ts';
import type { Terminal } from '../terminal.ts';
import { startMemberProcess, withheldVariables } from './member-process.ts';
import type { MemberExit, MemberPlan, MemberProcess } from './member-process.ts';

interface DevClusterFlags {
  readonly directory: string;
  readonly members: number;
  readonly port: number;
  readonly restart?: boolean;
}

const HELP = `
Member 1 serves clients on --port, member 2 on --port + 10, and so on. Each member serves metrics on the next port and listens
for other members on the one after that. The data is kept for the next start.

Examples:
  graveyar dev-cluster
  graveyar cluster members
  kill -9 <pid of the leader>, then list the members again

The command prints the addresses once the members serve clients. Ctrl-C or closing the terminal stops the members one after the
other. If all members exit by themselves, the command exits with the exit code of the first that failed.`;

const HOST = '127.0.0.1';
const MEMBERS_MAX = 7;
/** The distance between the ports of two members. */
const PORT_STEP = 10;
const RESTART_MILLIS = 1_000;

export function addDevClusterCommand(program: Command, terminal: Terminal): void {
  program
    .command('dev-cluster')
    .description('run a local cluster of three members')
    .addOption(new Option('--directory <path>', 'directory for the data').default('./dev-cluster'))
    .addOption(new Option('--members <count>', 'number of members').argParser(countArgument).default(3))
    .addOption(new Option('--port <number>', 'client port of the first member').argParser(countArgument).default(4000))
    .option('--restart', 'restart a member one second after it exits')
    .addHelpText('after', HELP)
    .action((flags: DevClusterFlags) => devCluster(flags, terminal));
}

type State = 'starting' | 'serving' | 'ended';

async function devCluster(flags: DevClusterFlags, terminal: Terminal): Promise<void> {
  const plans = planMembers(flags);
  const ignored = withheldVariables(terminal.environment).join(', ');
  if (ignored !== '') terminal.stderr.write(`note: the members ignore ${ignored}; for settings, use graveyar serve\n`);
  const running = new Map<string, MemberProcess>();
  const states = new Map<string, State>();
  const failed: { first: MemberExit | null } = { first: null };
  const { stdout, interrupted } = terminal;
  const width = Math.max(...plans.map(({ name }) => name.length));
  const noneLeft = Promise.withResolvers<undefined>();
  let addressesPrinted = false;
  const print = (name: string, line: string): void => {
    // The members escape their own output, and colour it.
    unguarded(stdout).write(`${name.padEnd(width)} | ${line}\n`);
  };
  const enter = (name: string, state: State): void => {
    states.set(name, state);
    const all = plans.map((plan) => states.get(plan.name) ?? 'starting');
    if (all.every((each) => each === 'ended')) noneLeft.resolve(undefined);
    if (addressesPrinted || all.includes('starting') || !all.includes('serving')) return;
    addressesPrinted = true;
    const serving = plans.filter((plan) => states.get(plan.name) === 'serving');
    stdout.write(`export GRAVEYAR_ADDRESS=${serving.map(({ port }) => `${HOST}:${port}`).join(',')}\n`);
  };
  const start = (plan: MemberPlan): void => {
    const { name } = plan;
    const member = startMemberProcess(plan, terminal.environment, (line) => {
      print(name, line);
    });
    running.set(name, member);
    enter(name, 'starting');
    print(name, `started, process ${member.pid}, clients at ${HOST}:${plan.port}`);
    void member.serving.then(() => {
      enter(name, 'serving');
    });
    void member.exited.then((exit) => {
      running.delete(name);
      if (exit.code !== 0) failed.first ??= exit;
      print(name, `ended: ${exit.words}`);
      if (flags.restart !== true || interrupted.aborted) {
        enter(name, 'ended');
        return;
      }
      enter(name, 'starting');
      terminal.clock.setTimer(RESTART_MILLIS, () => {
        if (!interrupted.aborted) start(plan);
      });
    });
  };
  for (const plan of plans) start(plan);
  await Promise.race([whenAborted(interrupted), noneLeft.promise]);
  if (!interrupted.aborted && failed.first !== null) throw failureOf(failed.first);
  // One after the other, so that each leader can transfer leadership to a member that still runs.
  for (const { name } of plans) await running.get(name)?.stop();
}

/**
 * The failure of the command after all members have exited, with the exit code of the first that
 * failed.
 */
function failureOf({ code, words }: MemberExit): CommandFailure {
  const known = Object.values(EXIT).find((each) => each === code) ?? EXIT.failed;
  return new CommandFailure(`all members have exited; the first failure: ${words}`, known);
}

function planMembers({ directory, members, port }: DevClusterFlags): MemberPlan[] {
  if (members < 1 || members > MEMBERS_MAX) {
    throw new CommandFailure(`--members: must be from 1 to ${MEMBERS_MAX}`, EXIT.usage);
  }
  if (port < 1 || port + MEMBERS_MAX * PORT_STEP > 65_535) {
    throw new CommandFailure('--port: must be from 1 to 65465', EXIT.usage);
  }
  const plans = Array.from({ length: members }, (_, at) => ({
    name: `node-${at + 1}`,
    directory: `${directory}/node-${at + 1}`,
    port: port + at * PORT_STEP,
    metricsPort: port + at * PORT_STEP + 1,
    peerPort: port + at * PORT_STEP + 2,
  }));
  const initialMembers = plans.map(({ name, peerPort }) => `${name}=${HOST}:${peerPort}`).join(',');
  return plans.map((plan) => ({ ...plan, host: HOST, initialMembers }));
}
