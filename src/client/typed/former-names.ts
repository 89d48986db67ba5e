/**
 * The option `formerly`: the other names under which an application's types and fields are stored.
 * Pure.
 *
 * Invariant: a stored name has one meaning, so it is never also a current name.
 */
import { checkKeys, checkObject, checkText, invalid } from '../arguments.ts';
import { oneOrMore } from '../read/request-fields.ts';
import { isObject, membersAt } from './json-members.ts';
import type { DomainEvent, FormerNames } from './typed-event.ts';

type Rename = readonly [former: string, current: string];

/** What is declared for one type. */
export interface RenamedType {
  /** The current name comes first. */
  readonly names: readonly [string, ...string[]];
  /** Outer fields come before those within them. */
  readonly renames: readonly Rename[];
}

/** The declarations of one typed view. */
export class FormerNameTable {
  readonly all: readonly RenamedType[];
  readonly #byName = new Map<string, RenamedType>();

  /** `current` are further types of the view. Throws InvalidArgumentError. */
  constructor(formerly: object, current: readonly string[]) {
    checkObject(formerly, 'options.formerly');
    const taken = new Set([...current, ...Object.keys(formerly)]);
    this.all = Object.entries(formerly).map(([type, given]: [string, FormerNames]) => {
      const field = `options.formerly.${type}`;
      checkKeys(given, ['types', 'fields'], field);
      const types = given.types === undefined ? [] : oneOrMore(given.types, `${field}.types`, checkText);
      for (const name of types) {
        if (taken.has(name))
          throw invalid(
            `${field}.types`,
            `"${name}" names two types`,
            'a former name that is not also the current or former name of another type',
          );
        taken.add(name);
      }
      return { names: [type, ...types], renames: checkRenames(given.fields ?? {}, `${field}.fields`) };
    });
    for (const one of this.all) for (const name of one.names) this.#byName.set(name, one);
  }

  /** Returns all names of the type that has this one, the current name first. */
  namesOf(type: string): RenamedType['names'] {
    return this.#byName.get(type)?.names ?? [type];
  }

  /** Returns the keys under which events of the type may have stored these fields. */
  storedKeys(type: string, keys: readonly string[]): string[] {
    const found = new Set(keys);
    for (const [former, current] of this.#renamesOf(type).toReversed()) {
      for (const key of [...found]) found.add(replaced(key, current, former));
    }
    return [...found];
  }

  /** Like {@link storedKeys}, with the former keys of the fields that lie within these. */
  erasedKeys(type: string, keys: readonly string[]): string[] {
    const isInside = (path: string): boolean => keys.some((key) => isWithin(path, key));
    const movedIn = this.#renamesOf(type).filter(([former, current]) => isInside(current) && !isInside(former));
    return this.storedKeys(type, [...keys, ...movedIn.map(([former]) => former)]);
  }

  /** Returns the current path of a stored one. */
  currentKey(type: string, key: string): string {
    return this.#renamesOf(type).reduce((path, [former, current]) => replaced(path, former, current), key);
  }

  /** Gives an event its current names. It changes the event's data. */
  rename(event: DomainEvent): DomainEvent {
    const declared = this.#byName.get(event.type);
    if (declared === undefined) return event;
    for (const [former, current] of declared.renames) move(event.data, former.split('.'), current.split('.'));
    return { ...event, type: declared.names[0] };
  }

  #renamesOf(type: string): readonly Rename[] {
    return this.#byName.get(type)?.renames ?? [];
  }
}

function checkRenames(fields: object, field: string): Rename[] {
  checkObject(fields, field);
  const renames = Object.entries(fields).flatMap(([current, former]) =>
    oneOrMore(former, `${field}.${current}`, checkText).map((one): Rename => [one, current]),
  );
  for (const own of renames) {
    const [former, current] = own;
    const refuse = (problem: string, rule: string): Error => invalid(`${field}.${current}`, problem, rule);
    if (own.some((path) => path.split('.').some((name) => /^$|^__proto__$|\[[\d*]*\]/u.test(name))))
      throw refuse('is not a path', 'names with dots, such as items.sku');
    if (renames.some(([, other]) => isWithin(other, former)) || isWithin(former, current))
      throw refuse(`"${former}" overlaps a current field`, 'a name that is no longer in use, or else an upcast');
    if (renames.some((other) => other !== own && isWithin(former, other[0])))
      throw refuse(`"${former}" overlaps another former field`, 'each name once, under the current name of its parent');
  }
  return renames.sort(([, a], [, b]) => a.split('.').length - b.split('.').length);
}

function isWithin(path: string, outer: string): boolean {
  return `${path}.`.startsWith(`${outer}.`);
}

function replaced(path: string, outer: string, by: string): string {
  return isWithin(path, outer) ? by + path.slice(outer.length) : path;
}

/** Moves a value, in each item of the arrays that both paths pass. A value at `to` stays. */
function move(data: unknown, from: readonly string[], to: readonly string[]): void {
  const shared = from.findIndex((name, at) => name !== to[at]);
  for (const parent of membersAt(data, from.slice(0, shared)).filter(isObject)) {
    if (has(parent, to.slice(shared))) continue;
    for (const value of take(parent, from.slice(shared))) put(parent, to.slice(shared), value);
  }
}

function has(parent: unknown, [name, ...rest]: readonly string[]): boolean {
  return name === undefined || (isObject(parent) && Object.hasOwn(parent, name) && has(parent[name], rest));
}

/** Removes the value at a path, and the objects that have held nothing else. */
function take(parent: unknown, [name = '', ...rest]: readonly string[]): unknown[] {
  if (Array.isArray(parent))
    throw new Error(`the former field "${name}" is inside an array, but the field that it is renamed to is not`);
  if (!isObject(parent) || !Object.hasOwn(parent, name)) return [];
  const member = parent[name];
  const taken = rest.length === 0 ? [member] : take(member, rest);
  const isSpent = rest.length === 0 || (taken.length > 0 && Object.keys(member as object).length === 0);
  if (isSpent) Reflect.deleteProperty(parent, name);
  return taken;
}

function put(parent: unknown, [name = '', ...rest]: readonly string[], value: unknown): void {
  if (!isObject(parent))
    throw new Error(`the current field "${name}" cannot be set, because its parent is not an object`);
  if (rest.length === 0) parent[name] = value;
  else put(Object.hasOwn(parent, name) ? parent[name] : (parent[name] = {}), rest, value);
}
