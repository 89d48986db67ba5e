/**
 * Assembles the commands of `graveyar` and runs one of them. Translates the outcome into an exit
 * code, and a failure into a message on standard error.
 */
import { Command, CommanderError } from 'commander';
import { valueWarnings, watchFlags } from '../runtime/config/warnings/flag-warnings.ts';
import { ENVIRONMENT_PREFIX, withoutEmpty } from '../runtime/config/variables.ts';
import { EXIT, EXIT_CODE_HELP, interruptionCode } from '../runtime/exit/exit-code.ts';
import { describeFailure } from '../runtime/exit/failure.ts';
import { BUILD } from '../lib/build-info.ts';
import { formatEventTime, relativeTimeOf } from './events/event-time.ts';
import { withGuardedOutput } from './guarded-output.ts';
import { warningsTo } from './terminal.ts';
import type { Terminal } from './terminal.ts';

export { exitDespiteLeaks } from '../lib/leaked-handles.ts';

type AddCommand = (program: Command, terminal: Terminal) => void;

/**
 * The commands by name, in the order of `--help`. Each is loaded on demand, because loading all of
 * them takes longer than most commands run.
 */
const COMMANDS = new Map<string, () => Promise<AddCommand>>([
  ['serve', async () => (await import('./serve-command.ts')).addServeCommand],
  ['dev-cluster', async () => (await import('./dev-cluster/dev-cluster-command.ts')).addDevClusterCommand],
  ['cluster', async () => (await import('./cluster/cluster-command.ts')).addClusterCommand],
  ['append', async () => (await import('./events/append-command.ts')).addAppendCommand],
  ['read', async () => (await import('./events/read-command.ts')).addReadCommand],
  ['tail', async () => (await import('./events/tail-command.ts')).addTailCommand],
  ['query', async () => (await import('./projections/query-command.ts')).addQueryCommand],
  ['streams', async () => (await import('./events/streams-command.ts')).addStreamsCommand],
  ['types', async () => (await import('./events/types-command.ts')).addTypesCommand],
  ['stream', async () => (await import('./stream/stream-command.ts')).addStreamCommand],
  ['erase', async () => (await import('./stream/erase-matching-command.ts')).addEraseCommand],
  ['projections', async () => (await import('./projections/projections-command.ts')).addProjectionsCommand],
  ['groups', async () => (await import('./consumer-groups/groups-command.ts')).addGroupsCommand],
  ['consume', async () => (await import('./consumer-groups/consume-command.ts')).addConsumeCommand],
  ['clients', async () => (await import('./clients-command.ts')).addClientsCommand],
  ['indexes', async () => (await import('./indexes-command.ts')).addIndexesCommand],
  ['import', async () => (await import('./import-export/import-command.ts')).addImportCommand],
  ['export', async () => (await import('./import-export/export-command.ts')).addExportCommand],
  ['copy', async () => (await import('./copy/copy-command.ts')).addCopyCommand],
  ['backup', async () => (await import('./backup/backup-command.ts')).addBackupCommand],
  ['certs', async () => (await import('./certs/certs-command.ts')).addCertsCommand],
  ['users', async () => (await import('./access/users-command.ts')).addUsersCommand],
  ['roles', async () => (await import('./access/roles-command.ts')).addRolesCommand],
  ['tokens', async () => (await import('./access/tokens-command.ts')).addTokensCommand],
  ['check', async () => (await import('./check-command.ts')).addCheckCommand],
  ['verify', async () => (await import('./verify/verify-command.ts')).addVerifyCommand],
  ['cql', async () => (await import('./cql-command.ts')).addCqlCommand],
  ['bench', async () => (await import('./bench/bench-command.ts')).addBenchCommand],
  ['bench-empty-server', async () => (await import('./bench/empty-server-command.ts')).addEmptyServerCommand],
]);

/**
 * Returns `graveyar` without running it. If `name` is a command, the program has only that command.
 * Otherwise it has all, which the help and the suggestion after a typing error need.
 */
