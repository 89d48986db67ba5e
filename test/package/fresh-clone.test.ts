// The README's first commands in a fresh clone, on the versions of Node that users have.
import { cpSync, existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { isRecentNode } from '../../src/cli/start/required-node.ts';
import { temporaryDirectory } from '../support/temporary-directory.ts';
import { listFiles, ROOT } from '../tooling/source-tree.ts';
import { copySources, run, userShell, VERSIONS } from './sources.ts';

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

it.each(['22.19.0', VERSIONS[2]])('npm ci has nothing to warn of on Node %s', async (version) => {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  copySources(path);
  const output = await run(path, userShell(version, path), 'sh', '-c', 'npm ci --dry-run --loglevel=warn 2>&1');
  expect(output).toMatch(/added \d+ packages/);
  expect(output).not.toContain('npm warn');
});

it.each([VERSIONS[2], '24.12.0', '24.11.1'])('npm ci without the pinned Node tries Node %s', async (version) => {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  copySources(path);
  // The other dependencies would only take time.
  const { type, scripts, allowScripts, devDependencies } = JSON.parse(
    readFileSync(join(path, 'package.json'), 'utf8'),
  ) as Record<string, Record<string, string>>;
  const pinned = { 'pinned-node': devDependencies?.['pinned-node'] };
  writeFileSync(join(path, 'package.json'), JSON.stringify({ type, scripts, allowScripts, devDependencies: pinned }));
  // The script of the package `node` fails like this if npm lacks the version for the platform.
  const preload = `if (process.argv[1].includes('installArchSpecificPackage')) process.exit(1);
    Object.defineProperty(process.versions, 'node', { value: '${version}' });`;
  writeFileSync(join(path, 'preload.cjs'), preload);
  const shell = userShell(VERSIONS[2], path);
  await run(path, shell, 'npm', 'install', '--package-lock-only', '--ignore-scripts');
  const installed = run(path, { ...shell, NODE_OPTIONS: `--require "${path}/preload.cjs"` }, 'npm', 'ci');

  if (isRecentNode(version)) {
    await installed;
    expect(await run(path, shell, 'node_modules/.bin/node', '-p', 'process.execPath')).toBe(`${process.execPath}\n`);
  } else await expect(installed).rejects.toThrow(`Node ${version} is too old. Install Node 24.12 or later`);
});
