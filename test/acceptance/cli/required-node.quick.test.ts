// The command runs on exactly the versions of Node that its package names.
import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';
import { manifestIn, ROOT } from '../../../src/build/checkout.ts';

function checkOn(version: string): { status: number | null; stderr: string } {
  const program = `Object.defineProperty(process.versions, 'node', { value: '${version}' });
    import('./src/cli/start/required-node.js');`;
  return spawnSync(process.execPath, ['--eval', program], { cwd: ROOT, encoding: 'utf8' });
}

it.each(['26.15.0', '26.100.0', '27.0.0'])('accepts Node %s', (version) => {
  expect(manifestIn('.')).toMatchObject({ engines: { node: '>=26.15.0' } });
  expect(checkOn(version)).toMatchObject({ status: 0, stderr: '' });
});

it.each(['26.14.9', '26.2.0', '24.20.0'])('refuses Node %s in one sentence', (version) => {
  const stderr = `graveyar: needs Node 26.15 or later, but this is Node ${version}\n`;
  expect(checkOn(version)).toMatchObject({ status: 1, stderr });
});
