#!/usr/bin/env node
/** The process of the operator: settings, logging, signals and exit codes. */
import { SettingsError } from '../src/runtime/config/settings-error.ts';
import { BUILD_VERSION } from '../src/lib/build-info.ts';
import { keepProcessAlive, systemClock } from '../src/lib/clock.ts';
import { createPinoLogger } from '../src/runtime/telemetry/pino-logger.ts';
import { LeaseLost } from './kubernetes/lease-election.ts';
import { runOperator } from './run-operator.ts';
import { loadOperatorSettings, operatorVariables, parseArguments } from './settings.ts';
import type { OperatorSettings } from './settings.ts';

const EXIT = { failed: 1, usage: 2 } as const;

const stopping = new AbortController();
for (const signal of ['SIGINT', 'SIGTERM'] as const) {
  process.once(signal, () => {
    stopping.abort(new Error(signal));
  });
}

const warnings = new Set(operatorVariables(process.env).warnings);
const settings = readSettings();
if (settings !== null) await run(settings);

/** Returns null if the process should exit, after printing help, the version or errors. */
function readSettings(): OperatorSettings | null {
  try {
    const parsed = parseArguments(process.argv.slice(2), BUILD_VERSION);
    if (parsed.kind === 'run') {
      for (const warning of parsed.warnings) warnings.add(warning);
      return loadOperatorSettings(parsed.flags, process.env, (warning) => warnings.add(warning));
    }
    process.stdout.write(parsed.text);
  } catch (error) {
    if (!(error instanceof SettingsError)) throw error;
    for (const problem of error.problems) process.stderr.write(`graveyar-db-operator: ${problem}\n`);
    process.exitCode = EXIT.usage;
  }
  return null;
}

async function run(settings: OperatorSettings): Promise<void> {
  const { logLevel, logFormat } = settings;
  const format = logFormat === 'auto' ? (process.stderr.isTTY ? 'pretty' : 'json') : logFormat;
  const logger = createPinoLogger({ level: logLevel, format });
  for (const warning of warnings) logger.warn(warning);
  const release = keepProcessAlive();
  process.once('uncaughtException', (error) => {
    logger.fatal('the operator failed', { error });
    process.exit(EXIT.failed);
  });
  try {
    await runOperator(settings, { logger, clock: systemClock, version: BUILD_VERSION, stopping: stopping.signal });
    // Only closing connections are left.
    process.exit(0);
  } catch (error) {
    logger.fatal(
      error instanceof LeaseLost ? 'lost the lease; another operator may be active' : 'the operator failed',
      { error },
    );
    process.exit(EXIT.failed);
  } finally {
    release();
  }
}
