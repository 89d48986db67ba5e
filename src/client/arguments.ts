/**
 * Validates the arguments of callers before they are encoded. The types allow a lone surrogate and
 * NaN, and plain JavaScript can pass anything; the encoder would silently turn these into other
 * values. The server checks size limits.
 *
 * Each function returns its argument or throws an InvalidArgumentError that names it. Call them
 * where a throw rejects the caller's promise.
 */
import { types } from 'node:util';
import { InvalidArgumentError } from './errors.ts';

/** The error for an invalid argument: `limit: is -1; allowed: a whole number from 0`. */
export function invalid(field: string, problem: string, rule: string, cause?: unknown): InvalidArgumentError {
  const options = cause === undefined ? {} : { cause };
  return new InvalidArgumentError(`${field}: ${problem}; allowed: ${rule}`, field, rule, options);
}

/** Text that UTF-8 can encode. */
export function checkText(value: unknown, field: string): string {
  if (typeof value !== 'string') throw invalid(field, `is ${shown(value)}`, 'text');
  if (!value.isWellFormed()) throw invalid(field, 'has a lone surrogate', 'well-formed Unicode');
  return value;
}

/** Like {@link checkText}, but the error does not contain the value. */
export function checkSecret(value: unknown, field: string): string {
  if (typeof value === 'string' && value.isWellFormed()) return value;
  throw invalid(field, `is a ${typeof value}`, 'well-formed text');
}

/** A position, revision, count or id. */
export function checkWhole(value: unknown, field: string, min = 0, max = Infinity): number {
  if (typeof value === 'number' && Number.isSafeInteger(value) && value >= min && value <= max) return value;
  throw invalid(field, `is ${shown(value)}`, `a whole number from ${min}${max === Infinity ? '' : ` to ${max}`}`);
}

/** Like {@link checkWhole}, but allows undefined. */
export function checkOptionalWhole(value: unknown, field: string, min = 0): number | undefined {
  return value === undefined ? undefined : checkWhole(value, field, min);
}

/**
 * Converts a bigint or decimal digits to a number, because SQL drivers and HTTP headers deliver
 * revisions and positions in these forms. Any other value is returned unchanged, for the check that
 * follows.
 */
export function asNumber<T>(value: T): T | number {
  const isDigits = typeof value === 'bigint' || (typeof value === 'string' && /^\d+$/u.test(value));
  return isDigits && Number.isSafeInteger(Number(value)) ? Number(value) : value;
}

/** Converts a Set or another iterable object to an array. Any other value is returned unchanged. */
export function asArray(value: unknown): unknown {
  const isIterable = typeof value === 'object' && value !== null && Symbol.iterator in value;
  return isIterable ? [...(value as Iterable<unknown>)] : value;
}

/** Milliseconds. Infinity means no limit; undefined is allowed. */
export function checkMillis(value: unknown, field: string): void {
  if (value === undefined || (typeof value === 'number' && value >= 0)) return;
  throw invalid(field, `is ${shown(value)}`, 'milliseconds from 0, or Infinity');
}

/** True or false. The encoder would treat any non-empty string as true. */
export function checkBoolean(value: unknown, field: string): boolean {
  if (typeof value === 'boolean') return value;
  throw invalid(field, `is ${shown(value)}`, 'true or false');
}

/** A function. */
export function checkFunction(value: unknown, field: string): void {
  if (typeof value !== 'function') throw invalid(field, `is ${shown(value)}`, 'a function');
}

/** One of the given words. */
export function checkWord<W extends string>(value: unknown, words: readonly W[], field: string): W {
  const word = words.find((candidate) => candidate === value);
  if (word !== undefined) return word;
  throw invalid(field, `is ${shown(value)}`, words.map((each) => `'${each}'`).join(' or '));
}

/** An array. `check` validates each item and gets its field path. */
export function checkList<T>(value: unknown, field: string, check: (item: unknown, field: string) => T): T[] {
  return checkArray(value as readonly unknown[], field).map((item, at) => check(item, `${field}[${at}]`));
}

/** An array whose items are not checked. */
export function checkArray<T>(value: readonly T[], field: string): readonly T[] {
  if (Array.isArray(value)) return value as readonly T[];
  throw invalid(field, `is ${shown(value)}`, 'an array');
}

/** An object that is not an array. */
export function checkObject(value: unknown, field: string): void {
  if (typeof value === 'object' && value !== null && !Array.isArray(value)) return;
  throw invalid(field, `is ${shown(value)}`, 'an object');
}

/** The keys of an object, or of any member of a union. */
type KeyOf<T> = T extends unknown ? keyof T & string : never;

