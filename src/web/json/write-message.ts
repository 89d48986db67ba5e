/**
 * Writes a protobuf message as JSON, by its descriptor. A field that can tell "not set" from its
 * default is left out when it is not set; all others are always there.
 */
import { isFieldSet } from '@bufbuild/protobuf';
import type { DescField, DescMessage, Message } from '@bufbuild/protobuf';
import { formOf, isPayload } from './field-forms.ts';
import { writePayload } from './payload.ts';
import type { PayloadOptions } from './payload.ts';

export const WHOLE_PAYLOADS: PayloadOptions = { payloads: 'json', payloadBytesMax: Infinity };

/** Returns whether every message has the field in JSON. */
export function isAlwaysWritten(field: DescField): boolean {
  if (field.fieldKind === 'list') return true;
  return field.fieldKind === 'scalar' && !field.proto.proto3Optional && field.oneof === undefined && !isPayload(field);
}

/** Returns a field's members of the JSON object, each after a comma. */
type FieldWriter = (message: Message & Readonly<Record<string, unknown>>, options: PayloadOptions) => string;

/** Looking at the descriptors for each event would take longer than writing it. */
const writers = new WeakMap<DescMessage, readonly FieldWriter[]>();
const writersOf = ({ fields }: DescMessage): readonly FieldWriter[] => fields.map(fieldWriter);

/** Returns the JSON text of the message. */
export function writeMessage(type: DescMessage, message: Message, options: PayloadOptions): string {
  let members = '';
  for (const write of writers.getOrInsertComputed(type, writersOf)) members += write(message, options);
  return `{${members.slice(1)}}`;
}

function fieldWriter(field: DescField): FieldWriter {
  const { oneof, localName, jsonName } = field;
  const valueIn = (message: Parameters<FieldWriter>[0]): unknown =>
    oneof === undefined ? message[localName] : (message[oneof.localName] as { value: unknown }).value;
  if (isPayload(field)) {
    return (message, options) => {
      if (!isFieldSet(message, field)) return '';
      const contentType = jsonName === 'data' ? String(message['contentType']) : '';
      return writePayload(jsonName, valueIn(message) as Uint8Array, contentType, options);
    };
  }
  const [form, isAlways, name] = [formOf(field), isAlwaysWritten(field), `,"${jsonName}":`];
  const write: (item: unknown, options: PayloadOptions) => string =
    'schema' in form
      ? (item) => JSON.stringify(form.write(item as never) ?? null)
      : (item, options) => writeMessage(form, item as Message, options);
  return (message, options) => {
    if (!isAlways && !isFieldSet(message, field)) return '';
    const value = valueIn(message);
    return (
      name + (Array.isArray(value) ? `[${value.map((item) => write(item, options)).join()}]` : write(value, options))
    );
  };
}
