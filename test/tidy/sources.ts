/**
 * The project's files and the syntax trees of its TypeScript, read once for all tidy tests that
 * share a worker.
 */
import type ts from 'typescript-6';
import { listFiles } from '../tooling/source-tree.ts';
import { parseSource, visit } from '../tooling/syntax-trees.ts';
import type { SourceFile } from '../tooling/syntax-trees.ts';

export { ROOT } from '../tooling/source-tree.ts';

/** Paths of all files of the project, relative to its root. */
export const files = listFiles();

export const isGenerated = (path: string): boolean => path.includes('/gen/');

/** All TypeScript files that are written by hand. */
export const sources = files
  .filter((path) => /^(src|test|operator)\/.*\.tsx?$/.test(path) && !isGenerated(path))
  .map(parseSource);
export const serverSources = sources.filter(({ path }) => /^src\/(?!build\/)/.test(path));
export const operatorSources = sources.filter(({ path }) => path.startsWith('operator/'));
/** The sources that users run: all but the tests and the build. */
export const productSources = [...serverSources, ...operatorSources];

/** Whether an import names a file of the project, not a package. */
export const isProjectFile = (specifier: string): boolean => /^(src|test|operator)\//.test(specifier);

/** Returns `path:line: finding` for each node for which `find` returns a finding. */
export function findAll(among: readonly SourceFile[], find: (node: ts.Node) => string | null): string[] {
  return among.flatMap(({ path, tree }) => {
    const found: string[] = [];
    visit(tree, (node) => {
      const finding = find(node);
      if (finding === null) return;
      found.push(`${path}:${tree.getLineAndCharacterOfPosition(node.getStart()).line + 1}: ${finding}`);
    });
    return found;
  });
}
