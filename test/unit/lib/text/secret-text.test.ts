// Secrets read alike, however they were saved.
import { expect, it } from 'vitest';
import { secretText } from '../../../../src/lib/text/secret-text.ts';
import { savedForms } from '../../../support/saved-forms.ts';

it.each(savedForms(' pässword 1 '))('a password with %s keeps its spaces and nothing else', (_, bytes) => {
  expect(secretText(bytes)).toBe(' pässword 1 ');
});

it('blank lines are no secret, and other encodings are refused', () => {
  for (const text of ['', '\n', ' \r\n\r\n']) expect(secretText(Buffer.from(text))).toBe('');
  expect(() => secretText(Buffer.from('pässword', 'latin1'))).toThrow('it is not text in UTF-8 or UTF-16');
});
