/**
 * Formats tables as text. Each column is as wide as its widest cell.
 */
import { printable } from '../lib/text/printable.ts';

export interface TextColumn {
  readonly title: string;
  readonly align?: 'left' | 'right';
}

/**
 * Returns the lines of a table, without a newline at the end. Every row must have one cell per
 * column. Control characters in cells are escaped.
 */
export function renderTable(columns: readonly TextColumn[], given: readonly (readonly string[])[]): string {
  const rows = given.map((row) => row.map(printable));
  const widths = columns.map(({ title }, at) =>
    rows.reduce((widest, row) => Math.max(widest, (row[at] ?? '').length), title.length),
  );
  const line = (cells: readonly string[]): string =>
    columns
      .map(({ align }, at) => {
        const cell = cells[at] ?? '';
        return align === 'right' ? cell.padStart(widths[at] ?? 0) : cell.padEnd(widths[at] ?? 0);
      })
      .join('  ')
      .trimEnd();
  return [line(columns.map(({ title }) => title)), ...rows.map(line)].join('\n');
}

/**
 * Fits text into one line of at most `width` characters. Control characters become `\n`, `\t` or
 * `\u0000`.
 */
export function oneLine(text: string, width: number): string {
  const shown = printable(text);
  return shown.length > width ? `${shown.slice(0, width - 1)}…` : shown;
}

/** Groups the digits of a number: `1234567` -> `1,234,567`. */
export function grouped(value: number): string {
  return value.toLocaleString('en-US');
}
