// Archives and indexes store these hashes, so no release may compute them differently.
import { expect, it } from 'vitest';
import { fnv1a } from '../../../src/lib/fnv.ts';
import { hashValue } from '../../../src/storage/indexes/value-hashes.ts';

it.each([
  ['', 0x811c9dc5, 0x408e4ee2],
  ['foobar', 0xbf9cf968, 0x5fce7cb4],
  ['Order-Ü1', 0xf6940460, 0x5a701760],
])('keeps the stored hashes of "%s"', (text, ofStream, ofValue) => {
  const padded = Buffer.from(`<${text}>`);
  expect(fnv1a(Buffer.from(text))).toBe(ofStream);
  expect(fnv1a(padded, 1, padded.length - 1)).toBe(ofStream);
  expect(hashValue(text)).toBe(ofValue);
});
