/**
 * Guesses whether a table ends with a row of totals. The guess leads only to a note, because such a
 * row may also be an event. Pure.
 */

const LABEL = /^\s*(grand |sub-?)?(totals?|sum)\b/i;

export class TotalsRow {
  /** The line of the last row, if that row looks like totals. */
  line: number | null = null;
  /** The columns in which earlier rows have such a label, so that it is an ordinary value. */
  readonly #labelled = new Set<number>();
  #filledMin: number | null = null;

  /** Takes the next row below the header. */
  take(cells: readonly (string | null)[], line: number): void {
    const labels = this.#labelled.size;
    for (const [at, cell] of cells.entries()) if (LABEL.test(cell ?? '')) this.#labelled.add(at);
    const filled = cells.filter((cell) => cell !== null && cell.trim() !== '').length;
    const standsOut = this.#filledMin !== null && (this.#labelled.size > labels || 2 * filled < this.#filledMin);
    this.line = standsOut ? line : null;
    this.#filledMin = Math.min(filled, this.#filledMin ?? filled);
  }
}
