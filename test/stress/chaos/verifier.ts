/**
 * `--verify`: runs `graveyar verify` beside the other clients. An honest store must pass.
 */
import { join } from 'node:path';
import { systemClock } from '../../../src/lib/clock.ts';
import { onAbort } from '../../../src/lib/flow/abort.ts';
import { runInProcess } from '../../support/processes/in-process.ts';
import type { RunOptions } from './run.ts';

/** Faults that take the majority may last any time, and `pauses/` judges the others. */
const FLAGS = ['--duration=1d', '--max-pause=1d', '--rate=40', '--json'];

/** Asks for the verdict when the signal is aborted, and rejects unless the run has passed. */
export async function runVerifier(
  { directory, onEvent }: RunOptions,
  addresses: readonly string[],
  signal: AbortSignal,
): Promise<void> {
  const interrupted = new AbortController();
  onAbort(signal, () => interrupted.abort('SIGINT'));
  const words = ['verify', `--address=${addresses.join()}`, `--state=${join(directory, 'verifier')}`, ...FLAGS];
  const { code, stdout, stderr } = await runInProcess(words, [], {}, systemClock, interrupted.signal);
  onEvent(`the verifier: ${stdout.trim()}`);
  if (code !== 0) throw new Error(`the verifier exits with ${code}: ${stdout}${stderr.slice(-1000)}`);
}
