/**
 * Reads single values of a request, from its body or its URL. Each function throws
 * INVALID_ARGUMENT with the path of the field.
 */
import { countText, invalidArgument } from '../../domain/validate/validate-text.ts';
import { Parameter } from './parse-body.ts';
import type { RequestValue } from './parse-body.ts';

const TIME = /^(\d{4}-\d\d-(\d\d))T(\d\d:\d\d:\d\d)(?:\.(\d{1,9}))?(Z|[+-]\d\d:\d\d)$/i;

/** Returns the text of a parameter, or else the value itself. */
export function single(value: RequestValue, path: string): RequestValue {
  if (!(value instanceof Parameter)) return value;
  if (value.values.length > 1) throw invalidArgument(path, 'is given twice');
  return value.values[0] ?? '';
}

/** Text that UTF-8 can encode. */
export function readText(input: RequestValue, path: string): string {
  const value = single(input, path);
  if (typeof value !== 'string') throw invalidArgument(path, 'is not a string');
  if (!value.isWellFormed()) throw invalidArgument(path, 'contains a lone surrogate, which UTF-8 cannot encode');
  return value;
}

/** In a URL, the name alone means true. */
export function readBoolean(input: RequestValue, path: string): boolean {
  if (typeof input === 'boolean') return input;
  const text = input instanceof Parameter ? single(input, path) : null;
  if (text === 'true' || text === '' || text === 'false') return text !== 'false';
  throw invalidArgument(path, 'is not true or false');
}

/** A whole number from `min` to `max`. */
export function readInteger(input: RequestValue, path: string, min = 0, max = Number.MAX_SAFE_INTEGER): number {
  const value = single(input, path);
  const number =
    input instanceof Parameter && typeof value === 'string' && /^-?\d+$/.test(value) ? Number(value) : value;
  if (typeof number === 'number' && Number.isInteger(number) && number >= min && number <= max) return number;
  const problem = Number.isInteger(number) ? 'is out of range' : 'is not a whole number';
  throw invalidArgument(path, problem, `${countText(min)} to ${countText(max)}`);
}

/** Reads one of `words`. `others` tells the error message what else the field may be. */
export function readWord<W extends string>(input: RequestValue, path: string, words: readonly W[], others = ''): W {
  const value = single(input, path);
  const word = words.find((one) => one === value);
  if (word !== undefined) return word;
  const problem = typeof value === 'string' ? `is ${JSON.stringify(value)}` : 'is not a string';
  throw invalidArgument(path, problem, words.map((one) => `"${one}"`).join(', ') + others);
}

/** Reads an RFC 3339 time, and returns it in microseconds since the epoch. */
export function readTime(input: RequestValue, path: string): number {
  const value = single(input, path);
  const [, date = '', day, time = '', fraction = '', zone = ''] =
    TIME.exec(typeof value === 'string' ? value : '') ?? [];
  const micros =
    Date.parse(`${date}T${time}${zone.toUpperCase()}`) * 1000 + Number(fraction.padEnd(6, '0').slice(0, 6));
  // `Date` reads 30 February as 2 March.
  if (Number.isSafeInteger(micros) && micros >= 0 && new Date(date).getUTCDate() === Number(day)) return micros;
  const allowed = 'the years 1970 to 2254, like 2026-01-31T13:45:00Z (in a URL, write + as %2B)';
  throw invalidArgument(path, 'is not a time', allowed);
}

/** Consecutive events mostly share their second, and a `Date` is slow to print. */
let last = { second: NaN, text: '' };

/**
 * Formats microseconds since the epoch as RFC 3339, always with six digits so that texts sort by
 * time.
 */
export function writeTime(micros: number): string {
  const second = Math.floor(micros / 1_000_000);
  if (second !== last.second) last = { second, text: new Date(second * 1000).toISOString().slice(0, -'000Z'.length) };
  return `${last.text}${String(micros - second * 1_000_000).padStart(6, '0')}Z`;
}
