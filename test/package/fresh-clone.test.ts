// The README's `npm test` as the first command in a fresh clone, on the oldest supported Node.
import { cpSync, existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { listFiles, ROOT } from '../tooling/source-tree.ts';
import { run, userShell, VERSIONS } from './sources.ts';

// It takes over 30 s, because it installs all dependencies.
it('npm test installs what it needs, and only the first time', async () => {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  const clone = join(path, 'clone');
  for (const file of listFiles()) cpSync(join(ROOT, file), join(clone, file));
  const env = userShell(VERSIONS[0], path);
  const test = () => run(clone, env, 'npm', 'test', '--', 'test/unit/lib/collections/');

  expect(await test()).toMatch(/\n[1-9]\d* passed, 0 failed\n$/);
  const marker = join(clone, 'node_modules', 'marker');
  writeFileSync(marker, '');
  expect(await test()).toMatch(/\n[1-9]\d* passed, 0 failed\n$/);
  expect(existsSync(marker)).toBe(true);
});
