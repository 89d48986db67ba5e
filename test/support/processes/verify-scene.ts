/**
 * Runs `graveyar verify` in the process of the test, with a temporary state directory.
 */
import { onTestFinished } from 'vitest';
import { systemClock } from '../../../src/lib/clock.ts';
import type { Report } from '../../../src/tools/verify/verifier.ts';
import { temporaryDirectory } from '../temporary-directory.ts';
import { runInProcess } from './in-process.ts';

/** Each call of the result starts the command. `signal` sends it a signal. */
export async function verifierOf(address: string, environment: Readonly<Record<string, string>> = {}) {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  const start = (...flags: string[]) => {
    const signals = new AbortController();
    const words = ['verify', '--address', address, '--state', path, '--rate', '100', ...flags];
    const ended = runInProcess(words, [], environment, systemClock, signals.signal);
    const signal = (name: string) => {
      signals.abort(name);
      return ended;
    };
    onTestFinished(async () => {
      await signal('SIGTERM');
    });
    return { ended, signal };
  };
  return Object.assign(start, { path });
}

/** The exit code, and the report of a run with `--json`. */
export function outcomeOf({
  code,
  stdout,
  stderr,
}: Awaited<ReturnType<typeof runInProcess>>): Report & { code: number } {
  if (stdout === '') throw new Error(`there is no report, and the exit code is ${code}: ${stderr}`);
  return { code, ...(JSON.parse(stdout) as Report) };
}
