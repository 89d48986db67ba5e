/**
 * Assembles the commands of `graveyar` and runs one of them. Translates the outcome into an exit
 * code, and a failure into a message on standard error.
 */
import { Command, CommanderError } from 'commander';
import { addRolesCommand } from './access/roles-command.ts';
import { addTokensCommand } from './access/tokens-command.ts';
import { addUsersCommand } from './access/users-command.ts';
import { addAppendCommand } from './events/append-command.ts';
import { addBenchCommand } from './bench/bench-command.ts';
import { addEmptyServerCommand } from './bench/empty-server-command.ts';
import { addCertsCommand } from './certs/certs-command.ts';
import { addCheckCommand } from './check-command.ts';
import { addClusterCommand } from './cluster/cluster-command.ts';
import { addBackupCommand } from './backup/backup-command.ts';
import { addCopyCommand } from './copy/copy-command.ts';
import { addCqlCommand } from './cql-command.ts';
import { addDevClusterCommand } from './dev-cluster/dev-cluster-command.ts';
import { ENVIRONMENT_PREFIX } from '../config/setting.ts';
import { withoutEmpty } from '../config/variables.ts';
import { EXIT, EXIT_CODE_HELP, interruptionCode } from '../exit/exit-code.ts';
import { describeFailure } from '../exit/failure.ts';
import { BUILD } from '../lib/build-info.ts';
import { addConsumeCommand } from './consumer-groups/consume-command.ts';
import { addGroupsCommand } from './consumer-groups/groups-command.ts';
import { withGuardedOutput } from './guarded-output.ts';
import { addReadCommand } from './events/read-command.ts';
import { addServeCommand } from './serve-command.ts';
import { addStreamCommand } from './stream/stream-command.ts';
import { addStreamsCommand } from './events/streams-command.ts';
import { addTailCommand } from './events/tail-command.ts';
import type { Terminal } from './terminal.ts';
import { addExportCommand } from './transfer/export-command.ts';
import { addImportCommand } from './transfer/import-command.ts';

/** The commands, in the order of `--help`. */
const COMMANDS: readonly ((program: Command, terminal: Terminal) => void)[] = [
  addServeCommand,
  addDevClusterCommand,
  addClusterCommand,
  addAppendCommand,
  addReadCommand,
  addTailCommand,
  addStreamsCommand,
  addStreamCommand,
  addGroupsCommand,
  addConsumeCommand,
  addImportCommand,
  addExportCommand,
  addCopyCommand,
  addBackupCommand,
  addCertsCommand,
  addUsersCommand,
  addRolesCommand,
  addTokensCommand,
  addCheckCommand,
  addCqlCommand,
  addBenchCommand,
  addEmptyServerCommand,
];

/** Returns `graveyar` with all its commands. Runs none. */
export function createProgram(terminal: Terminal): Command {
  const program = new Command('graveyar')
    .description('graveyar_db, an event-store database: the server and its client commands')
    .version(`graveyar ${BUILD.version} (commit ${BUILD.commit})`, '-V, --version', 'print the version and the commit')
    .showSuggestionAfterError()
    .addHelpText('after', `\n${EXIT_CODE_HELP}`);
  for (const add of COMMANDS) add(program, terminal);
  // `--version` counts only before a command: after it, it may be the value of a flag. Commands
  // that are added later would inherit this.
  program.enablePositionalOptions();
  for (const command of [program, ...program.commands.flatMap((each) => [each, ...each.commands])]) {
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

/**
 * Runs `graveyar` with these arguments (without the program name) and resolves with the exit code.
 * Never rejects.
 */
export async function runProgram(args: readonly string[], given: Terminal): Promise<number> {
  const terminal = withGuardedOutput({ ...given, environment: withoutEmpty(given.environment, ENVIRONMENT_PREFIX) });
  const program = createProgram(terminal);
  try {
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
