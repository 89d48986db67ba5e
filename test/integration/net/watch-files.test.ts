// A change of a file is reported, however it is made.
import { mkdirSync, renameSync, symlinkSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { beforeEach, expect, it, onTestFinished } from 'vitest';
import { systemClock } from '../../../src/lib/clock.ts';
import { watchFiles } from '../../../src/runtime/net/watch-files.ts';
import { eventually } from '../../support/eventually.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

let at: (name: string) => string;

beforeEach(async () => {
  const { path, remove } = await temporaryDirectory();
  at = (name) => join(path, name);
  return remove;
});

function replace(): void {
  writeFileSync(at('new'), 'new');
  renameSync(at('new'), at('tls.crt'));
}

function updateSecret(): void {
  mkdirSync(at('..2'), { recursive: true });
  symlinkSync('..2', at('..data_tmp'));
  renameSync(at('..data_tmp'), at('..data'));
}

it.each([
  ['written', () => writeFileSync(at('tls.crt'), 'new')],
  ['replaced', replace],
  ['updated as a part of a Secret', updateSecret],
])('reports each time that a file is %s, although another one cannot be watched', async (_, change) => {
  writeFileSync(at('tls.crt'), 'old');
  let reports = 0;
  onTestFinished(watchFiles([at('missing/ca.crt'), at('tls.crt')], systemClock, () => (reports += 1)));
  for (const times of [1, 2]) {
    change();
    await eventually('a report', () => reports >= times);
  }
  expect(reports).toBe(2);
});
