/**
 * `graveyar serve`: loads the settings and runs a server until it is stopped.
 */
import { readFileSync } from 'node:fs';
import type { Command } from 'commander';
import { watchFlags } from '../runtime/config/warnings/flag-warnings.ts';
import { loadSettings, printSettings, serverVariables } from '../runtime/config/load-settings.ts';
import type { SettingsSources } from '../runtime/config/load-settings.ts';
import { optionOf, variableOf } from '../runtime/config/setting.ts';
import type { FlagValue } from '../runtime/config/setting.ts';
import { SETTING_KEYS, settingOf } from '../runtime/config/settings.ts';
import type { SettingKey, Settings } from '../runtime/config/settings.ts';
import type { StoreError } from '../domain/errors.ts';
import { decodeText } from '../lib/text/decode-text.ts';
import type { Logger } from '../runtime/telemetry/logger.ts';
import { createPinoLogger } from '../runtime/telemetry/pino-logger.ts';
import { EXIT } from '../runtime/exit/exit-code.ts';
import { CommandFailure } from '../runtime/exit/failure.ts';
import { write } from './terminal.ts';
import type { Terminal } from './terminal.ts';
import { tuneV8 } from '../server/resources/tune-v8.ts';
import { availableMemory } from '../server/resources/memory-plan.ts';
import { endOnUnhandledErrors, endProcess, isHealable, runUntilSignal } from '../server/lifecycle.ts';
import { restartWithSettings } from '../server/resources/start-settings.ts';
import type { Next, Stoppable } from '../server/lifecycle.ts';

type ServeFlags = Partial<Record<SettingKey, FlagValue>> & {
  readonly config?: string;
  readonly printConfig?: boolean;
};

const HELP = `
Every setting can be a flag, an environment variable or a key of the configuration file: --data-directory,
GRAVEYAR_DATA_DIRECTORY, "dataDirectory". Flags override the environment, which overrides the file, which
overrides the defaults.

Examples:
  graveyar serve
  graveyar serve --data-directory /var/lib/graveyar --host 10.0.0.1 --tls-directory tls
  GRAVEYAR_PORT=5000 graveyar serve --config graveyar.json
  graveyar serve --print-config > graveyar.json

On SIGTERM or SIGINT, or when its terminal is closed, the server finishes the calls in progress and exits with 0. A second SIGTERM
or SIGINT ends it at once. It reads the TLS files again when they change, and on SIGHUP.`;

export function addServeCommand(program: Command, terminal: Terminal): void {
  const command = program.command('serve').description('run a server').addHelpText('after', HELP);
  for (const key of SETTING_KEYS) {
    const { description, fallback, flagless } = settingOf(key);
    if (flagless === true) continue;
    const standard = fallback === null ? '' : `, default ${fallback}`;
    command.addOption(optionOf(key, settingOf(key), `${description} (${variableOf(key)}${standard})`));
  }
  command.option('--config <path>', 'configuration file, in JSON (GRAVEYAR_CONFIG)');
  command.option('--print-config', 'print the effective settings as a configuration file, and exit');
  const flagWarnings = watchFlags(command);
  command.action((flags: ServeFlags) => serve(flags, flagWarnings(), terminal));
}

async function serve(flags: ServeFlags, flagWarnings: readonly string[], terminal: Terminal): Promise<void> {
  const { environment, stdout } = terminal;
  const warnings = new Set([...flagWarnings, ...serverVariables(environment).warnings]);
  const file = readFile(flags.config ?? environment['GRAVEYAR_CONFIG']);
  const settings = loadSettings({ flags, environment, file }, (warning) => warnings.add(warning));
  if (flags.printConfig === true) {
    for (const warning of warnings) terminal.stderr.write(`graveyar: ${warning}\n`);
    await write(stdout, printSettings(settings));
    return;
  }
  restartWithSettings(settings.memoryLimit);
  // This check runs before anything is logged, so that a machine that cannot run the server says so
  // in the first line.
  if (settings.storage !== 'cql') await (await import('../storage/files/directory/platform.ts')).requirePlatform();
  const logger = createLogger(settings, terminal);
  for (const warning of warnings) logger.warn(warning);
  const auditLogger = createLogger({ ...settings, logLevel: 'info' }, terminal);
  endOnUnhandledErrors(logger);
  // Loads RocksDB, so only the commands that need it import it.
  const { startServer } = await import('../server/start-server.ts');
  // This comes after the import, because V8 rejects all cached code once a flag has changed.
  tuneV8(settings.memoryLimit ?? availableMemory());
  const { clock, interrupted } = terminal;
  const onFatal = (error: unknown): never => endProcess(logger, error);
  let { authentication } = settings;
  const start = (fatalError: StoreError | null): Promise<Stoppable> =>
    startServer(
      { ...settings, authentication },
      { logger, auditLogger, clock, environment, interrupted, onFatal, fatalError },
    );
  let next: Next = { kind: 'again', fatalError: null };
  let running: Stoppable | null = null;
  const stopReloading = terminal.onReload?.(() => {
    logger.info('SIGHUP: reading the TLS files again');
    void running?.reload();
  });
  try {
    while (next.kind === 'again') {
      const { fatalError, isSecured = false } = next;
      authentication ||= isSecured;
      const server = await start(fatalError).catch((error: unknown) => {
        // Damage may show only when the member applies the end of its log. Other members can repair
        // it; a single node fails again, with the same error.
        if (fatalError !== null || !isHealable(error)) throw error;
        return start(error);
      });
      running = server;
      next = await runUntilSignal(server, { logger, clock, graceMillis: settings.gracePeriod, interrupted });
    }
  } catch (error) {
    // A start that waited for free disk space was interrupted.
    if (!interrupted.aborted || error !== interrupted.reason) throw error;
  } finally {
    stopReloading?.();
  }
}

function readFile(path: string | undefined): SettingsSources['file'] {
  if (path === undefined) return null;
  let bytes: Buffer;
  try {
    bytes = readFileSync(path);
  } catch (error) {
    throw new CommandFailure(`cannot read the configuration file: ${(error as Error).message}`, EXIT.usage);
  }
  const text = decodeText(bytes);
  if (text === null) throw new CommandFailure(`${path} is not valid UTF-8`, EXIT.usage);
  return { path, text };
}

function createLogger(settings: Settings, { stderr }: Terminal): Logger {
  const { logLevel, logFormat } = settings;
  const format = logFormat === 'auto' ? (stderr.isTTY === true ? 'pretty' : 'json') : logFormat;
  return createPinoLogger({ level: logLevel, format });
}
