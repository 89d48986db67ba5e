// Where comments must be, and how wide they may be.
import ts from 'typescript-6';
import { describe, expect, it } from 'vitest';
import { findAll, productSources, sources } from './sources.ts';

const COLUMNS_MAX = 100;

/** Whether a file is named for the class: `raft-log.ts` for `RaftLog`, or for `FileRaftLog`. */
function isNamedFor(path: string, className: string): boolean {
  const kebab = className.replace(/[A-Z]/g, (letter) => `-${letter.toLowerCase()}`);
  return `-${kebab}.ts`.endsWith(`-${path.split('/').at(-1) ?? ''}`);
}

describe('comments', () => {
  it('open every file', () => {
    const silent = sources.filter(({ text }) => !/^(#!.*\n)?\s*(\/\*\*?\s*\n? ?\*? ?\S|\/\/ \S)/.test(text));
    expect(silent.map(({ path }) => path)).toEqual([]);
  });

  it('document every exported function and class of the SDK and the ports', () => {
    const contracts = productSources.filter(({ path }) => /^src\/(client|testing|storage\/ports)\//.test(path));
    expect(contracts.length).toBeGreaterThan(50);
    const bare = findAll(contracts, (node) => {
      const isDeclaration = ts.isFunctionDeclaration(node) || ts.isClassDeclaration(node);
      if (!isDeclaration || !node.modifiers?.some(({ kind }) => kind === ts.SyntaxKind.ExportKeyword)) return null;
      const name = node.name?.text ?? 'default';
      // The opening comment of the file documents the class that the file is named for.
      if (ts.isClassDeclaration(node) && isNamedFor(node.getSourceFile().fileName, name)) return null;
      return ts.getJSDocCommentsAndTags(node).length > 0 ? null : `${name} has no doc comment`;
    });
    expect(bare).toEqual([]);
  });

  it(`are at most ${COLUMNS_MAX} columns wide`, () => {
    const wide = sources.flatMap(({ path, text }) =>
      text.split('\n').flatMap((line, at) => {
        const comment = line.length > COLUMNS_MAX ? /^\s*(?:\/\/|\/?\*+ )\s*(.*)/.exec(line)?.[1] : undefined;
        // A single word, such as a URL, cannot be wrapped. Neither can a lint directive.
        const isWide = comment !== undefined && /\S \S/.test(comment) && !comment.startsWith('eslint-');
        return isWide ? [`${path}:${at + 1}`] : [];
      }),
    );
    expect(wide).toEqual([]);
  });
});
