#!/usr/bin/env node
/**
 * Entry point of the `graveyar` command. Passes the process's streams and signals to the program
 * and exits with its exit code. Its static imports must parse on an old Node, or the check of the
 * version would not run.
 */
import './cli/start/required-node.js';
import { isatty } from 'node:tty';
import { loadProgram } from './cli/start/load-program.ts';
import { EXIT } from './runtime/exit/exit-code.ts';
import { keepProcessAlive, systemClock } from './lib/clock.ts';

// Before the program is loaded: restarting after that takes several times as long.
if (process.argv[2] === 'serve') (await import('./server/resources/start-settings.ts')).restartWithSettings(null);
// Before there are signal handlers: a signal in the meantime ends the process.
const { exitDespiteLeaks, runProgram } = await loadProgram(process.argv[2]);

const interrupted = new AbortController();
const interrupt = (signal: NodeJS.Signals): void => {
  if (!interrupted.signal.aborted) interrupted.abort(signal);
  // A second signal exits at once. `process.exit` still runs exit handlers, which the signal's
  // default action would skip. A server installs its own listener, which logs and exits.
  else if (process.listenerCount(signal) === 1) process.exit(signal === 'SIGINT' ? EXIT.interrupted : EXIT.terminated);
};
process.on('SIGINT', interrupt);
process.on('SIGTERM', interrupt);

const reloads = new Set<() => void>();
const terminals = [0, 1, 2].filter((descriptor) => isatty(descriptor));
// `isatty` is false for a closed terminal.
const isTerminalClosed = (): boolean => terminals.length > 0 && !terminals.some((descriptor) => isatty(descriptor));
// `on`, not `once`: a closing terminal may send SIGHUP twice, and the default action for the second
// would kill the process in the middle of its shutdown.
process.on('SIGHUP', () => {
  if (reloads.size === 0 || isTerminalClosed()) interrupted.abort('SIGHUP');
  else for (const reload of reloads) reload();
});

// When the reader closes the pipe (`graveyar read … | head`), the command is done. After SIGHUP the
// terminal is gone, so write errors are ignored while the command shuts down.
process.stdout.on('error', (error: NodeJS.ErrnoException) => {
  if (interrupted.signal.reason === 'SIGHUP') return;
  if (error.code === 'EPIPE') process.exit(EXIT.ok);
  process.stderr.write(`graveyar: cannot write to standard output: ${error.message}\n`);
  process.exit(EXIT.disk);
});

process.stderr.on('error', () => undefined);

// Timers do not keep the process alive. This does, until the command has an exit code.
const release = keepProcessAlive();
process.exitCode = await runProgram(process.argv.slice(2), {
  stdin: process.stdin,
  stdout: process.stdout,
  stderr: process.stderr,
  environment: process.env,
  clock: systemClock,
  interrupted: interrupted.signal,
  onReload: (listener) => {
    reloads.add(listener);
    return () => reloads.delete(listener);
  },
});
release();
exitDespiteLeaks(systemClock);
