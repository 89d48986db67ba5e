/**
 * Decodes text files that may begin with a byte order mark, as Windows writes them. The mark
 * selects the encoding and is not part of the text.
 */

/**
 * The text. Null when the bytes are not valid in the encoding of their mark, or in UTF-8 without
 * one.
 */
export function decodeText(bytes: Uint8Array): string | null {
  const isUtf16 = (first: number, second: number): boolean => bytes[0] === first && bytes[1] === second;
  const encoding = isUtf16(0xff, 0xfe) ? 'utf-16le' : isUtf16(0xfe, 0xff) ? 'utf-16be' : 'utf-8';
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    return null;
  }
}

/**
 * The text in UTF-8 without its mark, for libraries like OpenSSL that reject the mark. Bytes that
 * {@link decodeText} cannot decode stay as they are.
 */
export function withoutByteOrderMark(bytes: Uint8Array): Buffer {
  return Buffer.from(decodeText(bytes) ?? bytes);
}
