// The tests of the Go SDK, unchanged from its module. They need the ports 2111 to 2115.
import { execFile } from 'node:child_process';
import { cpSync, mkdirSync, symlinkSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { runGraveyar } from '../../support/processes/server-process.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { documented } from './documented.ts';
import { killAll, startMembers } from './members.ts';
import { BUILD_MILLIS, PROGRAMS, run } from './sdk-programs.ts';

const MODULE = 'github.com/kurrent-io/KurrentDB-Client-Go';
/** The first three only repeat other suites. */
const LEFT_OUT = '^Test(Streams|PersistentSubscriptions|Misc|OAuthAuthenticationSuite)$';

it('the suite of the Go SDK has the documented results', { timeout: BUILD_MILLIS }, async () => {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  const file = (name: string): string => join(path, name);
  const { Dir: module } = JSON.parse(await run(join(PROGRAMS, 'go'), ['go', 'mod', 'download', '-json', MODULE])) as {
    Dir: string;
  };
  await run(module, ['go', 'test', '-vet=off', '-c', '-o', file('suite'), './test']);
  // The tests find their files relative to their directory. Its certificates expire.
  await runGraveyar(['certs', 'create', file('own')]);
  const tls = {
    certificate: file('own/node-1/tls.crt'),
    key: file('own/node-1/tls.key'),
    authority: file('own/node-1/ca.crt'),
  };
  cpSync(tls.authority, file('certs/ca/ca.crt'));
  for (const name of ['resources', 'certs/untrusted-ca', 'certs/user-admin', 'certs/node1'])
    symlinkSync(join(module, name), file(name));
  mkdirSync(file('test'));
  for (const ports of [[2114], [2115], [2111, 2112, 2113]]) {
    const servers = await startMembers(path, ports, ports[0] === 2114 ? null : tls);
    onTestFinished(() => killAll(servers));
  }
  const output = await new Promise<string>((resolve) => {
    const args = ['-test.v', '-test.timeout=10m', `-test.skip=${LEFT_OUT}`];
    execFile(file('suite'), args, { cwd: file('test'), maxBuffer: 2 ** 28 }, (_, stdout, stderr) =>
      resolve(stdout + stderr),
    );
  });
  const all = [...output.matchAll(/--- (PASS|FAIL|SKIP): (\S+)/g)].map(([, result, name = '']) => ({ result, name }));
  const tests = all.filter(({ name }) => !all.some((other) => other.name.startsWith(`${name}/`)));
  const named = (wanted: string): string[] =>
    tests.filter(({ result }) => result === wanted).map(({ name }) => name.split('/').at(-1) ?? '');
  const errors = output.match(/(_test\.go:\d+|panic\w*):(.*\n){1,4}/g)?.join('');
  expect.soft(named('FAIL').sort(), errors).toEqual(
    documented('Go test')
      .map(([name]) => name)
      .sort(),
  );
  expect(['PASS', 'FAIL', 'SKIP'].map((result) => String(named(result).length))).toEqual(
    documented('Go 1.4.2')[0]?.slice(0, 3),
  );
});
