// The README's first commands in a fresh clone.
import { cpSync, existsSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { listFiles, ROOT } from '../../tooling/source-tree.ts';
import { copySources, OLD_NODES, oldNodeShell, run, userShell } from './sources.ts';

// It takes over 30 s, because it installs all dependencies.
it('npm test installs what it needs, and only the first time', async () => {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  const clone = join(path, 'clone');
  for (const file of listFiles()) cpSync(join(ROOT, file), join(clone, file));
  const env = userShell(path);
  const test = () => run(clone, env, 'npm', 'test', '--', 'test/unit/lib/collections/');

  expect(await test()).toMatch(/\n[1-9]\d* passed, 0 failed\n$/);
  const marker = join(clone, 'node_modules', 'marker');
  writeFileSync(marker, '');
  expect(await test()).toMatch(/\n[1-9]\d* passed, 0 failed\n$/);
  expect(existsSync(marker)).toBe(true);
});

it('npm ci has nothing to warn of', async () => {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  copySources(path);
  const output = await run(path, userShell(path), 'sh', '-c', 'npm ci --dry-run --loglevel=warn 2>&1');
  expect(output).toMatch(/added \d+ packages/);
  expect(output).not.toContain('npm warn');
});

it.each(OLD_NODES)('the scripts say in one sentence that Node %s is too old', async (version) => {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  for (const file of listFiles()) cpSync(join(ROOT, file), join(path, file));
  const env = await oldNodeShell(path, version);
  for (const script of ['prepare', 'start', 'graveyar', 'test']) {
    await expect(run(path, env, 'npm', 'run', '--silent', script)).rejects.toMatchObject({
      code: 1,
      stdout: '',
      stderr: `graveyar: needs Node 26.15 or later, but this is Node ${version}\n`,
    });
  }
});
