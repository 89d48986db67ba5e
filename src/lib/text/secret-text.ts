/**
 * Decodes every file that holds a secret or a certificate, so that all of them read alike however
 * an editor or a shell has saved them.
 */
import { decodeText } from './decode-text.ts';

/**
 * Returns the text without a byte order mark and without the blank lines around it, with LF as its
 * line end. Other spaces stay, because they may belong to a password. Throws when the bytes are
 * neither UTF-8 nor UTF-16. The error's message quotes none of the bytes.
 */
export function secretText(bytes: Uint8Array): string {
  const text = decodeText(marked(bytes));
  if (text === null) throw new Error('it is not text in UTF-8 or UTF-16; save it as UTF-8');
  const lines = text.split(/\r*\n|\r/);
  const isFilled = (line: string): boolean => line.trim() !== '';
  return lines.slice(lines.findIndex(isFilled), lines.findLastIndex(isFilled) + 1).join('\n');
}

/** UTF-16 without a byte order mark shows in the zero byte of its first character. */
function marked(bytes: Uint8Array): Uint8Array {
  if (bytes.length % 2 !== 0 || (bytes[0] === 0) === (bytes[1] === 0)) return bytes;
  return Buffer.concat([bytes[0] === 0 ? Buffer.of(0xfe, 0xff) : Buffer.of(0xff, 0xfe), bytes]);
}
