/**
 * Turns the input of a request into a protobuf message, by its descriptor. It checks names and
 * types only: the method validates the message, as it does for gRPC.
 */
import { randomUUID } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { create, toBinary } from '@bufbuild/protobuf';
import type { DescField, DescMessage } from '@bufbuild/protobuf';
import { invalidArgument } from '../../domain/validate/validate-text.ts';
import { formOf, isPayload, readList } from './field-forms.ts';
import type { RequestValue, InputObject } from './parse-body.ts';
import { PAYLOAD_FORMS, readPayload } from './payload.ts';
import { UnknownName } from './request-errors.ts';

export interface ReadMessage {
  readonly bytes: Uint8Array;
  /** Whether an event had no id, so that a repetition of the request would append it again. */
  readonly madeIds: boolean;
}

type Values = Record<string, unknown>;

/** The field that a name in JSON stands for, with the suffix of a payload's form. */
interface Named {
  readonly field: DescField;
  readonly suffix: keyof typeof PAYLOAD_FORMS;
}

const SUFFIXES = Object.keys(PAYLOAD_FORMS) as readonly Named['suffix'][];
/**
 * Protobuf cannot tell an empty list of ids from none, which does not narrow a selection. This
 * selects the events that were parked before 1970, so the leader still checks the group and the
 * rights.
 */
const NO_PARKED_EVENTS = { before: { seconds: 0n } };
/** These fields narrow what a call destroys. A value that is null by mistake must not widen it. */
const NOT_NULLABLE: Readonly<Record<string, string>> = {
  'EraseMatchingRequest.within': 'a prefix; leave the field out to erase in all streams',
  'EraseMatchingRequest.fields': 'an object; leave the field out to erase whole events',
  'EraseEventsRequest.fields': 'an object; leave the field out to erase whole events',
  'ParkedSelection.ids': 'a list; leave the field out to select by other fields',
  'RevisionRange.from': 'a revision',
  'RevisionRange.to': 'a revision',
};
const known = new WeakMap<DescMessage, ReadonlyMap<string, Named>>();

/** Throws INVALID_ARGUMENT. */
export function readMessage(type: DescMessage, input: InputObject): ReadMessage {
  const notes = { madeIds: false };
  return { bytes: toBinary(type, create(type, readObject(type, input, '', notes))), ...notes };
}

/** Returns the names that an object of this type may have. */
export function namesOf(type: DescMessage): ReadonlyMap<string, Named> {
  return known.getOrInsertComputed(type, () => {
    const all = type.fields.flatMap((field) =>
      SUFFIXES.slice(0, isPayload(field) ? undefined : 1).map((suffix) => ({ field, suffix })),
    );
    return new Map(all.map((named) => [named.field.jsonName + named.suffix, named]));
  });
}

function readObject(type: DescMessage, input: RequestValue, path: string, notes: { madeIds: boolean }): Values {
  if (!(input instanceof Map)) throw invalidArgument(path, 'is not an object');
  const names = namesOf(type);
  const values: Values = {};
  const givenAs = new Map<string, string>();
  for (const [name, member] of input) {
    const inner = path === '' ? name : `${path}.${name}`;
    const named = names.get(name);
    if (named === undefined) throw new UnknownName(inner, 'is unknown', [...names.keys()].join(', ') || 'no fields');
    const { field, suffix } = named;
    if (member === null) {
      checkNullable(field, inner);
      continue;
    }
    const value = isPayload(field) ? readPayload(member, suffix, inner) : readField(field, member, inner, notes);
    if (value === undefined) continue;
    const key = (field.oneof ?? field).localName;
    const other = givenAs.get(key);
    if (other !== undefined) throw invalidArgument(inner, `cannot be combined with ${other}`);
    givenAs.set(key, name);
    values[key] = field.oneof === undefined ? value : { case: field.localName, value };
  }
  if (type.typeName === 'graveyar.v1.ParkedSelection' && isDeepStrictEqual(values['ids'], []))
    return { ...values, ...NO_PARKED_EVENTS };
  if (type.typeName !== 'graveyar.v1.Event') return values;
  return withDefaults(values, names.get(givenAs.get('data') ?? '')?.suffix, notes);
}

/** Completes an event whose data has this form. */
function withDefaults(values: Values, form: Named['suffix'] | undefined, notes: { madeIds: boolean }): Values {
  notes.madeIds ||= values['id'] === undefined;
  values['id'] ??= randomUUID();
  values['contentType'] ??= form === undefined ? '' : PAYLOAD_FORMS[form];
  return values;
}

function checkNullable({ parent, name }: DescField, path: string): void {
  const rule = NOT_NULLABLE[`${parent.name}.${name}`];
  if (rule !== undefined) throw invalidArgument(path, 'is null', rule);
}

function readField(field: DescField, input: RequestValue, path: string, notes: { madeIds: boolean }): unknown {
  const form = formOf(field);
  const read = (item: RequestValue, at: string): unknown =>
    'schema' in form ? form.read(item, at) : readObject(form, item, at, notes);
  return field.fieldKind === 'list' ? readList(input, path, read) : read(input, path);
}
