/**
 * Validates the fields that users name for an erasure. Pure.
 */
import { limits } from '../limits.ts';
import { FIELD_PARTS, fieldNames, fieldsOf, joinFields } from '../removal/erased-fields.ts';
import type { ErasedFields } from '../removal/erased-fields.ts';
import { invalidArgument, validateCount, validateText } from './validate-text.ts';

/** The reverse of `fieldNames`. Throws INVALID_ARGUMENT for `field`. */
export function fieldsNamed(names: readonly string[], field: string): ErasedFields {
  const wrong = names.find((name) => !FIELD_PARTS.some((part) => name.startsWith(`${part}.`)));
  if (wrong !== undefined) {
    const forms = 'data.PATH, metadata.PATH or tags.PREFIX, such as data.address.street';
    throw invalidArgument(field, `is ${JSON.stringify(wrong)}`, forms);
  }
  return fieldsOf((part) => names.flatMap((name) => (name.startsWith(`${part}.`) ? name.slice(part.length + 1) : [])));
}

/** Returns the fields in their sorted form. Throws INVALID_ARGUMENT. */
export function validateFields(given: ErasedFields, field: string, countMax: number): ErasedFields {
  validateCount(fieldNames(given).length, 1, countMax, 'paths and prefixes of tags', () => field);
  for (const part of FIELD_PARTS) {
    for (const name of given[part]) validateText(name, 1, limits.searchKeyBytes, () => `${field}.${part}`);
  }
  return joinFields(given, undefined);
}
