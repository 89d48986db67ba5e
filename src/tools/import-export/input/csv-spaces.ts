/**
 * Removes the spaces and tabs around the cells of CSV, but none between quotes. The option `trim`
 * of csv-parse cannot do this: in Latin-1, it also removes `(`, `/`, `_` and the last byte of `à`.
 */

const [QUOTE, SPACE, TAB] = Buffer.from('" \t');

/**
 * Returns a filter for the chunks of one input. It drops the spaces before a cell and after a
 * closing quote, where the parser would refuse them. {@link trimEnd} does the rest.
 */
export function spaceFilter(delimiter: string, hasQuoting: boolean): (chunk: Uint8Array) => Uint8Array {
  const separators = new Set(Buffer.from(`${delimiter}\r\n`));
  let isQuoted = false;
  let place: 'start' | 'after-quote' | 'within' = 'start';
  let hasGap = false;
  return (chunk) => {
    const kept: number[] = [];
    for (const byte of chunk) {
      const separates = separators.has(byte);
      if (!isQuoted && !separates && place !== 'within' && (byte === SPACE || byte === TAB)) {
        hasGap = place === 'after-quote';
        continue;
      }
      // Without its space, the invalid cell `"a" "b"` would become a text with a quote.
      if (hasGap && !separates) kept.push(SPACE ?? 0);
      hasGap = false;
      kept.push(byte);
      if (hasQuoting && byte === QUOTE) {
        isQuoted = !isQuoted;
        place = 'after-quote';
      } else place = separates ? 'start' : 'within';
    }
    return Buffer.from(kept);
  };
}

/** Removes the spaces and tabs at the end of a cell without quotes. */
export function trimEnd(cell: string): string {
  return cell.replace(/(?<![ \t])[ \t]+$/, '');
}
