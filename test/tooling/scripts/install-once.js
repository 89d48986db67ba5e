// The script `pretest`: installs the dependencies in a fresh clone, so that `npm test` works as the
// first command. It leaves an installation alone, because a server may be running from it. It is
// written in JavaScript, so that an old Node gets as far as the check of its version.
import '../../../src/cli/start/required-node.js';
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';

// npm writes the first file when an installation has ended. The second is a development dependency.
if (!existsSync('node_modules/.package-lock.json') || !existsSync('node_modules/vitest')) {
  console.log('The tests need their dependencies, so "npm ci" runs first.');
  const { status, error } = spawnSync('npm', ['ci', '--include=dev'], {
    stdio: 'inherit',
    shell: process.platform === 'win32',
  });
  if (error !== undefined) throw error;
  process.exitCode = status ?? 1;
}
