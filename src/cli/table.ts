/**
 * Formats tables as text. Each column is as wide as its widest cell.
 */

export interface Column {
  readonly title: string;
  readonly align?: 'left' | 'right';
}

/**
 * Returns the lines of a table, without a newline at the end. Every row must have one cell per
 * column.
 */
export function renderTable(columns: readonly Column[], rows: readonly (readonly string[])[]): string {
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
  const shown = text.replace(/[\u0000-\u001f\u007f-\u009f]/g, escaped);
  return shown.length > width ? `${shown.slice(0, width - 1)}…` : shown;
}

function escaped(control: string): string {
  // JSON escapes only the characters below the space.
  return control < ' ' ? JSON.stringify(control).slice(1, -1) : `\\u00${control.charCodeAt(0).toString(16)}`;
}

/** Groups the digits of a number: `1234567` -> `1,234,567`. */
export function grouped(value: number): string {
  return value.toLocaleString('en-US');
}
