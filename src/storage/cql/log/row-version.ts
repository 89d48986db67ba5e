/**
 * The ids of rewritten rows. A rewrite gives a row a new id, which serves as its version and names
 * its new chunks. The id holds what a column would, because servers may not alter the tables.
 *
 * Layout, in hex digits of a UUID: the first 12 of the committed id, the version digit 8, 7 random
 * ones, and 12 for the number of events on which the rewrite was decided.
 */

/** Characters of a UUID before its version digit, and before its last part. */
const ORIGIN = 14;
const END_AT = 24;
const REWRITTEN = '8';
const END_MAX = 2 ** 48 - 1;

/** Returns a new id for a row that has the id `group`. `random` returns fractions. */
export function rewrittenId(group: string, end: number, random: () => number): string {
  for (let nonce = Math.floor(random() * 2 ** 28); ; nonce = (nonce + 1) % 2 ** 28) {
    const middle = hex(nonce, 7);
    const last = hex(Math.min(end, END_MAX), 12);
    const id = `${group.slice(0, ORIGIN)}${REWRITTEN}${middle.slice(0, 3)}-${middle.slice(3)}-${last}`;
    if (id !== group) return id;
  }
}

/**
 * Returns the number of events on which the row's rewrite was decided, or 0 if the row was never
 * rewritten.
 */
export function rewrittenAt(group: string): number {
  return group[ORIGIN] === REWRITTEN ? Number.parseInt(group.slice(END_AT), 16) : 0;
}

/** Returns whether a row with the id `group` was committed with this id. */
export function isOfGroup(group: string, committed: string): boolean {
  return rewrittenAt(group) === 0 ? group === committed : committed.startsWith(group.slice(0, ORIGIN));
}

function hex(value: number, digits: number): string {
  return value.toString(16).padStart(digits, '0');
}
