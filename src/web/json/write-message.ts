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

/** Returns the JSON text of the message. */
export function writeMessage(type: DescMessage, message: Message, options: PayloadOptions): string {
  const values = message as unknown as Readonly<Record<string, unknown>>;
  const members: string[] = [];
  for (const field of type.fields) {
    if (!isAlwaysWritten(field) && !isFieldSet(message, field)) continue;
    const { oneof, localName, jsonName } = field;
    const value = oneof === undefined ? values[localName] : (values[oneof.localName] as { value: unknown }).value;
    if (isPayload(field)) {
      const contentType = jsonName === 'data' ? String(values['contentType']) : '';
      members.push(...writePayload(jsonName, value as Uint8Array, contentType, options));
      continue;
    }
    const form = formOf(field);
    const write = (item: unknown): string =>
      'schema' in form
        ? JSON.stringify(form.write(item as never) ?? null)
        : writeMessage(form, item as Message, options);
    members.push(`"${jsonName}":${Array.isArray(value) ? `[${value.map(write).join(',')}]` : write(value)}`);
  }
  return `{${members.join(',')}}`;
}
