/**
 * A program that answers each line of input with one line. It has a process group of its own, so
 * that Ctrl-C does not stop it before it has cleaned up. It must end when its input ends.
 */
import { spawn } from 'node:child_process';
import { createInterface } from 'node:readline';
import { within } from '../within.ts';

const ANSWER_MILLIS = 120_000;

export interface LineProgram {
  /** Sends the line, if any, after all earlier answers. Resolves with the next line of output. */
  ask(line?: string): Promise<string>;
  /** Ends the input, and waits for the end of the program. */
  end(): Promise<void>;
}

/** Starts the program. It gets the `descriptors` as its own, from number 3 on. */
export function startLineProgram(
  [program, ...args]: readonly [string, ...string[]],
  descriptors: readonly number[] = [],
): LineProgram {
  const name = [program, ...args].join(' ');
  const child = spawn(program, args, { stdio: ['pipe', 'pipe', 'inherit', ...descriptors], detached: true });
  const { stdin, stdout } = child;
  if (stdin === null || stdout === null) throw new Error(`cannot start ${name}`);
  const ended = new Promise((resolve) => child.once('close', resolve));
  // The missing answer reports a program that has ended.
  stdin.on('error', () => undefined);
  const answers = createInterface(stdout)[Symbol.asyncIterator]();
  const exchange = async (line?: string): Promise<string> => {
    if (line !== undefined) stdin.write(`${line}\n`);
    const answer = await within(ANSWER_MILLIS, `an answer of ${name}`, answers.next());
    if (answer.done === true) throw new Error(`${name} has ended without an answer`);
    return answer.value;
  };
  let newest = Promise.resolve('');
  return {
    ask: (line) => (newest = newest.then(() => exchange(line))),
    end: async () => {
      stdin.end();
      await within(ANSWER_MILLIS, `the end of ${name}`, ended);
    },
  };
}
