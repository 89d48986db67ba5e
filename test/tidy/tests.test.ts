// What tests may do. A test that depends on the platform may use `skipIf` or `runIf`; CI fails if
// that skips it.
import ts from 'typescript';
import { describe, expect, it } from 'vitest';
import { NEEDS_OUTSIDE_DATA } from '../tooling/scripts/steps.ts';
import { findAll, sources } from './sources.ts';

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
