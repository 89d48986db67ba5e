/**
 * Encodes UTF-8, optimised for short ASCII strings such as ids, types and tags. Knows
 * nothing of their meaning.
 *
 * For up to about 60 characters, a loop in JavaScript is at least three times faster than a call
 * into native code.
 */
import { Buffer } from 'node:buffer';

const SHORT = 64;

/** Length of `text` in UTF-8, in bytes. */
export function utf8Length(text: string): number {
  if (text.length > SHORT) return Buffer.byteLength(text, 'utf8');
  for (let i = 0; i < text.length; i += 1) {
    if (text.charCodeAt(i) > 0x7f) return Buffer.byteLength(text, 'utf8');
  }
  return text.length;
}

/** Writes `text` at `at`. `length` is its {@link utf8Length}. Returns the offset after it. */
export function writeUtf8(target: Buffer, at: number, text: string, length: number): number {
  if (length === text.length && length <= SHORT) {
    for (let i = 0; i < length; i += 1) target[at + i] = text.charCodeAt(i);
  } else {
    target.write(text, at, length, 'utf8');
  }
  return at + length;
}
