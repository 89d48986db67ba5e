// The version and the commit, in each layout that git and the build produce.
import { execFileSync } from 'node:child_process';
import { mkdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { BUILD, readBuildInfo } from '../../../src/lib/build-info.ts';
import { runGraveyar } from '../../support/processes/server-process.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { IS_CLONE, ROOT } from '../../tooling/source-tree.ts';

async function sources(): Promise<string> {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  writeFileSync(join(path, 'package.json'), JSON.stringify({ name: 'graveyar_db', version: '7.1.0' }));
  return path;
}

function git(cwd: string, ...args: string[]): string {
  const identity = ['-c', 'user.name=test', '-c', 'user.email=test@example.com', '-c', 'commit.gpgsign=false'];
  return execFileSync('git', [...identity, ...args], { cwd, encoding: 'utf8', stdio: 'pipe' });
}

// Whoever has unpacked an archive may have no git.
it.runIf(IS_CLONE)('finds the commit of a branch, a packed branch, a worktree and a detached head', async () => {
  const root = await sources();
  expect(readBuildInfo(root)).toEqual({ version: '7.1.0', commit: 'unknown' });
  git(root, 'init');
  git(root, 'add', '.');
  git(root, 'commit', '-m', 'first');
  const commit = git(root, 'rev-parse', 'HEAD').slice(0, 12);
  for (const step of [['status'], ['pack-refs', '--all'], ['worktree', 'add', 'linked'], ['checkout', '--detach']]) {
    git(root, ...step);
    expect(readBuildInfo(root), step.join(' ')).toEqual({ version: '7.1.0', commit });
  }
  expect(readBuildInfo(join(root, 'linked'))).toEqual({ version: '7.1.0', commit });
});

it.each([
  [[], BUILD.commit],
  [['abcdef0'], 'abcdef0'],
])('finds the commit that the build has stamped, given %j', async (args, commit) => {
  const root = await sources();
  mkdirSync(join(root, 'dist'));
  execFileSync(process.execPath, [join(ROOT, 'src/build/stamp-commit.ts'), ...args], { cwd: root });
  expect(readBuildInfo(join(root, 'dist'))).toEqual({ version: '7.1.0', commit });
});

it('prints both for --version', async () => {
  const commit = IS_CLONE ? git(ROOT, 'rev-parse', 'HEAD').slice(0, 12) : 'unknown';
  const { code, stdout } = await runGraveyar(['--version']);
  expect([code, stdout]).toEqual([0, `graveyar ${BUILD.version} (commit ${commit})\n`]);
  expect(BUILD.version).toMatch(/^\d+\.\d+\.\d+$/);
});