/** A list of all `Wanted` keys. If one is missing, the compiler's error names it. */
type EveryKey<Wanted, Key> = readonly Key[] &
  ([Wanted] extends [Key] ? unknown : { readonly missing: Exclude<Wanted, Key> });

/**
 * An object with no other keys than these, because a call must not ignore what it was asked for.
 * The compiler demands exactly the keys of the value's type. An undefined value asks for nothing.
 */
export function checkKeys<T extends object, const Key extends KeyOf<T>>(
  value: T,
  keys: EveryKey<KeyOf<T>, Key>,
  field: string,
): void {
  refuseOtherKeys(value, keys, field);
}

/** The options that every call accepts. */
export const CALL_KEYS = ['signal', 'deadlineMillis'] as const;
type CallKey = keyof CallLimits;
interface CallLimits {
  readonly signal?: AbortSignal;
  readonly deadlineMillis?: number;
}

/** Like {@link checkKeys}, for the options of a method. Also checks the signal and the deadline. */
export function checkOptions<T extends object, const Key extends KeyOf<T>>(
  options: T,
  keys: EveryKey<KeyOf<T>, Key>,
): void {
  refuseOtherKeys(options, keys, 'options');
  checkLimits(options);
}

/** Checks options that have `further` keys beside those of every call, and returns the latter. */
export function callOf<T extends CallLimits, const Key extends Exclude<KeyOf<T>, CallKey>>(
  options: T,
  further: EveryKey<Exclude<KeyOf<T>, CallKey>, Key>,
): CallLimits {
  refuseOtherKeys(options, [...further, ...CALL_KEYS], 'options');
  checkLimits(options);
  const { signal, deadlineMillis } = options;
  return { ...(signal && { signal }), ...(deadlineMillis !== undefined && { deadlineMillis }) };
}

/** Makes the compiler refuse options with further keys, which must pass {@link callOf} first. */
export type OnlyCall<T> = T & Record<Exclude<keyof T, CallKey>, never>;

/** It runs for every append and read, so it allocates nothing. */
function refuseOtherKeys(value: object, keys: readonly string[], field: string): void {
  const kind = Object.prototype.toString.call(value);
  if (kind !== '[object Object]') {
    checkObject(value, field);
    throw invalid(field, `is of type ${kind.slice('[object '.length, -1)}`, `an object with ${keys.join(', ')}`);
  }
  for (const key in value) {
    if (!keys.includes(key) && Reflect.get(value, key) !== undefined)
      throw invalid(`${field}.${key}`, 'is unknown', keys.join(', '));
  }
}

function checkLimits(options: object): void {
  const { signal, deadlineMillis } = options as { signal?: Partial<AbortSignal> | null; deadlineMillis?: unknown };
  checkMillis(deadlineMillis, 'deadlineMillis');
  if (signal === undefined || signal === null || typeof signal.throwIfAborted === 'function') return;
  throw invalid('options.signal', `is ${shown(signal)}`, 'an AbortSignal, such as controller.signal');
}

/** Whether {@link bytesOfBuffer} accepts the value. */
export function isBuffer(value: unknown): boolean {
  return ArrayBuffer.isView(value) || types.isAnyArrayBuffer(value);
}

/** The bytes of a buffer or view, without copying; null for any other value. */
export function bytesOfBuffer(value: unknown): Buffer | null {
  if (ArrayBuffer.isView(value)) return Buffer.from(value.buffer, value.byteOffset, value.byteLength);
  return types.isAnyArrayBuffer(value) ? Buffer.from(value) : null;
}

/** The value as JSON, encoded as UTF-8. */
export function encodeJson(value: unknown, field: string): Buffer {
  const rule = 'bytes, text or a JSON value';
  let text: unknown;
  try {
    text = JSON.stringify(value);
  } catch (error) {
    throw invalid(field, error instanceof Error ? (error.message.split('\n')[0] ?? '') : String(error), rule, error);
  }
  // JSON.stringify turns NaN into null, and returns undefined for a function.
  if (typeof text !== 'string' || (typeof value === 'number' && !Number.isFinite(value))) {
    throw invalid(field, `is ${shown(value)}`, rule);
  }
  return Buffer.from(text);
}

/** Formats a value for an error message. */
function shown(value: unknown): string {
  if (typeof value === 'string') return JSON.stringify(value.length > 60 ? `${value.slice(0, 60)}…` : value);
  if (typeof value === 'bigint') return `${value}n`;
  if (Array.isArray(value)) return 'an array';
  return typeof value === 'object' && value !== null ? 'an object' : String(value);
}
