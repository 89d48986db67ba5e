/**
 * Runs a command of the CLI in the process of the test, which is far cheaper than starting one.
 */
import { PassThrough, Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { runProgram } from '../../../src/cli/program.ts';
import { systemClock } from '../../../src/lib/clock.ts';

/** `input`: the chunks of standard input. */
export async function runInProcess(
  args: readonly string[],
  input: Iterable<Uint8Array> = [],
  environment: Readonly<Record<string, string>> = {},
  clock = systemClock,
  interrupted = new AbortController().signal,
): Promise<{ code: number; stdout: string; stderr: string }> {
  const [stdout, stderr] = [new PassThrough(), new PassThrough()];
  const output = Promise.all([text(stdout), text(stderr)]);
  const terminal = { stdin: Readable.from(input), stdout, stderr, environment, clock, interrupted };
  const code = await runProgram(args, terminal);
  stdout.end();
  stderr.end();
  const [out, err] = await output;
  return { code, stdout: out, stderr: err };
}
