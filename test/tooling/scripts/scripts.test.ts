// The scripts say what they would run, and refuse a run that cannot work before its first test.
import { spawnSync } from 'node:child_process';
import { chownSync, cpSync, mkdirSync, mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { expect, it } from 'vitest';
import { SYSTEM_FILES } from '../selection/system-files.ts';
import { ROOT } from '../source-tree.ts';

const withoutPrograms = (...args: string[]) =>
  spawnSync(process.execPath, args, { cwd: import.meta.dirname, env: { PATH: '' }, encoding: 'utf8' });

it.each([
  [
    ['prerequisites.ts'],
    /Debian.*Go 1\.27.*micromamba.*Java 25.*Python 3\.15.*GCC 16.*C compiler.*FUSE.*\n0 passed, 11 failed\n$/s,
  ],
  [['run-long.ts', 'faults', 'chaos-cql'], /Java 25.*Maven.*micromamba.*\n0 passed, 3 failed\n$/s],
])('%j names all that is missing', (args, output) => {
  const { status, stdout } = withoutPrograms(...args);
  expect(stdout).toMatch(output);
  expect(status).toBe(1);
});

it.each([
  ['java', 'Java 25', 'openjdk 17.0.18 2026-01-20', 'openjdk 25 2025-09-16'],
  ['mvn', 'Maven 3.10', 'Apache Maven 3.9.11', 'Apache Maven 3.10.3'],
  ['go', 'Go 1.27', 'go version go1.26.9 linux/amd64', 'go version go1.28.0 linux/amd64'],
  ['python3', 'Python 3.15', '3.9.18 (main)', '3.15.0 (main)'],
  ['cc', 'GCC 16', '#define __GNUC__ 12', '#define __GNUC__ 16'],
  ['cargo', 'Rust 1.100', 'cargo 1.99.0', 'cargo 1.100.1'],
])('refuses a %s that is older than %s', (program, wanted, older, recent) => {
  using bin = mkdtempDisposableSync(join(tmpdir(), 'graveyar-versions-'));
  const missingWith = (version: string): string => {
    writeFileSync(join(bin.path, program), `#!/bin/sh\necho '${version}'\n`, { mode: 0o755 });
    const options = { cwd: import.meta.dirname, env: { PATH: bin.path }, encoding: 'utf8' } as const;
    return spawnSync(process.execPath, ['run-long.ts', 'kurrent', 'power'], options).stdout;
  };
  expect(missingWith(older)).toContain(wanted);
  const others = missingWith(recent);
  expect(others).toContain('These tests cannot run');
  expect(others).not.toContain(wanted);
});

it('lists the parts of the long tier for an unknown one', () => {
  const { status, stdout } = withoutPrograms('run-long.ts', 'faults', 'cassandra');
  expect(stdout).toContain('there is no part "cassandra"; the parts are faults, ');
  expect(status).toBe(2);
});

it.each(['0/4', '5/4', '1/100', '2', '1/2/3'])('refuses the part %s', (part) => {
  const { status, stderr } = withoutPrograms('run-all.ts', '--list', '--part', part);
  expect(stderr).toContain(`argument '${part}' is invalid. It must be like 2/4`);
  expect(status).toBe(1);
});

it('lists the same files in parts as in one piece', () => {
  const list = (...args: string[]): string[] =>
    withoutPrograms('run-all.ts', '--list', ...args)
      .stdout.split('\n')
      .filter((line) => line !== '');
  expect(list()).toContain('test/acceptance/e2e/kubernetes.test.ts');
  expect([...list('--part', '1/2'), ...list('--part', '2/2')].sort()).toEqual(list().sort());
});

it('prints the selection of CI, and how to run the rest', () => {
  const options = { env: { ...process.env, TEST_BASE: 'HEAD' }, cwd: ROOT, encoding: 'utf8' } as const;
  const { status, stdout } = spawnSync('bash', ['.ci/run', '--list'], options);
  expect(stdout).toMatch(/^core +\d+ s {2}test\/acceptance\/e2e\/killed-leader\.test\.ts$/m);
  expect(status).toBe(0);
  const [, count, command = ''] = /leaves out (\d+) files\. To run them: (.*)/.exec(stdout) ?? [];
  expect(command).toBe('TEST_BASE=HEAD npm run test:selected -- --rest');
  const pathsOf = (text: string): string[] => text.match(/(?<= s {2})test\/.*/g) ?? [];
  const rest = pathsOf(spawnSync('bash', ['-c', `${command} --list`], options).stdout);
  expect(rest).toHaveLength(Number(count));
  expect([...pathsOf(stdout), ...rest].sort()).toEqual(SYSTEM_FILES.map(({ path }) => path));
});

it.each([
  { quick: '4 passed, 0 failed', code: 0, end: /selected\n2 passed, 0 failed\n\n6 passed, 0 failed\n$/ },
  { quick: '3 passed, 1 failed', code: 1, end: /1 failed\nnpm test has failed, .*\n\n3 passed, 1 failed\n$/ },
  { quick: 'a crash', code: 1, end: /a crash\nnpm test has failed, .*\n\n0 passed, 1 failed\n$/ },
])('CI goes on only if npm test passes: $quick', ({ quick, code, end }) => {
  // The real script runs in a repository whose npm and Node only print.
  using clone = mkdtempDisposableSync(join(tmpdir(), 'graveyar-ci-'));
  const bin = join(clone.path, 'node_modules/.bin');
  mkdirSync(bin, { recursive: true });
  cpSync(join(ROOT, '.ci'), join(clone.path, '.ci'), { recursive: true });
  const npm = `case "$*" in
    test) [ -O . ] || exit 9; echo '${quick}'; exit ${code} ;;
    'run test:selected') printf 'selected\\n2 passed, 0 failed\\n' ;;
  esac`;
  for (const [name, text] of Object.entries({ npm, node: '' })) {
    writeFileSync(join(bin, name), `#!/bin/sh\n${text}\n`, { mode: 0o755 });
  }
  // On GitHub, root works in a clone of another user. Git would refuse a copy with that owner.
  if (process.getuid?.() === 0) chownSync(clone.path, 1001, 1001);
  const env = { PATH: `${bin}${delimiter}${process.env['PATH'] ?? ''}`, TEST_SEED: '1' };
  const { status, stdout } = spawnSync('bash', ['.ci/run'], { cwd: clone.path, env, encoding: 'utf8' });
  expect(stdout).toMatch(end);
  expect(status).toBe(code);
});
