// A log in a file: a hung disk does not stop the caller, and no line is lost.
import { execFileSync } from 'node:child_process';
import { openSync, readFileSync } from 'node:fs';
import { expect, it, onTestFinished } from 'vitest';
import { yieldToEventLoop } from '../../../src/lib/clock.ts';
import { BackgroundLines, WAITING_CHARACTERS_MAX } from '../../../src/runtime/telemetry/log-output.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

it('waits for a hung file only beyond the limit, and goes on in order afterwards', async () => {
  const writes: string[] = [];
  let finish = (): void => undefined;
  const lines = new BackgroundLines({
    writeNow: (text) => void writes.push(`now ${text.length}`),
    writeLater: (text, done) => {
      writes.push(`later ${text}`);
      finish = done;
    },
  });
  lines.add('a');
  await yieldToEventLoop();
  lines.add('b'.repeat(WAITING_CHARACTERS_MAX));
  expect(writes).toEqual(['later a']);
  for (const line of ['b', 'c', 'd']) lines.add(line);
  finish();
  expect(writes).toEqual(['later a', `now ${WAITING_CHARACTERS_MAX + 1}`, 'later cd']);
});

it('leaves a file alone in the turn that logs, and writes its last lines at an exit', async () => {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  const program = `
    const { writeToStderr } = await import(${JSON.stringify(import.meta.resolve('../../../src/runtime/telemetry/log-output.ts'))});
    for (const line of ['one ', 'two']) writeToStderr(line);
    fs.writeSync(1, String(fs.fstatSync(2).size));
    process.exit();`;
  const stdio = ['ignore', 'pipe', openSync(`${path}/log`, 'a')] as const;
  const size = execFileSync(process.execPath, ['--input-type=module', '-e', program], { stdio: [...stdio] });
  expect([String(size), readFileSync(`${path}/log`, 'utf8')]).toEqual(['0', 'one two']);
});
