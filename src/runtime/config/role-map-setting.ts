/**
 * A setting that translates what other systems call a user's groups into roles.
 */
import * as z from 'zod';
import type { Setting } from './setting.ts';

/** A group or role at the issuer, and the store role that it maps to. */
export type RoleMap = ReadonlyMap<string, string>;

/** Matches one part of an LDAP name, with the attribute types of RFC 4514, section 3. */
const PART = String.raw`\s*(?:CN|OU|DC|O|C|L|ST|STREET|UID)=(?:\\.|[^,=\\])+`;
/** Matches an LDAP name of several parts with its role, or else the text up to the next comma. */
const ENTRY = new RegExp(`(?:(?:${PART},)+${PART}=[^,=]+|[^,]*),`, 'giy');
/** Matches a part of an LDAP name that {@link ENTRY} did not join. It must not become a mapping. */
const LOOSE_PART = new RegExp(`^${PART}$`, 'i');
const OBJECT = z.record(z.string(), z.string());

/**
 * A comma-separated list of `value=role`, where a value may be an LDAP name. A JSON object can hold
 * any other value with commas.
 */
export function roleMapSetting(description: string): Setting<RoleMap | null> {
  const rule =
    'must be a list like "store-admins=admin,CN=Billing,DC=corp=writer", with each value once, ' +
    'or JSON like {"any, value":"reader"}';
  const schema = z
    .union([z.string(), OBJECT], { error: rule })
    .transform((raw, context): RoleMap => {
      const entries = typeof raw === 'string' ? entriesOf(raw) : Object.entries(raw);
      const found = new Map(entries);
      if (found.size > 0 && found.size === entries.length && !entries.flat().includes('')) return found;
      context.addIssue(rule);
      return z.NEVER;
    })
    .nullable();
  return { description, placeholder: '<list>', fallback: null, schema, print, addUp };
}

/** Returns empty text, which is invalid, if two texts map one value to different roles. */
function addUp(texts: readonly string[]): string {
  const entries = texts.flatMap(entriesOf);
  const sum = new Map(entries);
  return entries.every(([value, role]) => sum.get(value) === role) ? print(sum) : '';
}

/** Returns the pairs of value and role, or no pairs if the text is malformed. */
function entriesOf(text: string): readonly (readonly [string, string])[] {
  if (/^\s*\{\s*"/.test(text)) {
    try {
      return Object.entries(OBJECT.parse(JSON.parse(text)));
    } catch {
      return [];
    }
  }
  const entries = [...`${text},`.matchAll(ENTRY)].map(([entry]) => entry.slice(0, -1));
  const isLoose = (entry: string, i: number): boolean =>
    LOOSE_PART.test(entry) && entries.some((other, j) => j > i && (LOOSE_PART.test(other) || /=.*=/.test(other)));
  if (entries.some(isLoose)) return [];
  return entries.map((entry) => {
    const [, value = '', role = ''] = /^(.+)=([^=]+)$/.exec(entry) ?? [];
    return [value.trim(), role.trim()];
  });
}

function print(value: RoleMap | null): string {
  if (value === null) return '';
  const list = [...value].map((entry) => entry.join('=')).join(',');
  const isFaithful = JSON.stringify(entriesOf(list)) === JSON.stringify([...value]);
  return isFaithful ? list : JSON.stringify(Object.fromEntries(value));
}