export async function createProgram(terminal: Terminal, name = ''): Promise<Command> {
  const named = COMMANDS.get(name);
  const commands = await Promise.all((named === undefined ? [...COMMANDS.values()] : [named]).map((load) => load()));
  const program = new Command('graveyar')
    .description('graveyar_db, an event-store database: the server and its client commands')
    .version(`graveyar ${BUILD.version} (commit ${BUILD.commit})`, '-V, --version', 'print the version and the commit')
    .showSuggestionAfterError()
    .addHelpText('after', `\n${EXIT_CODE_HELP}`);
  for (const add of commands) add(program, terminal);
  // `--version` counts only before a command: after it, it may be the value of a flag. Commands
  // that are added later would inherit this.
  program.enablePositionalOptions();
  for (const command of [program, ...program.commands.flatMap((each) => [each, ...each.commands])]) {
    // A server writes its warnings to its log.
    if (command.commands.length === 0 && command.name() !== 'serve') addWarnings(command, terminal);
    // The commands of an archive count from its newest time, if that is later than the clock.
    if (command.parent?.name() !== 'backup') command.hook('preAction', () => resolveTimes(command, terminal));
    command.exitOverride().configureOutput({
      writeOut: (text) => terminal.stdout.write(text),
      writeErr: (text) => terminal.stderr.write(text),
      // The value of an unknown flag may be a secret.
      outputError: (text, write) => {
        write(text.replace(/(unknown option '[^='\s]+)=.*'/s, "$1'"));
      },
      getOutHelpWidth: () => terminal.stdout.columns ?? 120,
      getErrHelpWidth: () => terminal.stderr.columns ?? 120,
    });
  }
  return program;
}

/** Makes the command warn about values that do not take effect as they were typed. */
function addWarnings(command: Command, terminal: Terminal): void {
  const flagWarnings = watchFlags(command);
  command.hook('preAction', () => {
    const variableWarnings = Object.entries(terminal.environment)
      .filter(([name]) => /^GRAVEYAR_(?:CLIENT_TLS_|CONNECTION_DIRECTORY|TOKEN_FILE)/.test(name))
      .flatMap(([name, path = '']) => valueWarnings(name, '<path>', path));
    [...flagWarnings(), ...variableWarnings].forEach(warningsTo(terminal));
  });
}

/** Replaces each time like "2h ago" once, and prints the time with which to repeat the command. */
function resolveTimes(command: Command, terminal: Terminal): void {
  for (const option of command.options.filter(({ flags }) => flags.endsWith('<time>'))) {
    const time = relativeTimeOf(String(command.getOptionValue(option.attributeName())), terminal.clock.nowMicros());
    if (time === null) continue;
    command.setOptionValue(option.attributeName(), formatEventTime(time));
    warningsTo(terminal)(`${option.long} means ${formatEventTime(time)}`);
  }
}

/**
 * Runs `graveyar` with these arguments (without the program name) and resolves with the exit code.
 * Never rejects.
 */
export async function runProgram(args: readonly string[], given: Terminal): Promise<number> {
  const terminal = withGuardedOutput({ ...given, environment: withoutEmpty(given.environment, ENVIRONMENT_PREFIX) });
  try {
    const program = await createProgram(terminal, args[0]);
    await program.parseAsync([...args], { from: 'user' });
    return EXIT.ok;
  } catch (error) {
    // Commander has already printed its message or the help.
    if (error instanceof CommanderError) return error.exitCode === 0 ? EXIT.ok : EXIT.usage;
    const { aborted, reason } = terminal.interrupted as { aborted: boolean; reason: unknown };
    if (aborted && error === reason) {
      terminal.stderr.write('graveyar: interrupted\n');
      return interruptionCode(reason);
    }
    const { lines, exitCode } = describeFailure(error);
    terminal.stderr.write(`graveyar: ${lines.join('\n')}\n`);
    return exitCode;
  }
}
