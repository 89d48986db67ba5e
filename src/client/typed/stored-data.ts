/**
 * Decides what a typed append stores, so that the server's rules see the values that the program
 * sees.
 *
 * Invariant: a read applies the schema to what is stored, and gets the output of the append.
 */
import { isDeepStrictEqual } from 'node:util';
import type { Query, QueryField } from '../../domain/query/query.ts';
import { dropOldest } from '../../lib/collections/drop-oldest.ts';
import { InvalidArgumentError } from '../errors.ts';
import { invalid } from '../arguments.ts';
import { isJson } from './exact-value.ts';
import { isObject, membersAt } from './json-members.ts';

/** An event's data with its schema. */
export interface Validation {
  readonly type: string;
  readonly input: unknown;
  /** Returns the output of the schema. Throws InvalidArgumentError. */
  readonly validate: (data: unknown) => unknown;
}

/** Stands for output that is no JSON, or whose items cannot get their dropped keys back. */
const UNKNOWN = Symbol('unknown');
const RULE = 'a schema whose output is JSON, and that returns its own output unchanged';
/** A clock shows another millisecond after this time. */
const TICK_MILLIS = 2;
const SHAPES_MAX = 1000;

/** Decides for the schemas of one typed view. */
export class StoredData {
  /** The types, each with the keys that its schema has added, that are known to use no clock. */
  readonly #steady = new Map<string, true>();

  /** Returns the data to store. Throws InvalidArgumentError. */
  of(validation: Validation, field: string, condition?: Query): unknown {
    const { type, input, validate } = validation;
    // A schema may change its argument.
    const output = validate(copyOf(input));
    const merged = output === undefined || isJson(output) ? withDropped(input, output) : UNKNOWN;
    if (merged === input) return input;
    const fields = (condition?.items ?? [])
      .filter(({ types }) => types.length === 0 || types.includes(type))
      .flatMap(({ data = [] }) => data);
    const refuse = (key: string, problem: string, rule: string): Error =>
      invalid(`${field}.${key}`, `is changed by the schema of "${type}", but the condition ${problem}`, rule);
    if (merged !== UNKNOWN && readsAs(validate, merged, output)) {
      const stale = staleKey(fields, input, merged);
      if (stale !== undefined)
        throw refuse(stale, 'tests for the value from before that change', 'the value that the schema returns');
      return merged;
    }
    if (!this.#isSteady(validation, output)) {
      throw invalid(field, `would read differently each time, because the schema of "${type}" generates a value`, RULE);
    }
    const changed = fields
      .flatMap(({ key }) => key)
      .find(
        (key) => valuesAt(output, key).length > 0 && !isDeepStrictEqual(valuesAt(output, key), valuesAt(input, key)),
      );
    if (changed === undefined) return input;
    throw refuse(
      changed,
      'would be tested against the unchanged value, which is the one that gets stored',
      `the value that the schema returns, or ${RULE}`,
    );
  }

  /** A default from the clock is the same within a millisecond, so its first check pauses. */
  #isSteady({ type, input, validate }: Validation, output: unknown): boolean {
    const added = new Set(namesIn(output)).difference(new Set(namesIn(input)));
    const shape = JSON.stringify([type, ...added]);
    const isNew = (added.size > 0 || input === undefined) && !this.#steady.has(shape);
    if (isNew) Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, TICK_MILLIS);
    if (!isDeepStrictEqual(output, validate(copyOf(input)))) return false;
    if (isNew) dropOldest(this.#steady.set(shape, true), SHAPES_MAX);
    return true;
  }
}

/**
 * Returns a key for which the condition names a value of the input, and none of the stored ones.
 */
function staleKey(fields: readonly QueryField[], input: unknown, stored: unknown): string | undefined {
  const isNamed = (data: unknown, key: string): boolean => {
    const texts = valuesAt(data, key).map(String);
    return fields.some((field) => field.key.includes(key) && texts.includes(field.value));
  };
  return fields.flatMap(({ key }) => key).find((key) => isNamed(input, key) && !isNamed(stored, key));
}

function valuesAt(data: unknown, key: string): unknown[] {
  return membersAt(data, key.split('.'));
}

function namesIn(data: unknown): string[] {
  return keysIn(data).map((path) => path.slice(path.lastIndexOf('.') + 1));
}

function readsAs(validate: Validation['validate'], stored: unknown, output: unknown): boolean {
  try {
    const again = validate(copyOf(stored));
    if (again !== undefined && !isJson(again)) return false;
    return withDropped(output, again) === output && withDropped(again, output) === again;
  } catch (error) {
    if (error instanceof InvalidArgumentError) return false;
    throw error;
  }
}

/** Every typed append needs it, and a detour through text takes several times as long. */
function copyOf(json: unknown): unknown {
  if (!isObject(json)) return Array.isArray(json) ? json.map(copyOf) : json;
  const copy = { ...json };
  for (const name of Object.keys(copy)) if (typeof copy[name] === 'object') copy[name] = copyOf(copy[name]);
  return copy;
}

/** Returns the output with the keys that only the input has. If that is `input`, it returns it. */
function withDropped(input: unknown, output: unknown): unknown {
  if (input === output) return input;
  if (Array.isArray(input) && Array.isArray(output)) return itemsWithDropped(input, output);
  if (!isObject(input) || !isObject(output)) return output;
  let result = input;
  for (const name of Object.keys(output)) {
    const given = Object.hasOwn(input, name) ? input[name] : undefined;
    const merged = withDropped(given, output[name]);
    if (merged === UNKNOWN) return UNKNOWN;
    if (merged === given) continue;
    if (result === input) result = { ...input };
    // An assignment to `__proto__` would add no member.
    Object.defineProperty(result, name, { value: merged, enumerable: true, writable: true });
  }
  return result;
}

function itemsWithDropped(input: readonly unknown[], output: readonly unknown[]): unknown {
  const items = output.map((item, at) => withDropped(input[at], item));
  if (items.length === input.length && items.every((item, at) => item === input[at])) return input;
  if (items.length === input.length && !items.includes(UNKNOWN) && !hasMoved(input, output)) return items;
  // A dropped key must not end up in another item.
  const kept = new Set(output.flatMap((item) => keysIn(item)));
  return input.every((item) => keysIn(item).every((key) => kept.has(key))) ? output : UNKNOWN;
}

/** Returns whether an item has got a value that another item has brought. */
function hasMoved(input: readonly unknown[], output: readonly unknown[]): boolean {
  const textsOf = (item: unknown): string[] => Object.entries(item ?? {}).map((entry) => JSON.stringify(entry));
  const given = input.map((item) => new Set(isObject(item) ? textsOf(item) : []));
  const all = new Set(given.flatMap((texts) => [...texts]));
  return output.some((item, at) => textsOf(item).some((text) => all.has(text) && given[at]?.has(text) !== true));
}

function keysIn(value: unknown, prefix = ''): string[] {
  if (Array.isArray(value)) return value.flatMap((item) => keysIn(item, prefix));
  if (!isObject(value)) return [];
  return Object.entries(value).flatMap(([name, member]) => [prefix + name, ...keysIn(member, `${prefix}${name}.`)]);
}
