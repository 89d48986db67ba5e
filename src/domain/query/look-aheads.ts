/**
 * Takes the look-aheads out of a regular expression. RE2 has none, but at the start of a text each
 * of them is a pattern of its own, which must match there or must not. Pure.
 *
 * Invariant: a text matches the expression exactly if it meets all the conditions.
 */

/** One pattern, and what it must do. */
export interface Condition {
  readonly pattern: string;
  /** `before-end`: a match may begin at any character, but not behind the last one. */
  readonly place: 'anywhere' | 'start' | 'before-end';
  readonly mustMatch: boolean;
}

const NESTING: Readonly<Record<string, number>> = { '(': 1, ')': -1 };
const LOOK_AHEAD = /^\(\?[!=]/u;
/** In `((?!X).)*$`, these are the parts before and behind the look-aheads. */
const LOOP_START = /^\((?:\?:)?(?=\(\?!)/u;
const LOOP_END = /^\.\)([*+])\??\$$/u;

/**
 * Returns the conditions of `^(?!A)(?=B)C`, which may have any number of look-aheads, and where C
 * may be `((?!X).)*$`. Any other expression is its own single condition.
 */
export function splitLookAheads(pattern: string): Condition[] {
  const whole: Condition[] = [{ pattern, place: 'anywhere', mustMatch: true }];
  // It makes no difference whether a look-ahead stands before the anchor or behind it.
  const [before, anchored] = takeLookAheads(pattern, 'start');
  if (!anchored.startsWith('^') || (before.length > 0 && /^\^[*+?{]/u.test(anchored))) return whole;
  const [behind, rest] = takeLookAheads(anchored.slice(1), 'start');
  const leading = [...before, ...behind];
  const loop = splitLoop(rest);
  if (loop !== null) return [...loop, ...leading];
  if (leading.length === 0 || !isSequence(rest)) return whole;
  return [{ pattern: rest, place: 'start', mustMatch: true }, ...leading];
}

/** Returns whether the expression has look-aheads other than the one of `^(?!A)B`. */
export function hasMoreLookAheads(pattern: string): boolean {
  const [, first, second] = splitLookAheads(pattern);
  return first !== undefined && (second !== undefined || !pattern.startsWith('^(?!'));
}

/** `((?!X).)*$` means that the text is one line, and that X begins at none of its characters. */
function splitLoop(pattern: string): Condition[] | null {
  const start = LOOP_START.exec(pattern);
  if (start === null) return null;
  const [inner, rest] = takeLookAheads(pattern.slice(start[0].length), 'before-end');
  const repeat = LOOP_END.exec(rest)?.[1];
  if (repeat === undefined || inner.some(({ mustMatch }) => mustMatch)) return null;
  return [{ pattern: `.${repeat}$`, place: 'start', mustMatch: true }, ...inner];
}

/** Returns the look-aheads with which the pattern begins, and the rest of the pattern. */
function takeLookAheads(pattern: string, place: Condition['place']): [Condition[], string] {
  const found: Condition[] = [];
  let rest = pattern;
  while (LOOK_AHEAD.test(rest)) {
    const end = closingOf(rest);
    if (end < 0) break;
    found.push({ pattern: rest.slice(3, end), place, mustMatch: rest.startsWith('(?=') });
    rest = rest.slice(end + 1);
  }
  return [found, rest];
}

/** Whether the groups are balanced, and no `|` outside of them begins another alternative. */
function isSequence(pattern: string): boolean {
  let depth = 0;
  for (let at = 0; at < pattern.length; at = atomEnd(pattern, at)) {
    if (pattern.charAt(at) === '|' && depth === 0) return false;
    depth += NESTING[pattern.charAt(at)] ?? 0;
  }
  return depth === 0;
}

/** The place of the `)` that closes the group with which the pattern begins; -1 without one. */
function closingOf(pattern: string): number {
  let depth = 0;
  for (let at = 0; at < pattern.length; at = atomEnd(pattern, at)) {
    depth += NESTING[pattern.charAt(at)] ?? 0;
    if (depth === 0) return at;
  }
  return -1;
}

/**
 * The end of the atom that begins at `at`: an escape, a quoted run, a character class or a single
 * character.
 */
export function atomEnd(pattern: string, at: number): number {
  const character = pattern.charAt(at);
  if (character === '\\') {
    if (pattern.charAt(at + 1) !== 'Q') return at + 2;
    const end = pattern.indexOf('\\E', at + 2);
    return end < 0 ? pattern.length : end + 2;
  }
  if (character !== '[') return at + 1;
  let end = at + 1;
  if (pattern.charAt(end) === '^') end += 1;
  if (pattern.charAt(end) === ']') end += 1;
  while (end < pattern.length && pattern.charAt(end) !== ']') {
    if (pattern.startsWith('[:', end)) {
      const closed = pattern.indexOf(':]', end + 2);
      end = closed < 0 ? end + 1 : closed + 2;
    } else end += pattern.charAt(end) === '\\' ? 2 : 1;
  }
  return end + 1;
}
