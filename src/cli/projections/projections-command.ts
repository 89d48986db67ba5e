/**
 * `graveyar projections`: manages server projections, and prints their states.
 */
import { Option } from 'commander';
import type { Command } from 'commander';
import { GraveyarError } from '../../client/index.ts';
import type { CallOptions, ServerProjectionsClient } from '../../client/index.ts';
import { changesInit, INIT_CHANGED } from '../../domain/projection-init.ts';
import { trialEnding, trialLimits } from '../../domain/projection-trial.ts';
import { EXIT } from '../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../runtime/exit/failure.ts';
import { delay } from '../../lib/clock.ts';
import { printable } from '../../lib/text/printable.ts';
import { addServerFlags, countArgument, withClient } from '../server-address.ts';
import type { ServerFlags } from '../server-address.ts';
import { StatusLine } from '../status-line.ts';
import { confirm } from '../stream/confirm.ts';
import { warningsTo, write, writeJson } from '../terminal.ts';
import type { Terminal } from '../terminal.ts';
import { projectionsTable, projectionText, trialText } from './projection-text.ts';
import { readScript, RULES_FLAG } from './script-file.ts';

/** The flags of all subcommands. */
interface Flags extends ServerFlags {
  readonly emit?: boolean;
  readonly kurrentRules?: boolean;
  readonly emitFrom?: number;
  readonly from?: number;
  readonly resume?: boolean;
  readonly limit?: number;
  readonly stopped?: boolean;
  readonly all?: boolean;
  readonly reset?: boolean;
  readonly eraseOutput?: boolean;
  readonly yes?: boolean;
  readonly json?: boolean;
  readonly script?: boolean;
  readonly result?: boolean;
  readonly atLeast?: number;
  readonly wait?: boolean;
}

/** What a subcommand works with. */
interface Invocation {
  readonly projections: ServerProjectionsClient;
  readonly name: string;
  /** The argument after the name. */
  readonly argument: string | undefined;
  readonly flags: Flags;
  readonly terminal: Terminal;
  readonly call: CallOptions;
}

const HELP = `
Examples:
  graveyar projections try balances balances.js --limit 10
  graveyar projections create balances balances.js
  graveyar projections state balances account-7 --wait
  graveyar projections update balances balances.js --reset`;

const FILE = 'JavaScript or TypeScript; - for standard input';
const EMIT = 'allow the script to call emit and linkTo';
const YES = 'do not ask for confirmation';
const EVERYTHING = 'states, results and emitted events';
const POLL_MILLIS = 250;

