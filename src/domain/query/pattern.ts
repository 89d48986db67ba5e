/**
 * Compiles regular expressions from callers safely. RE2 runs in linear time. The size is limited
 * before and after compiling, because a short pattern with nested repeats can compile to a million
 * instructions. Pure.
 */
import { RE2JS, RE2JSException, RE2Set } from 're2js';
import { StoreError } from '../errors.ts';
import { limits } from '../limits.ts';
import { patternBytesMax } from './filter.ts';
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
 * `limits.nameListBytes`.
 */
export function compilePattern(text: string, field: string): Pattern {
  return compileWith(splitNames, text, field);
}

/** Returns whether a valid pattern would exceed a limit if RE2 had to run its plain names too. */
export function needsNameList(text: string): boolean {
  try {
    compileWith((rest) => ({ names: [], rest }), text, 'pattern');
    return false;
  } catch (error) {
    if (error instanceof StoreError) return true;
    throw error;
  }
}

function compileWith(split: typeof splitNames, text: string, field: string): Pattern {
  checkBytes(text, patternBytesMax(text), field);
  const parts = splitLookAhead(text);
  const accepted = split(parts?.rest ?? text);
  const rejected = parts === null ? null : split(parts.rejected);
  const hasNames = accepted.names.length + (rejected?.names.length ?? 0) > 0;
  const expressions = hasNames ? (rejected?.rest ?? '') + (accepted.rest ?? '') : text;
  if (expressions !== '') checkBytes(expressions, limits.regexBytes, field);
  if (estimateInstructions(expressions) > limits.regexInstructions * ESTIMATE_SLACK) {
    throw invalid(field, `is too large: its repeats expand to more than ${limits.regexInstructions} instructions`);
  }
  const wanted = compileAlternatives(accepted, parts !== null, field);
  const unwanted = rejected === null ? null : compileAlternatives(rejected, true, field);
  const instructions = wanted.instructions + (unwanted?.instructions ?? 0);
  if (instructions > limits.regexInstructions) {
    throw invalid(
      field,
      `is too large: it compiles to ${instructions} instructions, at most ${limits.regexInstructions} are allowed`,
    );
  }
  if (unwanted === null) return wanted;
  return { cost: wanted.cost + unwanted.cost, test: (input) => wanted.test(input) && !unwanted.test(input) };
}

function checkBytes(text: string, max: number, field: string): void {
  const bytes = new TextEncoder().encode(text).length;
  if (bytes > 0 && bytes <= max) return;
  const hint = `only a list of plain names, such as ^(a|b)$, may have up to ${limits.nameListBytes}`;
  throw invalid(field, `must have 1 to ${max} bytes, but has ${bytes}; ${hint}`);
}

/** `instructions` counts only what RE2 runs. */
function compileAlternatives(
  { names, rest }: Alternatives,
  isAnchored: boolean,
  field: string,
): Pattern & { readonly instructions: number } {
  const others = rest === null ? null : compile(isAnchored ? `^(?:${rest})` : rest, field);
  const list = names.length === 0 ? null : new NameList(names, isAnchored);
  const instructions = others?.cost ?? 0;
  const test = (input: string): boolean => list?.test(input) === true || others?.test(input) === true;
  return { instructions, cost: instructions + (list?.cost ?? 0), test };
}

const LOOK_AHEAD = '^(?!';

/**
 * The parts A and B of `^(?!A)B`, with which clients exclude names. RE2 has no look-ahead, but this
 * one means that the text begins with B and not with A. Null: the pattern has another form.
 */
function splitLookAhead(pattern: string): { readonly rejected: string; readonly rest: string } | null {
  if (!pattern.startsWith(LOOK_AHEAD)) return null;
  let depth = 1;
  let closed = -1;
  for (let at = LOOK_AHEAD.length; at < pattern.length; at = atomEnd(pattern, at)) {
    const character = pattern.charAt(at);
    if (character === '(') depth += 1;
    else if (character === ')') depth -= 1;
    // Outside of groups, B would be only one of several alternatives.
    else if (character === '|' && depth === 0) return null;
    if (depth === 0 && closed < 0) closed = at;
  }
  if (depth !== 0) return null;
  return { rejected: pattern.slice(LOOK_AHEAD.length, closed), rest: pattern.slice(closed + 1) };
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

function compile(text: string, field: string): Pattern {
  try {
    const cost = RE2JS.compile(text).programSize();
    // Only a set takes a limit for its cache. A single pattern may keep 8 MiB.
    const set = new RE2Set(RE2Set.UNANCHORED, 0, cost * CACHE_BYTES);
    set.add(text);
    return { cost, test: (input) => set.match(input).length > 0 };
  } catch (error) {
    if (error instanceof RE2JSException) throw invalid(field, `is not valid RE2 syntax: ${error.message}`, error);
    throw error;
  }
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

/**
 * The end of the atom that begins at `at`: an escape, a quoted run, a character class or a single
 * character.
 */
function atomEnd(pattern: string, at: number): number {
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
