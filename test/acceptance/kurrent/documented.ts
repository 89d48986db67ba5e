/**
 * The tables of `test/acceptance/kurrent/README.md`, which say what the tests expect.
 */
import { readFileSync } from 'node:fs';
import { ROOT } from '../../tooling/source-tree.ts';

/** The other cells of each row that begins with this cell, without backticks. */
export function documented(first: string): string[][] {
  const lines = readFileSync(`${ROOT}/test/acceptance/kurrent/README.md`, 'utf8').replaceAll('`', '').split('\n');
  const rows = lines.map((line) =>
    line
      .split('|')
      .slice(1, -1)
      .map((cell) => cell.trim()),
  );
  return rows.filter(([cell]) => cell === first).map((row) => row.slice(1));
}
