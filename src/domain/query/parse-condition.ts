/**
 * Reads a condition as people type it, for the command, the HTTP API and the web page. Pure.
 *
 * Invariant: text that looks like another syntax is refused, because it would silently match
 * nothing. In double quotes, any key or value is possible.
 */
import { invalidArgument } from '../validate/validate-text.ts';
import { validateValues } from './field-condition.ts';
import type { FieldTest, Operator } from './field-condition.ts';
import { JSON_PATH, unquoted } from './key-warnings.ts';

const FORMS =
  'a=x, a!=x, a in x,y, a==1, a<1, a<=1, a>1, a>=1, a between 1 and 9, or has a, each optionally preceded by "not"; ' +
  'put unusual keys and values in double quotes';
const QUOTED = /"(?:[^"\\]|\\.?)*"?/gsu;
const OTHER_SYNTAX = /^$|^['([<>=~]|"| (?:and|or|&&|\|\|) (?:not )?(?:has |[^ <>=]+(?: ?!?[<>=]| in | between ))/iu;

/** Returns the condition, with valid values. Throws INVALID_ARGUMENT that names `field`. */
export function parseCondition(text: string, field: string): FieldTest {
  const refuse = (): never => {
    throw invalidArgument(field, 'is not a single valid condition', FORMS);
  };
  const wordOf = (word: string): string => unquoted(word) ?? (OTHER_SYNTAX.test(word) ? refuse() : word);
  const keyOf = (key: string): string => {
    if (key.startsWith('"')) return wordOf(key);
    if (JSON_PATH.test(key)) throw invalidArgument(field, 'has a JSONPath', 'names with dots, such as items.sku');
    return /^has | (?:not|and|or)(?: |$)/iu.test(key) ? refuse() : wordOf(key);
  };
  const positive = text.trim().replace(/^not +/iu, '');
  const [keys, op, rest] = partsOf(positive) ?? refuse();
  const values = op === 'in' ? split(rest, /,/gu) : op === 'between' ? split(rest, / and /giu) : [rest.trim()];
  const test = {
    keys: split(keys, /,/gu).map(keyOf),
    op,
    values: op === 'has' ? [] : values.map(wordOf),
    negated: positive !== text.trim(),
  };
  validateValues(test, field);
  return test;
}

/** A symbol takes precedence over a word, because a key may be a title such as `Weight in kg`. */
function partsOf(text: string): [keys: string, op: Operator, values: string] | null {
  const symbol = /[!<>=]=|[<>=]/u.exec(masked(text));
  if (symbol === null && /^has /iu.test(text)) return [text.slice('has '.length), 'has', ''];
  const found = symbol ?? [...masked(text).matchAll(/ (?:in|between) /giu)].at(-1);
  if (found === undefined) return null;
  const op = found[0].trim().toLowerCase() as Operator;
  return [text.slice(0, found.index), op, text.slice(found.index + found[0].length)];
}

function split(text: string, separator: RegExp): string[] {
  const cuts = [...masked(text).matchAll(separator)];
  const starts = [0, ...cuts.map((cut) => cut.index + cut[0].length)];
  return starts.map((start, at) => text.slice(start, cuts[at]?.index).trim());
}

/** Hides the operators and separators inside quotes, and keeps all offsets. */
function masked(text: string): string {
  return text.replace(QUOTED, (quoted) => '_'.repeat(quoted.length));
}