export function addProjectionsCommand(program: Command, terminal: Terminal): void {
  const parent = program
    .command('projections')
    .description('manage scripts that run in the server, and read their states')
    .addHelpText('after', HELP);
  const add = (usage: string, description: string, run: (one: Invocation) => Promise<void>, done?: string): Command => {
    const command = parent.command(usage).description(description);
    return command.action(() => {
      const flags = command.opts<Flags>();
      const [name = '', argument] = command.args;
      return withClient(flags, terminal, async ({ serverProjections: projections }) => {
        await run({ projections, name, argument, flags, terminal, call: { signal: terminal.interrupted } });
        if (done !== undefined) await write(terminal.stdout, `${done}: ${name}\n`);
      });
    });
  };
  add('create <name>', 'create a server projection, which begins with the first event', create, 'created')
    .argument('<file>', FILE)
    .option('--emit', EMIT)
    .option(...RULES_FLAG)
    .option('--stopped', 'do not start it');
  add('try <name>', 'print what a script would do with each event, and store nothing', tryScript)
    .argument('<file>', FILE)
    .option('--emit', EMIT)
    .option(...RULES_FLAG)
    .option('--from <position>', 'begin at this position, without states', countArgument)
    .addOption(new Option('--resume', 'begin where it is faulted or stopped, with its states').conflicts('from'))
    .option(
      '--limit <count>',
      `the events to handle, at most ${trialLimits.steps}`,
      countArgument,
      trialLimits.defaultSteps,
    )
    .option('--json', 'print the result as JSON');
  add('list', 'list the server projections', list).option('--json', 'print one JSON object per line');
  add('show <name>', 'show the status, lag and error of a server projection', show)
    .option('--json', 'print the result as JSON')
    .addOption(new Option('--script', 'print only the script').conflicts('json'));
  add('partitions <name>', 'list the partitions that have a state', printPartitions);
  add('state <name> [partition]', 'print the state of a partition as JSON', printState)
    .option('--result', 'print the state after transformBy and filterBy')
    .option('--at-least <position>', 'wait until the state includes this position', countArgument)
    .addOption(
      new Option('--wait', 'wait until the state includes all events that are stored now').conflicts('atLeast'),
    );
  add('update <name>', 'change a server projection, and become its owner', update, 'updated')
    .argument('[file]', FILE)
    .option('--emit', EMIT)
    .option('--no-emit', 'forbid emit and linkTo')
    .option(...RULES_FLAG)
    .option('--no-kurrent-rules', 'run the script under the default rules')
    .option('--emit-from <position>', 'emit nothing for earlier events, whose output was imported', countArgument)
    .option('--reset', 'also reset it; otherwise it keeps its states and its position')
    .option('--yes', YES);
  add('stop <name>', 'stop a server projection', (one) => one.projections.stop(one.name, one.call), 'stopped');
  add('start [name]', 'start a server projection, or retry its failed event', start).option(
    '--all',
    'start all that are stopped',
  );
  add('skip <name>', 'go on after the event that a server projection cannot handle', skip, 'skipped').argument(
    '<position>',
    'the position that show prints for the event',
    countArgument,
  );
  add('reset <name>', `erase the ${EVERYTHING}, and begin again`, reset, 'reset').option('--yes', YES);
  add('delete <name>', 'delete a server projection, and erase its states', remove, 'deleted')
    .option('--erase-output', 'also erase its results and emitted events')
    .option('--yes', YES);
  for (const command of parent.commands) addServerFlags(command);
}

async function create({ projections, name, argument = '', flags, terminal, call }: Invocation): Promise<void> {
  await projections.create(name, await readScript(argument, terminal), {
    ...call,
    emit: flags.emit,
    kurrentRules: flags.kurrentRules,
    stopped: flags.stopped,
  });
}

async function tryScript({ projections, name, argument = '', flags, terminal, call }: Invocation): Promise<void> {
  const { emit, kurrentRules, from, limit, resume } = flags;
  const script = await readScript(argument, terminal);
  const trial = await projections.try(name, script, { ...call, emit, kurrentRules, from, limit, resume });
  await (flags.json === true ? writeJson(terminal.stdout, trial) : write(terminal.stdout, trialText(trial)));
  const warn = warningsTo(terminal);
  for (const warning of trial.warnings) warn(printable(warning));
  if (trial.error !== null) throw new CommandFailure(printable(`the script failed: ${trial.error}`));
  if (trial.steps.length === 0) warn('no event has reached a handler of the script');
  terminal.stderr.write(`${trialEnding(trial)}\n`);
}

async function list({ projections, flags, terminal, call }: Invocation): Promise<void> {
  const all = await projections.list(call);
  if (flags.json === true) for (const one of all) await writeJson(terminal.stdout, one);
  else if (all.length === 0) terminal.stderr.write('no server projections\n');
  else await write(terminal.stdout, `${projectionsTable(all)}\n`);
}

async function show({ projections, name, flags, terminal, call }: Invocation): Promise<void> {
  const projection = await projections.get(name, call);
  if (flags.json === true) return writeJson(terminal.stdout, projection);
  const text = flags.script === true ? projection.script.replace(/\r\n?/g, '\n').trimEnd() : projectionText(projection);
  return write(terminal.stdout, `${text}\n`);
}

