/**
 * Conditions on a field of JSON data or metadata, and how they test its values. Pure.
 *
 * Invariant: no comparison rounds, so 64-bit ids and nanoseconds stay distinct.
 */
import { instantOf } from '../../lib/text/parse-time.ts';
import { limits } from '../limits.ts';
import { invalidArgument, validateCount, validateText } from '../validate/validate-text.ts';

/**
 * The operators that compare numbers or times. Each tests the signs of a value's differences to the
 * bounds.
 */
const COMPARISONS = {
  '==': (sign) => sign(0) === 0,
  '<': (sign) => sign(0) < 0,
  '<=': (sign) => sign(0) <= 0,
  '>': (sign) => sign(0) > 0,
  '>=': (sign) => sign(0) >= 0,
  between: (sign) => sign(0) >= 0 && sign(1) <= 0,
} satisfies Record<string, (sign: (bound: number) => number) => boolean>;

export const OPERATORS = ['=', '!=', 'in', 'has', '==', '<', '<=', '>', '>=', 'between'] as const;
export type Operator = (typeof OPERATORS)[number];

/** Holds if any value under one of the keys passes. A negated test holds if none does. */
export interface FieldTest {
  readonly keys: readonly string[];
  readonly op: Operator;
  readonly values: readonly string[];
  readonly negated: boolean;
}

const NUMBER = /^[+-]?(\d+)(?:\.(\d+))?(?:e([+-]?\d{1,15}))?$/iu;
/** Adding these seconds makes every time positive, so its fraction can be appended as text. */
const SECONDS_SHIFT = 1e11;

/** Returns whether the operator reads values as numbers or times. */
export function isComparison(op: Operator): boolean {
  return op in COMPARISONS;
}

/** Throws INVALID_ARGUMENT unless the values suit the operator. */
export function validateValues({ op, values }: FieldTest, field: string): void {
  const least = op === 'has' ? 0 : op === 'between' ? 2 : 1;
  validateCount(values.length, least, op === 'in' ? limits.searchValues : least, `values for ${op}`, () => field);
  for (const value of values) validateText(value, 0, limits.searchTextBytes, () => field);
  if (!isComparison(op)) return;
  const bounds = values.map(readerFor(values));
  if (!bounds.every((bound) => bound !== null)) {
    const forms = 'numbers such as 35.5, or times such as 2026-01-31 and 2026-01-31T13:45:00Z';
    throw invalidArgument(field, `has a value that ${op} cannot compare`, forms);
  }
  const [low = '', high = low] = bounds;
  if (compareNumbers(low, high) > 0) throw invalidArgument(field, 'is an empty range', 'the lower bound first');
}

/**
 * Returns the test of one scalar, given without quotes. The values must be valid. A scalar that a
 * comparison cannot read fails, and is passed to `onUnreadable`.
 */
export function valueTest(
  op: Operator,
  values: readonly string[],
  onUnreadable?: (value: string) => void,
): (value: string) => boolean {
  if (op === 'has') return () => true;
  if (op === '=' || op === 'in' || op === '!=') {
    const wanted = new Set(values);
    return (value) => wanted.has(value) !== (op === '!=');
  }
  const read = readerFor(values);
  const bounds = values.map(read);
  return (value) => {
    const number = value.length > limits.searchTextBytes ? null : read(value);
    if (number === null) onUnreadable?.(value);
    return number !== null && COMPARISONS[op]((bound) => compareNumbers(number, bounds[bound] ?? ''));
  };
}

/** Returns what a comparison with these bounds reads. The first bound decides. */
export function comparedKind([first = '']: readonly string[]): 'number' | 'time' {
  return NUMBER.test(first) ? 'number' : 'time';
}

/** The reader returns null for text of another kind. */
function readerFor(bounds: readonly string[]): (text: string) => string | null {
  return comparedKind(bounds) === 'number' ? (text) => (NUMBER.test(text) ? text : null) : secondsOf;
}

/** A time without a zone is read as UTC, so that all members answer alike. */
function secondsOf(text: string): string | null {
  const time = instantOf(text);
  return time === null ? null : `${time.seconds + SECONDS_SHIFT}.${time.fraction}`;
}

function compareNumbers(one: string, other: string): number {
  // Rounding never reverses an order, so only numbers that round alike need their digits compared.
  if (Number(one) !== Number(other)) return Number(one) < Number(other) ? -1 : 1;
  const [a, b] = [decimalOf(one), decimalOf(other)];
  if (a.sign !== b.sign) return a.sign - b.sign;
  const [left, right] = [a.digits.padEnd(b.digits.length, '0'), b.digits.padEnd(a.digits.length, '0')];
  return a.sign * (a.exponent - b.exponent || Number(left > right) - Number(left < right));
}

/** The number equals sign × 0.digits × 10^exponent, and its first digit is not 0. */
function decimalOf(text: string): { sign: number; digits: string; exponent: number } {
  const [, whole = '', fraction = '', power = '0'] = NUMBER.exec(text) ?? [];
  const digits = (whole + fraction).replace(/^0+/u, '');
  const sign = digits === '' ? 0 : text.startsWith('-') ? -1 : 1;
  return { sign, digits, exponent: Number(power) + digits.length - fraction.length };
}
