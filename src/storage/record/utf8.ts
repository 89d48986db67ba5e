/**
 * Decodes UTF-8, optimised for short ASCII strings such as ids, types and tags.
 */
import { Buffer } from 'node:buffer';
import { readRepeatedText } from '../../lib/text/repeated-text.ts';

/** Decodes the bytes from `start` to `end` as UTF-8. Invalid bytes read as U+FFFD. */
export function readUtf8(bytes: Uint8Array, start: number, end: number): string {
  return readRepeatedText(bytes, start, end) ?? asBuffer(bytes).toString('utf8', start, end);
}

/** The same memory as a Buffer. */
export function asBuffer(bytes: Uint8Array): Buffer {
  return Buffer.isBuffer(bytes) ? bytes : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.byteLength);
}
