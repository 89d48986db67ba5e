// Texts that are remembered are never mistaken for other texts.
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { readRepeatedText, REPEATED_BYTES_MAX } from '../../../../src/lib/text/repeated-text.ts';

const read = (text: string): string | null => {
  const bytes = Buffer.from(`<${text}>`);
  return readRepeatedText(bytes, 1, bytes.length - 1);
};

it('reads short ASCII text, the first time and again', async () => {
  const short = fc.string({ unit: 'binary-ascii', maxLength: REPEATED_BYTES_MAX });
  await fc.assert(
    fc.property(fc.array(short), (texts) => {
      expect([...texts, ...texts].map(read)).toEqual([...texts, ...texts]);
    }),
  );
});

it('tells texts with the same hash apart', () => {
  const texts = ['Aa', 'BB', 'Aa', '\0Aa', 'Aa', '', '\0'];
  expect(texts.map(read)).toEqual(texts);
});

it('leaves longer text and other characters to its caller', () => {
  const longest = 'x'.repeat(REPEATED_BYTES_MAX);
  expect([longest, `${longest}x`, '\x7f', '\x80'].map(read)).toEqual([longest, null, '\x7f', null]);
});
