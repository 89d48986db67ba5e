// The choice of slow and system files for a change, and the rules and the table behind it.
import { describe, expect, it } from 'vitest';
import { listFiles } from '../source-tree.ts';
import { BUDGET_SECONDS, CORE, QUICK_SECONDS, ROTATION_SECONDS, SUITES } from './rules.ts';
import { selectFiles } from './select-files.ts';
import { divide, secondsOf, SYSTEM_FILES } from './system-files.ts';
import type { SystemFile } from './system-files.ts';
import { TIMES, withMeasured } from './times.ts';

const pathsOf = (files: readonly SystemFile[]): string[] => files.map(({ path }) => path).sort();
const PATHS = pathsOf(SYSTEM_FILES);
const file = (path: string, seconds: number, isNew = false): SystemFile => ({ path, seconds, isNew });

/** The reason of each file that these commits select, the newest commit first. */
function reasons(commits: string[][], files = SYSTEM_FILES, budget = Infinity): Record<string, string> {
  return Object.fromEntries(selectFiles({ head: 'a', commits }, files, budget).map((one) => [one.path, one.reason]));
}

function selectedByPath(path: string): string[] {
  return Object.entries(reasons([[path]])).flatMap(([test, reason]) => (reason === 'paths' ? [test] : []));
}

describe('the selection', () => {
  const [crash, groups, page] = [
    'test/stress/crash/crash.test.ts',
    'test/acceptance/cli/groups.test.ts',
    'test/acceptance/page/page.test.ts',
  ];

  it('has the core and new files, even without a budget', () => {
    const files = [file(crash, 100), file('test/new.test.ts', 10, true), file(groups, 1)];
    expect(reasons([[groups]], files, 0)).toEqual({ [crash]: 'core', 'test/new.test.ts': 'new' });
  });

  it('has changed tests up to the budget, the newest first', () => {
    const files = [file(crash, 10), file(groups, 10), file(page, 10)];
    expect(reasons([[page], [groups]], files, 29)).toEqual({ [crash]: 'core', [page]: 'changed' });
    expect(reasons([[groups], [page]], files, 29)).toEqual({ [crash]: 'core', [groups]: 'changed' });
    expect(reasons([[page], [groups]], files, 30)).toMatchObject({ [page]: 'changed', [groups]: 'changed' });
  });

  it('prefers an older changed test to the suite of a newer commit', () => {
    const files = [file(groups, 500), file(page, 500)];
    expect(reasons([['src/web/history.ts'], [groups]], files, 999)).toEqual({ [groups]: 'changed' });
  });

  it('lets the suites leave time for the rotation', () => {
    const files = [file(page, 500), file(groups, ROTATION_SECONDS)];
    const within = (budget: number) => reasons([['src/web/history.ts']], files, budget);
    expect(within(500 + ROTATION_SECONDS)).toEqual({ [page]: 'paths', [groups]: 'rotation' });
    expect(Object.values(within(499 + ROTATION_SECONDS))).toEqual(['rotation']);
  });

  it.each([
    ['product code', 'operator/plan/plan.ts', 'test/stress/simulation/operator/plan-properties.test.ts'],
    ['a chart', 'charts/graveyar-db/values.yaml', 'test/acceptance/e2e/kubernetes.test.ts'],
    ['code that a test loads', 'test/acceptance/page/forget-tasks.ts', page],
    ['a program that a test starts', 'test/acceptance/e2e/run-kubernetes.ts', 'test/acceptance/e2e/kubernetes.test.ts'],
    ['a fixture', 'test/integration/cql/fixtures/new.json', 'test/integration/cql/differing-replicas.test.ts'],
  ])('follows a change of %s', (_, path, test) => {
    expect(selectedByPath(path)).toContain(test);
    expect(selectedByPath(path)).not.toContain(groups);
  });

  it.each(['src/web/README.md', 'test/unit/lib/gone.test.ts', 'LICENSE'])('has no suite for %s', (path) => {
    expect(selectedByPath(path)).toEqual([]);
  });

  it('is the same for the same commit, and gives every file its turn within the budget', () => {
    const known = SYSTEM_FILES.filter(({ isNew }) => !isNew);
    const select = (head: number) => selectFiles({ head: String(head), commits: [] }, known);
    const selections = Array.from({ length: 100 }, (_, head) => select(head));
    expect(select(0)).toEqual(selections[0]);
    expect(pathsOf(select(0))).not.toEqual(pathsOf(select(1)));
    expect(Math.max(...selections.map(secondsOf))).toBeLessThanOrEqual(BUDGET_SECONDS);
    expect([...new Set(pathsOf(selections.flat()))]).toEqual(pathsOf(known));
  });
});

describe('the rules', () => {
  const files = listFiles();
  const beginsAny = (prefix: string, paths: readonly string[]): boolean =>
    paths.some((path) => path.startsWith(prefix));

  it('and the table name only what exists', () => {
    expect([...CORE, ...Object.keys(TIMES)].filter((path) => !PATHS.includes(path))).toEqual([]);
    expect(SUITES.flatMap(({ paths }) => paths).filter((prefix) => !beginsAny(prefix, files))).toEqual([]);
    expect(SUITES.flatMap(({ tests }) => tests).filter((prefix) => !beginsAny(`test/${prefix}`, PATHS))).toEqual([]);
  });

  it('have a suite for all code of the product', () => {
    const prefixes = SUITES.flatMap(({ paths }) => paths);
    const product = files.filter((path) => /^(src|operator|charts|proto)\//.test(path) && !path.endsWith('.md'));
    expect(product.filter((path) => !prefixes.some((prefix) => path.startsWith(prefix)))).toEqual([]);
  });

  it('leave at least a third of the budget beside the core and the files that the table lacks', () => {
    const always = SYSTEM_FILES.filter(({ path, isNew }) => isNew || CORE.includes(path));
    expect(secondsOf(always)).toBeLessThanOrEqual((BUDGET_SECONDS * 2) / 3);
  });
});

describe('parts', () => {
  it.each([1, 2, 4, 99])('have each file once if there are %d', (count) => {
    const parts = divide(SYSTEM_FILES, count, QUICK_SECONDS);
    expect(parts).toHaveLength(count);
    expect(pathsOf(parts.flat())).toEqual(PATHS);
  });

  it('take about equally long', () => {
    const seconds = divide(SYSTEM_FILES, 4, QUICK_SECONDS).map(
      (part, at) => secondsOf(part) + (at === 0 ? QUICK_SECONDS : 0),
    );
    expect(Math.max(...seconds) / Math.min(...seconds)).toBeLessThan(1.05);
  });
});

describe('a recording', () => {
  it('keeps the scale of the table on a machine that is twice as fast', () => {
    const measured = Object.entries({ c: 20_000, a: 10_000, b: 7_000 }).map(([name, millis]) => ({ name, millis }));
    expect(Object.entries(withMeasured({ a: 30, c: 30, d: 5 }, measured))).toEqual(
      Object.entries({ a: 20, b: 14, c: 40, d: 5 }),
    );
  });

  it('adds up the runs of a file, and gives each file at least a second', () => {
    const measured = [2_000, 3_000].map((millis) => ({ name: 'a', millis }));
    expect(withMeasured({}, [...measured, { name: 'b', millis: 1 }])).toEqual({ a: 5, b: 1 });
  });
});
