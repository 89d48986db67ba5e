/**
 * The option `fields` of an erasure, and its message.
 */
import { FIELD_PARTS, fieldsOf } from '../domain/removal/erased-fields.ts';
import type { ErasedFields } from '../domain/removal/erased-fields.ts';
import type { EraseEventsRequest, ErasedFields as FieldsMessage } from '../wire/gen/graveyar/v1/event_store.ts';
import { checkKeys, checkList, checkText, invalid } from './arguments.ts';
import { InvalidArgumentError } from './errors.ts';

/** Paths in the data and in the metadata, such as `address.street`, and prefixes of tags. */
export interface FieldsToErase extends Partial<ErasedFields> {
  /** Further fields. The call is refused if no selected event has a field, unless it is here. */
  readonly optional?: Partial<ErasedFields>;
}

/** Returns the fields and the reason of a request. Throws InvalidArgumentError. */
export function fieldsAndReason(
  options: { readonly fields?: FieldsToErase },
  reason: string,
): Pick<EraseEventsRequest, 'fields' | 'reason'> {
  if (!('fields' in options)) return { reason };
  // An undefined value would erase more than is meant.
  checkKeys(options.fields, [...FIELD_PARTS, 'optional'], 'fields');
  const { optional = {}, ...required } = options.fields;
  const lists = { ...fieldsMessage(required, 'fields'), optional: fieldsMessage(optional, 'fields.optional') };
  return { fields: { ...lists, reason }, reason: '' };
}

/** Throws InvalidArgumentError. */
export function fieldsMessage(given: Partial<ErasedFields>, field: string): FieldsMessage {
  checkKeys(given, FIELD_PARTS, field);
  return fieldsOf((part) => checkList(given[part] ?? [], `${field}.${part}`, checkText));
}

/** The error for a server that does not know the option. */
export function lacksFields(): InvalidArgumentError {
  const problem = 'cannot be erased, because the leader runs a release before 0.9.0; nothing was erased';
  return invalid('fields', problem, 'only after all members are upgraded');
}

/** Returns a handler for errors. Only such a server misses the reason of a request with fields. */
export function explainOlderServer({ fields }: Pick<EraseEventsRequest, 'fields'>): (error: unknown) => never {
  return (error) => {
    throw fields && error instanceof InvalidArgumentError && error.field === 'reason' ? lacksFields() : error;
  };
}
