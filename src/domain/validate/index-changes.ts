/**
 * Validates and applies what administrators change about the indexes. Pure. All functions throw
 * INVALID_ARGUMENT.
 *
 * Invariant: a change that is already made returns the same object, so a retry stores nothing.
 */
import { limits } from '../limits.ts';
import { BUILT_IN_INDEXES, describeIndex } from '../query/index-definition.ts';
import type { IndexChoices, IndexDefinition } from '../query/index-definition.ts';
import { needsQuotes, unquoted } from '../query/key-warnings.ts';
import { invalidArgument, validateCount, validateText } from './validate-text.ts';

/** A name has no `:`, because that ends it in `$idx-user-NAME:VALUE`. */
export const INDEX_NAME = /^[a-z0-9_][a-z0-9_-]*$/;
export const BUILT_IN_NAMES = BUILT_IN_INDEXES.map(({ name }) => name);

/**
 * Adds an index of a field, or further paths to it. The order of its paths and types does not
 * matter. Naming only some of its paths changes nothing, because an older program does that.
 */
export function withIndex(choices: IndexChoices, { name, source, paths: given, types }: IndexDefinition): IndexChoices {
  validateName(name);
  validateCount(given.length, 1, limits.searchKeys, 'paths', () => source);
  const paths = [...new Set(given.map((path) => pathOf(path, source)))].sort();
  for (const path of paths) validateText(path, 1, limits.searchKeyBytes, () => source);
  if (types !== null) {
    validateCount(types.length, 1, limits.indexTypes, 'types', () => 'types');
    for (const [at, type] of types.entries()) validateText(type, 1, limits.eventTypeBytes, () => `types[${at}]`);
  }
  const index = { name, source, paths, types: types && [...new Set(types)].sort() };
  const existing = choices.fields.find((one) => one.name === name);
  if (existing !== undefined) {
    const isAlike = existing.source === source && JSON.stringify(existing.types) === JSON.stringify(index.types);
    if (isAlike && paths.every((path) => existing.paths.includes(path))) return choices;
    if (isAlike && existing.paths.every((path) => paths.includes(path)))
      return { ...choices, fields: choices.fields.map((one) => (one === existing ? index : one)) };
    throw invalidArgument(
      'name',
      `"${name}" is taken by an index of ${describeIndex(existing)}; drop that index first`,
    );
  }
  if (choices.fields.length >= limits.fieldIndexes) {
    throw invalidArgument(
      'name',
      `"${name}" would exceed the limit on indexes`,
      `at most ${limits.fieldIndexes} indexes of fields`,
    );
  }
  return { ...choices, fields: [...choices.fields, index] };
}

/** Drops an index of a field, if it exists. */
export function withoutIndex(choices: IndexChoices, name: string): IndexChoices {
  validateName(name);
  const fields = choices.fields.filter((one) => one.name !== name);
  return fields.length === choices.fields.length ? choices : { ...choices, fields };
}

/** Switches a built-in index on or off. */
export function withSwitch(choices: IndexChoices, name: string, isOn: boolean): IndexChoices {
  if (!BUILT_IN_NAMES.includes(name))
    throw invalidArgument('name', 'is not a built-in index', BUILT_IN_NAMES.join(', '));
  return choices.builtIn[name] === isOn ? choices : { ...choices, builtIn: { ...choices.builtIn, [name]: isOn } };
}

function pathOf(text: string, field: string): string {
  const path = unquoted(text);
  if (path !== null && needsQuotes(path)) return path;
  if (!needsQuotes(text)) return text;
  // Such an index would get ready without an entry, and help no search.
  const allowed = 'one path of names with dots, such as items.sku, or an unusual name in double quotes';
  throw invalidArgument(field, 'is a list or a JSONPath', allowed);
}

function validateName(name: string): void {
  validateText(name, 1, limits.indexNameBytes, () => 'name');
  if (!INDEX_NAME.test(name)) {
    throw invalidArgument('name', 'is not a valid index name', 'a-z, 0-9, _ and, except at the start, -');
  }
  if (BUILT_IN_NAMES.includes(name)) {
    throw invalidArgument('name', `"${name}" is a built-in index, which can only be switched on or off`);
  }
}
