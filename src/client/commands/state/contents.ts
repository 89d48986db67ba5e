/**
 * Reads and writes what one object of a state contains, in whichever realm it was made.
 */
import { types } from 'node:util';

/** What an object contained at one moment. Members that are objects are not copied. */
export interface Contents {
  /** False if the object may hide more: it has a class, a function or a getter, or is a proxy. */
  readonly isPlain: boolean;
  /** The elements of a collection, the keys and values of a map in turn, or the time of a date. */
  readonly items: readonly unknown[];
  /** The keys and values of its properties in turn. */
  readonly properties: readonly unknown[];
}

/**
 * Returns the contents of an object. If the object is not plain, they include only what can be
 * seen.
 */
export function contentsOf(object: object): Contents {
  if (types.isProxy(object)) return { isPlain: false, items: [], properties: [] };
  const items = itemsOf(object);
  const properties: unknown[] = [];
  // Prototypes differ between realms, but the length of the prototype chain does not. A class makes
  // the chain longer.
  const prototypes = items === null ? 1 : types.isTypedArray(object) ? 3 : 2;
  let isPlain = prototypesOf(object) <= prototypes && items?.some((item) => typeof item === 'function') !== true;
  for (const key of keysOf(object)) {
    const property = Reflect.getOwnPropertyDescriptor(object, key) ?? {};
    const isData = 'value' in property && property.enumerable === true;
    if (isData) properties.push(key, property.value);
    isPlain &&= isData && typeof property.value !== 'function';
  }
  return { isPlain, items: items ?? [], properties };
}

/** Returns whether the object still has the very same members, in the same order. */
export function hasContents(object: object, { items, properties }: Contents): boolean {
  const now = contentsOf(object);
  return isSameList(now.items, items) && isSameList(now.properties, properties);
}

/** Returns a new object of the same kind and realm as a plain one. */
export function emptyLike(object: object): object {
  const prototype = Reflect.getPrototypeOf(object);
  if (prototype === null || prototypesOf(object) === 1) return Object.create(prototype) as object;
  return Reflect.construct(prototype.constructor, types.isTypedArray(object) ? [object.length] : []) as object;
}

/** Replaces the contents of an object, as far as it is not frozen. */
export function fill(object: object, { items, properties }: Omit<Contents, 'isPlain'>): void {
  for (const key of keysOf(object)) {
    const property = Reflect.getOwnPropertyDescriptor(object, key) ?? {};
    if ('value' in property && property.enumerable === true) Reflect.deleteProperty(object, key);
  }
  if (Array.isArray(object) || types.isTypedArray(object)) {
    Reflect.set(object, 'length', items.length);
    items.forEach((item, at) => Reflect.set(object, at, item));
  } else if (types.isMap(object)) {
    object.clear();
    for (let at = 0; at < items.length; at += 2) object.set(items[at], items[at + 1]);
  } else if (types.isSet(object)) {
    object.clear();
    for (const item of items) object.add(item);
  } else if (types.isDate(object)) object.setTime(items[0] as number);
  for (let at = 0; at < properties.length; at += 2) {
    const key = properties[at] as PropertyKey;
    const value = properties[at + 1];
    // Assigning to `__proto__` would change the prototype.
    if (key !== '__proto__') Reflect.set(object, key, value);
    else Reflect.defineProperty(object, key, { value, writable: true, enumerable: true, configurable: true });
  }
}

/** Returns whether the object's own contents can change. Freezing protects no map, set or date. */
export function isMutable(object: object): boolean {
  return !Object.isFrozen(object) || types.isMap(object) || types.isSet(object) || types.isDate(object);
}

function itemsOf(object: object): unknown[] | null {
  if (Array.isArray(object)) return ([] as unknown[]).concat(object);
  if (types.isMap(object)) return [...object].flat();
  if (types.isSet(object) || types.isTypedArray(object)) return [...object];
  return types.isDate(object) ? [object.getTime()] : null;
}

/** Listing the indexes of an array is slow, and needed only if it has holes or other properties. */
function keysOf(object: object): (string | symbol)[] {
  if (!Array.isArray(object)) return types.isTypedArray(object) ? [] : Reflect.ownKeys(object);
  const isDense = Object.values(object).length === object.length && !object.includes(undefined);
  return isDense ? Object.getOwnPropertySymbols(object) : Reflect.ownKeys(object).filter((key) => key !== 'length');
}

function prototypesOf(object: object): number {
  const prototype = Reflect.getPrototypeOf(object);
  return prototype === null ? 0 : 1 + prototypesOf(prototype);
}

function isSameList(one: readonly unknown[], other: readonly unknown[]): boolean {
  return one.length === other.length && one.every((member, at) => Object.is(member, other[at]));
}
