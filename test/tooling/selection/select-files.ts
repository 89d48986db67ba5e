/**
 * Which files of `npm run test:system` CI runs for a change. The result depends only on the
 * commits, the rules and the table of times: never on the clock, the machine or the seed.
 */
import { hash } from 'node:crypto';
import { dirname } from 'node:path';
import { usersAmong } from '../uses.ts';
import type { Change } from './changes.ts';
import { BUDGET_SECONDS, CORE, ROTATION_SECONDS, SUITES } from './rules.ts';
import { SYSTEM_FILES } from './system-files.ts';
import type { SystemFile } from './system-files.ts';

/** Why a file runs, in the order in which the budget is spent. */
export const REASONS = ['core', 'new', 'changed', 'paths', 'rotation'] as const;

export interface SelectedFile extends SystemFile {
  readonly reason: (typeof REASONS)[number];
}

const PATHS = SYSTEM_FILES.map(({ path }) => path);
const usersOf = usersAmong(PATHS);

const isBelow = (path: string, prefixes: readonly string[]): boolean =>
  prefixes.some((prefix) => path.startsWith(prefix));

/** The tests that load a file of `test`. Programs and fixtures belong to the tests beside them. */
function testsOfSharedFile(shared: string): string[] {
  let tests = usersOf((path) => path === shared);
  for (
    let folder = dirname(shared);
    tests.length === 0 && !/^test(\/acceptance|\/stress)?$/.test(folder);
    folder = dirname(folder)
  ) {
    tests = PATHS.filter((path) => path.startsWith(`${folder}/`));
  }
  return tests;
}

/** The tests that these changed files select, apart from changed tests themselves. */
function testsOfPaths(changed: readonly string[]): string[] {
  const files = changed.filter((path) => !/^(src|operator|test)\/.*\.md$|\.test\.ts$/.test(path));
  const suites = SUITES.filter(({ paths }) => files.some((file) => isBelow(file, paths)));
  const prefixes = suites.flatMap(({ tests }) => tests.map((test) => `test/${test}`));
  return [
    ...PATHS.filter((path) => isBelow(path, prefixes)),
    ...files.filter((path) => path.startsWith('test/')).flatMap(testsOfSharedFile),
  ];
}

/**
 * Selects among `files`. Only the core and new files may exceed the budget. A file that does not
 * fit is left out, and smaller ones may still follow it.
 */
export function selectFiles({ head, commits }: Change, files = SYSTEM_FILES, budget = BUDGET_SECONDS): SelectedFile[] {
  // Among files of equal rank, each commit prefers others.
  const shuffled = files
    .map((file) => ({ file, rank: hash('sha256', `${head} ${file.path}`) }))
    .sort((a, b) => (a.rank < b.rank ? -1 : 1))
    .map(({ file }) => file);
  const selected = new Map<string, SelectedFile>();
  let seconds = 0;
  const take = (reason: SelectedFile['reason'], limit: number, isWanted: (file: SystemFile) => boolean): void => {
    for (const file of shuffled.filter(isWanted)) {
      if (selected.has(file.path) || seconds + file.seconds > limit) continue;
      selected.set(file.path, { ...file, reason });
      seconds += file.seconds;
    }
  };
  take('core', Infinity, ({ path }) => CORE.includes(path));
  take('new', Infinity, ({ isNew }) => isNew);
  for (const paths of commits) take('changed', budget, ({ path }) => paths.includes(path));
  for (const tests of commits.map(testsOfPaths)) {
    take('paths', budget - ROTATION_SECONDS, ({ path }) => tests.includes(path));
  }
  take('rotation', budget, () => true);
  return [...selected.values()];
}
