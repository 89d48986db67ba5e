// What tests may do, and which parts of the product must have tests.
import { readFileSync } from 'node:fs';
import ts from 'typescript';
import { describe, expect, it } from 'vitest';
import { findAll, ROOT, serverSources, sources } from './sources.ts';

const byPath = new Map(sources.map((source) => [source.path, source]));
const tests = sources.filter(({ path }) => /\.(test|contract)\.ts$/.test(path));

/**
 * The given files and everything that they import, directly or not, through files that `follow`
 * accepts.
 */
function reachedFrom(paths: readonly string[], follow: (path: string) => boolean = () => true): Set<string> {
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

  it('import every file of the members and the pipeline, or test/README.md names the test that covers it', () => {
    const rows = readFileSync(`${ROOT}/test/README.md`, 'utf8').matchAll(/^\| `(src\/[^`]+)` +\| (.+?) *\|$/gm);
    const covering = new Map([...rows].map(([, folder, cell]) => [folder, cell?.match(/test\/[\w./-]+/g) ?? []]));
    expect([...covering.values()].flat().filter((path) => !byPath.has(path))).toEqual([]);
    const imported = new Set(tests.flatMap(({ imports }) => imports));
    const untested = serverSources
      .map(({ path }) => path)
      .filter(
        (path) =>
          /^src\/(cluster\/(?!peer\/)|pipeline\/|storage\/cql\/node\/|transfer\/)/.test(path) && !imported.has(path),
      )
      .filter((path) => {
        const larger = [...covering].flatMap(([folder, paths]) => (path.startsWith(`${folder ?? ''}/`) ? paths : []));
        return !reachedFrom(larger).has(path);
      });
    expect(untested).toEqual([]);
  });
});
