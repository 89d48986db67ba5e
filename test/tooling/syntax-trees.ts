/**
 * Parses TypeScript files and finds their imports. It loads the compiler, so only the tidy tests
 * import it.
 */
import { readFileSync } from 'node:fs';
import { posix } from 'node:path';
import ts from 'typescript-6';
import { ROOT } from './source-tree.ts';

export interface SourceFile {
  /** Relative to the root, with `/`. */
  readonly path: string;
  readonly text: string;
  /** All imports, including type-only ones: project files as paths, everything else as written. */
  readonly imports: readonly string[];
  readonly tree: ts.SourceFile;
}

/** Reads and parses one TypeScript file. */
export function parseSource(path: string): SourceFile {
  const text = readFileSync(`${ROOT}/${path}`, 'utf8');
  const tree = ts.createSourceFile(path, text, ts.ScriptTarget.Latest, true);
  const imports: string[] = [];
  visit(tree, (node) => {
    const specifier = specifierOf(node);
    if (specifier !== null) imports.push(resolve(path, specifier));
  });
  return { path, text, imports, tree };
}

/** Calls `look` for the node and all its descendants. */
export function visit(node: ts.Node, look: (node: ts.Node) => void): void {
  look(node);
  ts.forEachChild(node, (child) => {
    visit(child, look);
  });
}

function specifierOf(node: ts.Node): string | null {
  if ((ts.isImportDeclaration(node) || ts.isExportDeclaration(node)) && node.moduleSpecifier !== undefined) {
    return ts.isStringLiteral(node.moduleSpecifier) ? node.moduleSpecifier.text : null;
  }
  if (ts.isImportTypeNode(node) && ts.isLiteralTypeNode(node.argument) && ts.isStringLiteral(node.argument.literal)) {
    return node.argument.literal.text;
  }
  if (ts.isCallExpression(node)) {
    const [argument] = node.arguments;
    const loads =
      node.expression.kind === ts.SyntaxKind.ImportKeyword ||
      (ts.isIdentifier(node.expression) && node.expression.text === 'require');
    if (loads && argument !== undefined && ts.isStringLiteral(argument)) return argument.text;
  }
  return null;
}

function resolve(from: string, specifier: string): string {
  return specifier.startsWith('.') ? posix.join(posix.dirname(from), specifier) : specifier;
}
