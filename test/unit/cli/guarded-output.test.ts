// No control character reaches a terminal raw, and data for programs stays exact.
import { PassThrough, Readable } from 'node:stream';
import { expect, it } from 'vitest';
import { unguarded, withGuardedOutput } from '../../../src/cli/guarded-output.ts';
import { renderTable } from '../../../src/cli/table.ts';
import { write, writeJson } from '../../../src/cli/terminal.ts';
import type { Terminal } from '../../../src/cli/terminal.ts';
import { systemClock } from '../../../src/lib/clock.ts';

const HOSTILE = 'é\u001b[2K\r\u009b\u202e\u2066\u2028';
const ESCAPED = 'é\\u001b[2K\\r\\u009b\\u202e\\u2066\\u2028';

function guardedTerminal(isTTY: boolean): Terminal & { shown: () => unknown } {
  const stream = Object.assign(new PassThrough({ encoding: 'utf8' }), { isTTY });
  const rest = { environment: {}, clock: systemClock, interrupted: new AbortController().signal };
  const terminal = withGuardedOutput({ stdin: Readable.from([]), stdout: stream, stderr: stream, ...rest });
  return { ...terminal, shown: (): unknown => stream.read() };
}

it.each([true, false])('escapes text on both streams; terminal: %s', async (isTTY) => {
  const { stdout, stderr, shown } = guardedTerminal(isTTY);
  await write(stdout, `${HOSTILE}\n`);
  stderr.write(`\t${HOSTILE}\n`);
  await writeJson(stdout, { a: HOSTILE });
  expect(shown()).toBe(`${ESCAPED}\n\t${ESCAPED}\n{"a":"${ESCAPED}"}\n`);
  unguarded(stderr).write('\u001b[2K');
  expect(shown()).toBe('\u001b[2K');
});

it.each([
  [true, '{"data":"\\u202e"}\n'],
  [false, '{"data":"\u202e"}\n'],
])('escapes the line of an event only for a terminal: %s', async (isTTY, expected) => {
  const { stdout, shown } = guardedTerminal(isTTY);
  await write(stdout, '{"data":"\u202e"}\n');
  expect(shown()).toBe(expected);
});

it('keeps each row of a table in one line, and its columns aligned', () => {
  expect(renderTable([{ title: 'a' }, { title: 'b' }], [['\n\u009b', 'x']])).toBe('a         b\n\\n\\u009b  x');
});
