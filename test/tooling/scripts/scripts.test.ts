// The scripts refuse a run that cannot work before they start its first test.
import { spawnSync } from 'node:child_process';
import { expect, it } from 'vitest';

const withoutPrograms = (...args: string[]) =>
  spawnSync(process.execPath, args, { cwd: import.meta.dirname, env: { PATH: '' }, encoding: 'utf8' });

it.each([
  [['prerequisites.ts'], /Debian.*Go .*micromamba.*Java 17.*Python 3.*C compiler.*\n0 passed, 10 failed\n$/s],
  [['run-long.ts', 'faults', 'chaos-cql'], /Java 17.*Maven.*\n0 passed, 2 failed\n$/s],
])('%j names all that is missing', (args, output) => {
  const { status, stdout } = withoutPrograms(...args);
  expect(stdout).toMatch(output);
  expect(status).toBe(1);
});

it('lists the parts of the long tier for an unknown one', () => {
  const { status, stdout } = withoutPrograms('run-long.ts', 'faults', 'cassandra');
  expect(stdout).toContain('there is no part "cassandra"; the parts are faults, ');
  expect(status).toBe(2);
});
