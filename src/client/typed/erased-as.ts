/**
 * The option `erasedAs`, which puts the application's own values in the place of erased ones.
 */
import { checkObject } from '../arguments.ts';
import { checkJson } from './exact-value.ts';
import type { FormerNameTable } from './former-names.ts';

/** The values by their paths. */
type Substitutes = ReadonlyMap<string, unknown>;

/** Returns the substitutes of each stored type. Throws InvalidArgumentError. */
export function checkErasedAs(erasedAs: object, names: FormerNameTable): ReadonlyMap<string, Substitutes> {
  checkObject(erasedAs, 'options.erasedAs');
  return new Map(
    Object.entries(erasedAs).flatMap(([type, values]: [string, object]) => {
      checkObject(values, `options.erasedAs.${type}`);
      checkJson(values, `options.erasedAs.${type}`);
      const byStoredKey = Object.entries(values).flatMap(([path, value]: [string, unknown]) =>
        names.storedKeys(type, [path]).map((key) => [key, value] as const),
      );
      return names.namesOf(type).map((name) => [name, new Map(byStoredKey)] as const);
    }),
  );
}

/** Replaces each `null` at an erased path that has a substitute. It changes `value`. */
export function substitute(value: unknown, erased: readonly string[], substitutes: Substitutes, prefix = ''): void {
  if (typeof value !== 'object' || value === null) return;
  if (Array.isArray(value)) {
    for (const item of value) substitute(item, erased, substitutes, prefix);
    return;
  }
  const members = value as Record<string, unknown>;
  for (const [name, member] of Object.entries(members)) {
    const path = prefix + name;
    if (member !== null || !erased.includes(path)) substitute(member, erased, substitutes, `${path}.`);
    else if (substitutes.has(path)) members[name] = structuredClone(substitutes.get(path));
  }
}
