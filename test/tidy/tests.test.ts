// What tests may do. A test that depends on the platform may use `skipIf` or `runIf`; CI fails if
// that skips it.
import { readFileSync } from 'node:fs';
import ts from 'typescript-6';
import { describe, expect, it } from 'vitest';
import { longParts, QUICK_TASKS, systemTasks } from '../tooling/scripts/commands.ts';
import { NEEDS_OUTSIDE_DATA } from '../tooling/scripts/steps.ts';
import { SYSTEM_FILES } from '../tooling/selection/system-files.ts';
import { ALONE, PROJECTS } from '../vitest.config.ts';
import { files, findAll, ROOT, sources } from './sources.ts';

const byPath = new Map(sources.map((source) => [source.path, source]));
const tests = sources.filter(({ path }) => /\.(test|contract)\.ts$/.test(path));

/**
 * The given files and everything that they import, directly or not, through files that `follow`
 * accepts.
 */
function reachedFrom(paths: readonly string[], follow: (path: string) => boolean): Set<string> {
  const reached = new Set(paths);
  for (const path of reached) {
    for (const to of byPath.get(path)?.imports ?? []) if (byPath.has(to) && follow(to)) reached.add(to);
  }
  return reached;
}

/** The files that vitest runs. An argument that is no flag selects the paths that contain it. */
function selectedBy(projects: readonly string[], args: readonly string[] = []): string[] {
  const filters = args.filter((arg) => !arg.startsWith('-'));
  return PROJECTS.filter(({ name }) => projects.includes('*') || projects.includes(name))
    .flatMap(({ include }) => include)
    .filter((path) => filters.length === 0 || filters.some((filter) => path.includes(filter)));
}

describe('the test commands', () => {
  const parts = longParts(1);
  const system = systemTasks(SYSTEM_FILES.map(({ path }) => path));
  const tasks = [...QUICK_TASKS, ...system, ...Object.values(parts).flatMap((part) => part.tasks)];
  const runs = tasks.filter((task) => 'projects' in task);
  const selected = new Set(runs.flatMap(({ projects, args }) => selectedBy(projects, args)));

  it('run every file that is named like a test, and have no empty run', () => {
    const named = files.filter((path) => /[._](test|spec)s?(\.[\w-]+)*\.[cm]?[jt]sx?$/i.test(path));
    expect(named.filter((path) => !selected.has(path))).toEqual([]);
    expect(runs.filter(({ projects, args }) => selectedBy(projects, args).length === 0)).toEqual([]);
  });

  it('reach every file that defines tests', () => {
    const importsRunner = /^import [^;]*(\b(it|test|describe|suite)\b|\*)[^;]* from '(vitest|node:test)'/m;
    const suites = sources.filter(({ text }) => importsRunner.test(text)).map(({ path }) => path);
    expect(suites).toContain('test/contract/append.contract.ts');
    const reached = reachedFrom([...selected], () => true);
    expect(suites.filter((path) => !reached.has(path))).toEqual([]);
  });

  it('run random tests with seeds that no other run has', () => {
    const random = (parts['random']?.tasks ?? []).filter((task) => 'projects' in task);
    expect(new Set(random.map(({ env }) => env?.['TEST_SEED'])).size).toBe(random.length);
    const chosen = random.flatMap(({ projects, args }) => selectedBy(projects, args));
    for (const name of ['contract/store/key-value', 'acceptance/cluster/erased-markers', 'support/history/checker']) {
      expect(chosen).toContain(`test/${name}.test.ts`);
    }
  });

  it('run in the nightly workflow with every part', () => {
    const workflow = readFileSync(`${ROOT}/.github/workflows/long.yml`, 'utf8');
    expect(workflow).toContain(`part: [${Object.keys(parts).join(', ')}]`);
    expect(workflow.match(/(?<='test:all -- --part', part: )\S+/g)).toEqual(['1/4', '2/4', '3/4', '4/4']);
  });
});

describe('tests', () => {
  it('are neither skipped nor run alone', () => {
    const marked = findAll(tests, (node) =>
      ts.isPropertyAccessExpression(node) &&
      /^(it|test|describe)$/.test(node.expression.getText()) &&
      /^(only|skip|todo|fails)$/.test(node.name.text)
        ? node.getText()
        : null,
    );
    expect(marked).toEqual([]);
  });

  it('that limit a measured time run alone', () => {
    const limitsTime =
      /expect\(((performance|Date)\.now\(\) - \w+|took|elapsed)\)\.toBeLessThan|', \{ timeout: \d_?\d{3} \}/;
    const ofCi = PROJECTS.filter(({ name }) => !['long', 'serial', 'e2e'].includes(name));
    const limiting = (isAlone: boolean): string[] =>
      ofCi
        .filter(({ fileParallelism }) => (fileParallelism === false) === isAlone)
        .flatMap(({ include }) => include.filter((path) => limitsTime.test(byPath.get(path)?.text ?? '')));
    expect(limiting(true)).toContain('test/acceptance/cluster/lost-quorum.test.ts');
    expect(limiting(false)).toEqual([]);
    expect(ALONE.filter((path) => !selectedBy(['slow-alone', 'system-alone']).includes(path))).toEqual([]);
  });

  it('draw no seed, which would be the same in each run of a loop under TEST_SEED', () => {
    expect(tests.filter(({ text }) => /\bdrawSeed\(/.test(text)).map(({ path }) => path)).toEqual([]);
  });

  it('that need outside data may be skipped in CI, and no others', () => {
    const needing = tests.filter(({ tree }) => /\.(skipIf|runIf)\(!?HAS_/.test(tree.text));
    expect(needing.map(({ path }) => path).sort()).toEqual(NEEDS_OUTSIDE_DATA.toSorted());
  });

  it('of units open no socket and no file', () => {
    const input = /^node:(fs|fs\/promises|net|http|https|http2|tls|dgram|child_process|worker_threads|cluster)$/;
    const units = tests.map(({ path }) => path).filter((path) => path.startsWith('test/unit/'));
    expect(units.length).toBeGreaterThan(50);
    const opening = [...reachedFrom(units, (path) => path.startsWith('test/'))].filter((path) =>
      byPath
        .get(path)
        ?.tree.statements.filter(ts.isImportDeclaration)
        .some(
          ({ importClause, moduleSpecifier }) =>
            importClause?.phaseModifier !== ts.SyntaxKind.TypeKeyword &&
            ts.isStringLiteral(moduleSpecifier) &&
            input.test(moduleSpecifier.text),
        ),
    );
    expect(opening).toEqual([]);
  });
});
