/**
 * Runs a command in this process, which is much cheaper than starting the program.
 */
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import type { runProgram } from '../../src/cli/program.ts';
import { systemClock } from '../../src/lib/clock.ts';

/** Runs the CLI of the sources below `root`. Resolves with its exit code and its output. */
export async function runCli(
  root: string,
  args: readonly string[],
  environment: Readonly<Record<string, string>> = {},
): Promise<{ code: number; stdout: string; stderr: string }> {
  const program = (await import(join(root, 'src/cli/program.ts'))) as { runProgram: typeof runProgram };
  const output = { stdout: '', stderr: '' };
  const collect = (name: keyof typeof output): PassThrough =>
    new PassThrough().on('data', (chunk: Buffer) => (output[name] += chunk.toString()));
  const streams = { stdin: new PassThrough().end(), stdout: collect('stdout'), stderr: collect('stderr') };
  const interrupted = new AbortController().signal;
  const code = await program.runProgram(args, { ...streams, environment, clock: systemClock, interrupted });
  return { code, ...output };
}