async function printPartitions({ projections, name, terminal, call }: Invocation): Promise<void> {
  let isEmpty = true;
  for await (const partition of projections.partitions(name, call)) {
    if (partition === '') continue;
    await write(terminal.stdout, `${printable(partition)}\n`);
    isEmpty = false;
  }
  if (isEmpty) terminal.stderr.write('no partitions\n');
}

async function printState(invocation: Invocation): Promise<void> {
  const { projections, name, argument: partition, flags, terminal, call } = invocation;
  const atLeast = flags.atLeast ?? (flags.wait === true ? 'end' : null);
  const found = await projections.stateJson(name, { ...call, partition, atLeast });
  const field = flags.result === true ? 'result' : 'state';
  if (found[field] !== undefined) return write(terminal.stdout, `${printable(found[field])}\n`);
  const place = partition === undefined ? 'without a partition' : `for the partition "${partition}"`;
  throw new CommandFailure(`server projection "${name}" has no ${field} ${place}`, EXIT.notFound);
}

async function update(invocation: Invocation): Promise<void> {
  const { projections, name, argument, flags, terminal, call } = invocation;
  const script = argument === undefined ? undefined : await readScript(argument, terminal);
  const { emit, emitFrom, kurrentRules } = flags;
  const run = (): Promise<void> =>
    projections.update(name, { script, emit, emitFrom, kurrentRules, reset: flags.reset }, call);
  if (flags.reset === true) return erasing(invocation, 'Reset', EVERYTHING, run);
  const before = await projections.get(name, call);
  await run();
  if (script !== undefined && changesInit(before.script, script)) warningsTo(terminal)(INIT_CHANGED);
}

async function start({ projections, name, flags, terminal, call }: Invocation): Promise<void> {
  const { all = false } = flags;
  if (all === (name !== '')) throw new CommandFailure('give either a name or --all', EXIT.usage);
  const chosen = all ? (await projections.list(call)).filter(({ status }) => status === 'stopped') : [{ name }];
  const refusals: string[] = [];
  for (const one of chosen) {
    try {
      await projections.start(one.name, call);
      await write(terminal.stdout, `started: ${one.name}\n`);
    } catch (error) {
      // One projection must not keep the others stopped.
      if (!all || !(error instanceof GraveyarError) || error.retryable) throw error;
      refusals.push(error.message);
    }
  }
  if (refusals.length > 0) throw new CommandFailure(refusals.join('\n'));
}

function skip({ projections, name, argument = '', call }: Invocation): Promise<void> {
  return projections.skip(name, countArgument(argument), call);
}

function reset(invocation: Invocation): Promise<void> {
  const { projections, name, call } = invocation;
  return erasing(invocation, 'Reset', EVERYTHING, () => projections.reset(name, call));
}

function remove(invocation: Invocation): Promise<void> {
  const { projections, name, flags, call } = invocation;
  const { eraseOutput = false } = flags;
  const run = (): Promise<void> => projections.delete(name, { ...call, eraseOutput });
  return erasing(invocation, 'Delete', eraseOutput ? EVERYTHING : 'states', run);
}

/** Asks for confirmation, begins a reset or deletion, and waits for its end. */
async function erasing(invocation: Invocation, verb: string, what: string, begin: () => Promise<void>): Promise<void> {
  const { projections, name, flags, terminal, call } = invocation;
  if ((await projections.get(name, call)).imported) {
    warningsTo(terminal)(
      `this drops the imported states of "${name}"; computing them again from the events of this store may give different states`,
    );
  }
  await confirm(`${verb} server projection "${name}", and erase its ${what} for good?`, flags, terminal);
  let line = `erasing the ${what}`;
  const status = new StatusLine({ clock: terminal.clock, stream: terminal.stderr }, () => line);
  try {
    await begin();
    for (;;) {
      const found = (await projections.list(call)).find((one) => one.name === name);
      if (found?.status !== 'resetting' && found?.status !== 'deleting') return;
      line = found.error ?? `erasing the ${what}; the server continues even if you stop waiting`;
      await delay(terminal.clock, POLL_MILLIS, terminal.interrupted);
    }
  } finally {
    status.finish();
  }
}
