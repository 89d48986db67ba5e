/**
 * Runs a command in this process, which is much cheaper than starting the program.
 */
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import type { runProgram } from '../../src/cli/program.ts';
import { systemClock } from '../../src/lib/clock.ts';

/** Runs the CLI of the sources below `root`. Resolves with its exit code and standard output. */
export async function runCli(root: string, args: readonly string[]): Promise<{ code: number; stdout: string }> {
  const program = (await import(join(root, 'src/cli/program.ts'))) as { runProgram: typeof runProgram };
  let text = '';
  const stdout = new PassThrough().on('data', (chunk: Buffer) => (text += chunk.toString()));
  const streams = { stdin: new PassThrough().end(), stdout, stderr: new PassThrough().resume() };
  const interrupted = new AbortController().signal;
  const code = await program.runProgram(args, { ...streams, environment: {}, clock: systemClock, interrupted });
  return { code, stdout: text };
}
