// One way to name constants and limits, and one form for what can be written in several.
import ts from 'typescript-6';
import { describe, expect, it } from 'vitest';
import { findAll, productSources, sources } from './sources.ts';

/** `max…` names that Kubernetes, RocksDB, Azure, Node, the public API or the flags define. */
const FOREIGN_NAMES = new Set([
  ...['maxAge', 'maxAgeSeconds', 'maxClockStep', 'maxCount', 'maxPause', 'maxSkew', 'maxSurge', 'maxUnavailable'],
  ...['maxPageSize', 'maxRetryRequests', 'maxTries'],
  ...['maxBackgroundJobs', 'maxConnections', 'maxOpenFiles', 'maxWriteBufferNumber'],
  ...['maxAppendSize', 'maxSize', 'maxCheckpointCount', 'maxCheckPointCount', 'maxRetryCount', 'maxSubscriberCount'],
  ...['maxLength', 'maxProperties', 'maxSchemaAgreementWaitSeconds', 'maxSessionMemory', 'MAX_SAFE_INTEGER'],
  ...[
    'maxAttempts',
    'maxConcurrentStreams',
    'maxItems',
    'maxOutputLength',
    'maxSendHeaderBlockLength',
    'maxSockets',
    'maxYoungGenerationSizeMb',
    'maxOldGenerationSizeMb',
    'maxStackSize',
  ],
]);

describe('names', () => {
  it('of constants with fixed values are UPPER_SNAKE, except KiB, MiB and GiB', () => {
    const isFixed = (node: ts.Expression): boolean =>
      ts.isLiteralExpression(node) ||
      (ts.isParenthesizedExpression(node) && isFixed(node.expression)) ||
      (ts.isBinaryExpression(node) && isFixed(node.left) && isFixed(node.right));
    const constants = sources.flatMap(({ path, tree }) =>
      tree.statements
        .filter(ts.isVariableStatement)
        .flatMap(({ declarationList }) => declarationList.declarations)
        .filter(({ initializer }) => initializer !== undefined && isFixed(initializer))
        .filter(({ parent }) => (parent.flags & ts.NodeFlags.Const) !== 0)
        .map(({ name }) => ({ path, name: name.getText(tree) })),
    );
    expect(constants.length).toBeGreaterThan(100);
    expect(constants.filter(({ name }) => !/^([A-Z][A-Z0-9_]*|[KMG]iB)$/.test(name))).toEqual([]);
  });

  it('of limits end in Max, except names that others define', () => {
    const others = findAll(productSources, (node) => {
      const isLimit = (ts.isIdentifier(node) || ts.isPrivateIdentifier(node)) && /^#?(max[A-Z]|MAX_)/.test(node.text);
      return isLimit && !FOREIGN_NAMES.has(node.text) ? node.text : null;
    });
    expect(others).toEqual([]);
  });
});

describe('code', () => {
  it('takes no `pathname` for the path of a file, because a URL encodes spaces and umlauts', () => {
    const withFileUrls = sources.filter(({ text }) => /import\.meta\.(url|resolve)|pathToFileURL/.test(text));
    const found = findAll(withFileUrls, (node) =>
      ts.isIdentifier(node) && node.text === 'pathname' ? 'use fileURLToPath or import.meta.dirname' : null,
    );
    expect(found).toEqual([]);
  });

  it('imports types with `import type`, and writes no-ops as `() => undefined`', () => {
    const others = findAll(sources, (node) => {
      if (ts.isImportSpecifier(node) && node.isTypeOnly) return node.getText();
      const isEmpty = ts.isArrowFunction(node) && ts.isBlock(node.body) && node.body.getText() === '{}';
      return isEmpty ? node.getText() : null;
    });
    expect(others).toEqual([]);
  });
});
