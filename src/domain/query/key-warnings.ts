/**
 * Recognizes keys and values of a search that are probably mistakes. Pure.
 *
 * Invariant: they are still searched as they are written, because JSON allows any text. A warning
 * has none of the user's text.
 */
import { parseObject } from '../../lib/text/raw-members.ts';
import { isNumber } from './near-value.ts';
import type { SearchCondition } from './search.ts';

export const JSON_PATH = /^\$\.|\[[\d*]*\]/u;

const MISTAKES: readonly (readonly [RegExp, string])[] = [
  [JSON_PATH, 'A key looks like a JSONPath, but is searched as a name. Write names with dots, such as items.sku.'],
  [
    /[<>!]$/u,
    "A key ends with <, > or !, which is searched as part of its name. To compare, use where, as in --where 'amount>=100'.",
  ],
  [/^[\s"]|\s$/u, 'A key has spaces or quotes around it, which are searched as part of its name.'],
];

const ALTERNATIVES = /,| or |\|/iu;
const FINDS_ONE =
  'A value with "or", "|" or a comma is searched as one text. To search for any of several, use where and write: a in x,y';
const EXCLUDES_ONE =
  'A value with "or", "|" or a comma is excluded as one text. To exclude several, write: not a in x,y';

const WILDCARD = /^[*%].|.\*$/u;
const NO_WILDCARDS = 'A value has no wildcards, and must match as a whole. To find a part of it, search for text.';
const AS_WRITTEN =
  'A number is searched as it is written, so 7 does not find 7.0. To compare by numeric value, write: a==7';

/** The sentences that {@link keyWarning} and {@link exclusionWarning} can return. */
export const KEY_WARNINGS = [...MISTAKES.map(([, warning]) => warning), EXCLUDES_ONE];

/** Returns a sentence for people, or undefined if all keys look ordinary. */
export function keyWarning(keys: readonly string[]): string | undefined {
  return MISTAKES.find(([pattern]) => keys.some((key) => pattern.test(key)))?.[1];
}

/** Warns of `a!=x,y`, which finds too much, so that no empty result reveals the mistake. */
export function exclusionWarning(
  tests: readonly Readonly<Record<'op' | 'negated' | 'values', unknown>>[],
): string | undefined {
  const excluded = tests.flatMap(({ op, negated, values }) => (op === (negated === true ? '=' : '!=') ? values : []));
  return excluded.some((value) => typeof value === 'string' && ALTERNATIVES.test(value)) ? EXCLUDES_ONE : undefined;
}

/**
 * Returns sentences for people about the values of a search without a match. With an index, the
 * search has not seen how the stored numbers are written.
 */
export function valueHints(conditions: readonly SearchCondition[], isIndexed: boolean): string[] {
  const wanted = conditions.flatMap((one) => {
    if (one.kind === 'where') return !one.negated && (one.op === '=' || one.op === 'in') ? one.values : [];
    return 'value' in one ? one.value : [];
  });
  return [
    ...(wanted.some((value) => ALTERNATIVES.test(value)) ? [FINDS_ONE] : []),
    ...(wanted.some((value) => WILDCARD.test(value)) ? [NO_WILDCARDS] : []),
    ...(isIndexed && wanted.some(isNumber) ? [AS_WRITTEN] : []),
  ];
}

/** Real data has such keys too, so they are suspect only if no event has them. */
const KEY_HINTS: readonly (readonly [RegExp, string])[] = [
  [/\.\d+(?:\.|$)/u, 'A key cannot pick an item of a list. Write items.id instead of items.0.id, to test all items.'],
  [/^data\./u, 'A key is relative to the event data. Write id instead of data.id.'],
  [/^metadata\./u, 'Write id instead of metadata.id, in a condition on the metadata.'],
];

/** The findings of a search join alternative keys with commas, so these are only for queries. */
export const QUERY_KEY_HINTS: typeof KEY_HINTS = [
  ...KEY_HINTS,
  [/,/u, 'A comma in a key is searched as part of the field name. For alternatives, pass a list of keys.'],
  [/^\//u, 'A slash in a key is searched as part of the field name. Write names with dots, such as items.sku.'],
];

/** Returns sentences for people about keys that a search has not met. */
export function keyHints(keys: readonly string[], hints = KEY_HINTS): string[] {
  return hints.filter(([pattern]) => keys.some((key) => pattern.test(key))).map(([, hint]) => hint);
}

/** Returns whether the path of an index must be in double quotes, to show that it is no mistake. */
export function needsQuotes(path: string): boolean {
  return path.includes(',') || JSON_PATH.test(path);
}

/** Returns the command that creates an index of the field, quoted for a shell. */
export function createIndexCommand(source: string, keys: readonly string[]): string {
  const paths = keys.map((key) => (needsQuotes(key) ? JSON.stringify(key) : key));
  const words = paths.map((path) => (/^[\w.]+$/u.test(path) ? path : `'${path.replaceAll("'", "'\\''")}'`));
  return `graveyar indexes create NAME ${words.map((word) => `--${source} ${word}`).join(' ')}`;
}

/** Returns the content of a JSON string, or null for any other text. */
export function unquoted(text: string): string | null {
  if (!/^"(?:[^"\\]|\\.)*"$/u.test(text)) return null;
  return (parseObject(`{"text":${text}}`)?.['text'] as string | undefined) ?? null;
}
