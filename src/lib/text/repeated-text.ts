/**
 * Decodes short texts that occur again and again, such as types, content types and stream ids. A
 * text that was decoded recently is not created again, and keeps the hash that maps computed.
 *
 * The texts stay in memory until others take their slots, so this is not for secrets.
 */

/** From about this length on, a call into native code is faster than comparing bytes. */
export const REPEATED_BYTES_MAX = 32;
const SLOTS = 4096;
const texts: string[] = Array.from({ length: SLOTS }, () => '');

/**
 * The text from `start` up to `end`, which must lie within `bytes`. Null when it is not ASCII or
 * has more than {@link REPEATED_BYTES_MAX} bytes.
 */
export function readRepeatedText(bytes: Uint8Array, start: number, end: number): string | null {
  const length = end - start;
  if (length > REPEATED_BYTES_MAX) return null;
  let hash = 0;
  let bits = 0;
  for (let at = start; at < end; at++) {
    const byte = bytes[at] ?? 0;
    hash = (Math.imul(hash, 31) + byte) | 0;
    bits |= byte;
  }
  if (bits > 0x7f) return null;
  const slot = hash & (SLOTS - 1);
  const known = texts[slot] ?? '';
  if (known.length === length && isAt(known, bytes, start)) return known;
  const codes = new Array<number>(length);
  for (let i = 0; i < length; i++) codes[i] = bytes[start + i] ?? 0;
  return (texts[slot] = String.fromCharCode(...codes));
}

function isAt(text: string, bytes: Uint8Array, start: number): boolean {
  for (let i = 0; i < text.length; i++) if (text.charCodeAt(i) !== bytes[start + i]) return false;
  return true;
}
