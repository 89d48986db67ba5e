/**
 * JSON objects with a checksum, for the small files on which a decision rests. The last field,
 * `crc32`, is the CRC-32 of the other fields as JSON without spaces, in their order in the file.
 *
 * Invariant: an earlier release, which ignores that field, reads the same object.
 */
import { crc32 as crc32Of } from 'node:zlib';
import type { z } from 'zod';
import { parseObject } from './raw-members.ts';

/** Returns the CRC-32 of the text as 8 hexadecimal digits. */
export function textChecksum(text: string): string {
  return crc32Of(text).toString(16).padStart(8, '0');
}

/** Returns the object as JSON, with its checksum. */
export function encodeChecked(content: object, indentation = 0): string {
  return JSON.stringify({ ...content, crc32: textChecksum(JSON.stringify(content)) }, null, indentation);
}

/**
 * Returns the object, or null if the text is damaged. Earlier releases wrote no checksum. Their
 * files have only the fields of `schema`, so any other field is a checksum with a damaged name.
 */
export function decodeChecked<Schema extends z.ZodObject>(text: string, schema: Schema): z.output<Schema> | null {
  const { crc32, ...content } = parseObject(text) ?? {};
  const isSound =
    crc32 === undefined
      ? Object.keys(content).every((name) => name in schema.shape)
      : crc32 === textChecksum(JSON.stringify(content));
  return isSound ? (schema.safeParse(content).data ?? null) : null;
}
