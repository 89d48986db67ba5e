// The selection with real commits: what it reads from git, and whether it finds past faults.
import { execFileSync } from 'node:child_process';
import { mkdirSync, renameSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { PROJECTS } from '../../vitest.config.ts';
import { ROOT } from '../source-tree.ts';
import { DEFAULT_COMMITS, readChange } from './changes.ts';
import { selectFiles } from './select-files.ts';

const git = (cwd: string, ...args: string[]): string => execFileSync('git', args, { cwd, encoding: 'utf8' }).trim();
const linesOf = (text: string): string[] => text.split('\n').filter((line) => line !== '');

it('reads the commits since a base, or the last ones, without a remote', async () => {
  const { path: root, remove } = await temporaryDirectory();
  onTestFinished(remove);
  const commit = (): void => {
    git(root, 'add', '--all');
    const author = ['-c', 'user.name=test', '-c', 'user.email=test@example.com', '-c', 'commit.gpgsign=false'];
    git(root, ...author, 'commit', '--quiet', '--allow-empty', '--message', 'test');
  };
  git(root, 'init', '--quiet');
  mkdirSync(join(root, 'src'));
  writeFileSync(join(root, 'src/ä b.ts'), 'text');
  commit();
  renameSync(join(root, 'src/ä b.ts'), join(root, 'src/c.ts'));
  commit();
  commit();
  writeFileSync(join(root, 'uncommitted.ts'), '');

  const all = [[], ['src/c.ts', 'src/ä b.ts'], ['src/ä b.ts']];
  expect(readChange('', root)).toEqual({ head: git(root, 'rev-parse', 'HEAD'), commits: all });
  expect(readChange('HEAD~2', root).commits).toEqual(all.slice(0, 2));
  expect(readChange('HEAD', root).commits).toEqual([]);
  for (const base of ['nowhere', '--all']) expect(() => readChange(base, root)).toThrow(`TEST_BASE="${base}"`);

  for (let count = all.length; count < DEFAULT_COMMITS; count++) commit();
  expect(readChange('', root).commits.at(-1)).toEqual(all[2]);
  commit();
  expect(readChange('', root).commits.at(-1)).toEqual(all[1]);
});

/** Returns a function that gives today's path of a file of the commit. */
function renamesSince(commit: string): (path: string) => string {
  const log = git(
    ROOT,
    'log',
    '--reverse',
    '-M',
    '-l0',
    '--diff-filter=R',
    '--name-status',
    '--format=',
    `${commit}..`,
  );
  const renames = linesOf(log).map((line) => line.split('\t'));
  return (path) => renames.reduce((now, [, from, to = '']) => (now === from ? to : now), path);
}

it('selects the tests of at least 24 of the last 30 fixes of 0.7.0 from their product files', () => {
  const renamed = renamesSince('f37e2640');
  const fixes = linesOf(git(ROOT, 'log', '--format=%H %s', '--max-count=300', 'f37e2640'))
    .filter((line) => /^\w+ fix[(:!]/.test(line))
    .map((line) => {
      const head = line.slice(0, line.indexOf(' '));
      const paths = linesOf(git(ROOT, 'show', '--format=', '--name-only', '--diff-filter=d', head)).map(renamed);
      return { line, head, paths, tests: paths.filter((path) => path.endsWith('.test.ts')) };
    })
    .filter(({ tests }) => tests.length > 0)
    .slice(0, 30);
  // A test keeps its name when it moves to another tier.
  const nameOf = (path: string): string => path.replace(/(\.(quick|slow|system|long))?\.test\.ts$/, '');
  const quick = PROJECTS.filter(({ name }) => ['quick', 'isolated', 'tidy'].includes(name));

  const missed = fixes.flatMap(({ line, head, paths, tests }) => {
    const product = paths.filter((path) => /^(src|operator|charts|proto)\//.test(path));
    const selected = selectFiles({ head, commits: [product] }).filter(({ reason }) => /core|paths/.test(reason));
    const names = [...quick.flatMap(({ include }) => include), ...selected.map(({ path }) => path)].map(nameOf);
    // A fix counts only if all its tests run, apart from those of the long tier.
    const lacking = tests.filter((path) => !names.includes(nameOf(path)));
    const isFound =
      lacking.length < tests.length && lacking.every((path) => /\.long\.|^test\/acceptance\/cql\//.test(path));
    return isFound ? [] : [`${line}: ${lacking.join(', ')}`];
  });
  console.log(`${fixes.length - missed.length} of ${fixes.length} are found; missed:\n${missed.join('\n')}`);
  expect(fixes).toHaveLength(30);
  expect(fixes.length - missed.length).toBeGreaterThanOrEqual(24);
});
