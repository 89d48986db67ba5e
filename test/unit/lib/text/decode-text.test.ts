// Text with and without a byte order mark.
import { describe, expect, it } from 'vitest';
import { decodeText, withoutByteOrderMark } from '../../../../src/lib/text/decode-text.ts';

describe('text in a file', () => {
  it('has the encoding of its byte order mark, and is UTF-8 without one', () => {
    const text = '{"a":"ü"}';
    const marked = `\ufeff${text}`;
    const little = Buffer.from(marked, 'utf16le');
    for (const bytes of [Buffer.from(text), Buffer.from(marked), little, Buffer.from(little).swap16()]) {
      expect(decodeText(bytes)).toBe(text);
    }
    expect(decodeText(Buffer.of(0x61, 0xff))).toBeNull();
    expect(decodeText(Buffer.alloc(0))).toBe('');
  });

  it('loses its byte order mark, and other bytes stay as they are', () => {
    expect(withoutByteOrderMark(Buffer.from('\ufeffü', 'utf16le'))).toEqual(Buffer.from('ü'));
    expect(withoutByteOrderMark(Buffer.of(0x30, 0x82, 0xff))).toEqual(Buffer.of(0x30, 0x82, 0xff));
  });
});
