// Lists that the manual repeats from the source must be complete.
import { expect, it } from 'vitest';
import { readText } from '../../../src/build/checkout.ts';
import { listFiles } from '../../tooling/source-tree.ts';

const found = (text: string, pattern: RegExp): string[] => Array.from(text.matchAll(pattern), ([, part = '']) => part);

it('the reference has every error code that the SDK creates', () => {
  const codes = listFiles()
    .filter((path) => path.startsWith('src/client/'))
    .flatMap((path) => found(readText(path), /(?:Error|super)\(\s*'([A-Z_]+)'/g));
  const documented = found(readText('docs/reference/errors.md'), /^\| `(\w+)`/gm);
  expect(codes).toContain('CLOSED');
  expect(codes.filter((code) => !documented.includes(code))).toEqual([]);
});

it('the CQL format has the tables that a server creates', () => {
  const tablesIn = (path: string): string[] =>
    found(readText(path).replace(/\s+/g, ' '), /CREATE TABLE (?:IF NOT EXISTS )?([^`';]+)/g);
  const created = tablesIn('src/storage/cql/driver/schema.ts');
  expect(created).not.toEqual([]);
  expect(tablesIn('src/storage/cql/FORMAT.md')).toEqual(created);
});
