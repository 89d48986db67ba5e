// On a machine that cannot load the native addons, the server says so first and touches nothing.
import { existsSync } from 'node:fs';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { EXIT } from '../../../src/runtime/exit/exit-code.ts';
import { loadProblem, requirePlatform } from '../../../src/storage/files/directory/platform.ts';
import { runGraveyar } from '../../support/processes/server-process.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

it('serve and check name the cause in one line, and client commands run', { timeout: 180_000 }, async () => {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  const preload = join(path, 'no-addons.cjs');
  await writeFile(preload, `process.dlopen = () => { throw new Error('libstdc++.so.6: No such file or directory'); };`);
  await writeFile(join(path, 'identity.json'), '');
  const run = (...args: string[]) => runGraveyar(args, { env: { NODE_OPTIONS: `--require "${preload}"` } });

  for (const args of [
    ['serve', '--data-directory', join(path, 'data')],
    ['check', path],
  ]) {
    const { code, stderr } = await run(...args);
    expect(stderr).toMatch(
      /^graveyar: this machine \(.+\) cannot run the server .*libstdc\+\+\.so\.6.*container image.*\n$/,
    );
    expect(code).toBe(EXIT.failed);
  }
  expect(['data', 'lock'].filter((name) => existsSync(join(path, name)))).toEqual([]);
  // Nothing listens there: the command gets as far as the connection.
  expect((await run('read', 's', '--address', '127.0.0.1:1', '--timeout', '1s')).code).toBe(EXIT.unavailable);
});

it('names Windows, musl and old libraries', async () => {
  await expect(requirePlatform('win32')).rejects.toThrow(/cannot run the server.*Windows.*container image/);
  expect(loadProblem(new Error("Cannot find addon '.'\nCandidates:"))).toMatch(/^[^\n]*musl[^\n]*$/);
  const cause = new Error("version `GLIBCXX_3.4.30' not found");
  expect(loadProblem(new Error('Cannot load addon', { cause }))).toMatch(/GLIBCXX_3.4.30.*Debian 12/);
});
