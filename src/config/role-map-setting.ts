/**
 * A setting that translates what other systems call a user's groups into roles.
 */
import { z } from 'zod';
import type { Setting } from './setting.ts';

/** A group or role at the issuer, and the store role that it maps to. */
export type RoleMap = ReadonlyMap<string, string>;

/** A comma-separated list of `value=role`. */
export function roleMapSetting(description: string): Setting<RoleMap | null> {
  const rule = 'must be a list like "store-admins=admin,billing=writer", with each value once';
  const schema = z
    .string({ error: rule })
    .transform((text, context): RoleMap => {
      const entries = text.split(',').map((entry) => /^(.+)=([^=]+)$/.exec(entry)?.slice(1, 3) ?? []);
      const found = new Map(entries.map(([value = '', role = '']) => [value.trim(), role.trim()]));
      if (found.size === entries.length && ![...found].flat().includes('')) return found;
      context.addIssue(rule);
      return z.NEVER;
    })
    .nullable();
  const print = (value: RoleMap | null): string => [...(value ?? [])].map((entry) => entry.join('=')).join(',');
  return { description, placeholder: '<list>', fallback: null, schema, print };
}
