/**
 * Compiles regular expressions from callers safely. RE2 runs in linear time. The size is limited
 * before and after compiling, because a short pattern with nested repeats can compile to a million
 * instructions. Pure.
 */
import { RE2JS, RE2JSException, RE2Set } from 're2js';
import { StoreError } from '../errors.ts';
import { limits } from '../limits.ts';
import { patternBytesMax } from './filter.ts';
import { atomEnd, hasMoreLookAheads, splitLookAheads } from './look-aheads.ts';
import type { Condition } from './look-aheads.ts';
import { NameList, splitNames } from './name-list.ts';
import type { Alternatives } from './name-list.ts';

/** A compiled pattern. */
export interface Pattern {
  /** Instructions of the compiled program: the cost of a match for each character. */
  readonly cost: number;
  /** Whether the pattern matches anywhere in the text. */
  test(text: string): boolean;
}

/**
 * Compiles a pattern. Throws INVALID_ARGUMENT with `field` and the reason when the pattern is
 * empty, longer than `limits.regexBytes`, not valid RE2 syntax, or compiles to more than
 * `limits.regexInstructions`. Alternatives that are plain names count only for
 * `limits.nameListBytes`. Without `moreLookAheads`, only that of `^(?!A)B` is valid.
 */
export function compilePattern(text: string, field: string, moreLookAheads = false): Pattern {
  checkBytes(text, patternBytesMax(text), field);
  const conditions: Condition[] =
    moreLookAheads || !hasMoreLookAheads(text)
      ? splitLookAheads(text)
      : [{ pattern: text, place: 'anywhere', mustMatch: true }];
  const parts = conditions.map((condition) => ({ ...condition, ...splitNames(condition.pattern) }));
  const hasNames = parts.some(({ names }) => names.length > 0);
  const expressions = hasNames ? parts.map(({ rest }) => rest ?? '').join('') : text;
  if (expressions !== '') checkBytes(expressions, limits.regexBytes, field);
  if (parts.length > limits.regexInstructions) {
    throw invalid(field, `is too large: its look-aheads need more than ${limits.regexInstructions} instructions`);
  }
  if (estimateInstructions(expressions) > limits.regexInstructions * ESTIMATE_SLACK) {
    throw invalid(field, `is too large: its repeats expand to more than ${limits.regexInstructions} instructions`);
  }
  const compiled = parts.map((part) => compileCondition(part, field));
  const instructions = compiled.reduce((sum, part) => sum + part.instructions, 0);
  if (instructions > limits.regexInstructions) {
    throw invalid(
      field,
      `is too large: it compiles to ${instructions} instructions, at most ${limits.regexInstructions} are allowed`,
    );
  }
  const cost = compiled.reduce((sum, part) => sum + part.cost, 0);
  return { cost, test: (input) => compiled.every((part) => part.test(input)) };
}

function checkBytes(text: string, max: number, field: string): void {
  const bytes = new TextEncoder().encode(text).length;
  if (bytes > 0 && bytes <= max) return;
  const hint = `only a list of plain names, such as ^(a|b)$, may have up to ${limits.nameListBytes}`;
  throw invalid(field, `must have 1 to ${max} bytes, but has ${bytes}; ${hint}`);
}

/** `instructions` counts only what RE2 runs. */
function compileCondition(
  { names, rest, place, mustMatch }: Alternatives & Condition,
  field: string,
): Pattern & { readonly instructions: number } {
  const isAnchored = place === 'start';
  const others = rest === null ? null : compile(isAnchored ? `^(?:${rest})` : rest, field, place === 'before-end');
  const list = names.length === 0 ? null : new NameList(names, isAnchored);
  const instructions = others?.cost ?? 0;
  const test = (input: string): boolean => (list?.test(input) === true || others?.test(input) === true) === mustMatch;
  return { instructions, cost: instructions + (list?.cost ?? 0), test };
}

/**
 * The estimate can be too high (optional groups, classes), but hardly ever by more than this
 * factor.
 */
const ESTIMATE_SLACK = 4;

/**
 * The cache of a pattern's states may take this much for each instruction, so that a budget of
 * instructions also bounds memory. Usual patterns have about one state for each instruction.
 */
const CACHE_BYTES = 4096;

/** With `isBeforeEnd`, an empty match at the end of the input does not count. */
function compile(text: string, field: string, isBeforeEnd: boolean): Pattern {
  try {
    const single = RE2JS.compile(text);
    const cost = single.programSize();
    // Only a set takes a limit for its cache. A single pattern may keep 8 MiB.
    const set = new RE2Set(RE2Set.UNANCHORED, 0, cost * CACHE_BYTES);
    set.add(text);
    const test = (input: string): boolean => set.match(input).length > 0;
    return { cost, test: isBeforeEnd ? beforeEnd(single, test) : test };
  } catch (error) {
    if (error instanceof RE2JSException) throw invalid(field, `is not valid RE2 syntax: ${error.message}`, error);
    throw error;
  }
}

/** A set does not say where a match begins. A search for the place is slower, but has no cache. */
function beforeEnd(single: RE2JS, test: Pattern['test']): Pattern['test'] {
  return (input) => {
    if (!test(input)) return false;
    const matcher = single.matcher(input);
    return matcher.find() && matcher.start() < input.length;
  };
}

function invalid(field: string, rule: string, cause?: Error): StoreError<'INVALID_ARGUMENT'> {
  return new StoreError('INVALID_ARGUMENT', `${field} ${rule}`, { field, limit: rule }, cause ? { cause } : undefined);
}

/**
 * Estimates how many instructions a pattern compiles to: one for each atom, multiplied by the
 * counted repeats around it. Ignores syntax errors, which the compiler reports. It only has to rule
 * out patterns that are too large to compile.
 */
export function estimateInstructions(pattern: string): number {
  const enclosing: number[] = [];
  let total = 0;
  let atom = 0;
  let at = 0;
  while (at < pattern.length) {
    const character = pattern.charAt(at);
    const repeat = character === '{' ? REPEAT.exec(pattern.slice(at, at + 16)) : null;
    if (repeat) {
      const times = Math.max(Number(repeat[1]), Number(repeat[2] ?? 0), 1);
      total += atom * (times - 1);
      atom *= times;
      at += repeat[0].length;
    } else if (character === '(') {
      enclosing.push(total);
      total = 0;
      at += 1;
    } else if (character === ')') {
      atom = total + 1;
      total = (enclosing.pop() ?? 0) + atom;
      at += 1;
    } else {
      const end = atomEnd(pattern, at);
      // A quoted run has one atom per character. Only the last one is repeated, but counting all of
      // them is safe.
      atom = pattern.startsWith('\\Q', at) ? end - at : 1;
      total += atom;
      at = end;
    }
  }
  return enclosing.reduce((sum, size) => sum + size, total);
}

const REPEAT = /^\{(\d{1,4})(?:,(\d{1,4})?)?\}/;
