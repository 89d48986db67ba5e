// The question before a command removes data.
import { PassThrough } from 'node:stream';
import { describe, expect, it } from 'vitest';
import { confirm } from '../../../src/cli/stream/confirm.ts';
import type { Terminal } from '../../../src/cli/terminal.ts';
import { EXIT } from '../../../src/runtime/exit/exit-code.ts';
import { systemClock } from '../../../src/lib/clock.ts';

/** A terminal on which the user has typed `keys`. */
function terminalWith(keys: string, interrupted = new AbortController().signal): Terminal {
  const stream = (): PassThrough & { isTTY: boolean } => Object.assign(new PassThrough(), { isTTY: true });
  const stdin = stream();
  stdin.write(keys);
  return { stdin, stdout: stream(), stderr: stream(), environment: {}, clock: systemClock, interrupted };
}

describe('the question', () => {
  it.each([
    ['n', 'n\r', EXIT.usage],
    ['Ctrl-C', '\u0003', EXIT.interrupted],
    ['Ctrl-D', '\u0004', EXIT.interrupted],
  ])('rejects without a stack trace after %s', async (_name, keys, exitCode) => {
    const failure = { name: 'CommandFailure', message: 'nothing was done', exitCode };
    await expect(confirm('Delete?', {}, terminalWith(keys))).rejects.toMatchObject(failure);
  });

  it('rejects with the signal that interrupts the command, and accepts y', async () => {
    await expect(confirm('Delete?', {}, terminalWith('', AbortSignal.abort('SIGTERM')))).rejects.toBe('SIGTERM');
    await confirm('Delete?', {}, terminalWith('y\r'));
  });
});
