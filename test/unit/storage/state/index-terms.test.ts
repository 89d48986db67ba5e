// The keys of a page's tags are the same, whether it has few tags or many.
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { hashText, hashUtf8 } from '../../../../src/storage/record/event-id-hash.ts';
import type { StoredAppend } from '../../../../src/storage/record/stored-append.ts';
import { IndexTerms } from '../../../../src/storage/state/index-terms.ts';
import { keyText, tagKey } from '../../../../src/storage/state/keys.ts';

/** Each event has one tag of its own, and shares another with all. */
function termsOf(from: number, to: number): IndexTerms {
  const facts = (ordinal: number) => ({ type: 't', tags: [`Łódź-${from + ordinal}`, 'all'] });
  const terms = new IndexTerms();
  terms.add({ count: to - from, facts, repeatsFacts: () => false } as unknown as StoredAppend);
  return terms;
}

const keysOf = (terms: IndexTerms): string[] => Array.from(terms.tagKeys(7), keyText).sort();
const keysFor = (tags: readonly string[]): string[] => tags.map((tag) => keyText(tagKey(tag, 7))).sort();
const numbered = (count: number): string[] => Array.from({ length: count }, (_, at) => `Łódź-${at}`);

it.each([3, 1023, 1024, 5000])(
  '%d events have one key for each tag, and lose only those that nobody keeps',
  (count) => {
    const terms = termsOf(0, count);
    expect(keysOf(terms)).toEqual(keysFor([...numbered(count), 'all']));
    terms.dropTagsOf(termsOf(2, count));
    expect(keysOf(terms)).toEqual(keysFor(numbered(2)));
  },
);

it('gives each page the keys of its own tags, when it sorts those of several', () => {
  const pages = [termsOf(0, 2000), new IndexTerms(), termsOf(1, 3)].map((terms, position) => ({ terms, position }));
  const keys: string[] = [];
  IndexTerms.putTagKeys(pages, (key) => keys.push(keyText(key)));
  const wanted = pages.flatMap(({ terms, position }) => Array.from(terms.tagKeys(position), keyText)).sort();
  expect(keys.toSorted()).toEqual(wanted);
  expect(keys.map((key) => key.slice(0, 3))).toEqual(wanted.map((key) => key.slice(0, 3)));
});

it('hashes the bytes of a tag like its text', async () => {
  await fc.assert(
    fc.property(fc.oneof(fc.string({ unit: 'binary-ascii' }), fc.string({ unit: 'binary' })), (tag) => {
      const [ofText, ofBytes] = [
        { high: 0, low: 0 },
        { high: 0, low: 0 },
      ];
      const bytes = Buffer.from(`é${tag}é`);
      hashText(tag, ofText);
      hashUtf8(bytes, 2, bytes.length - 2, ofBytes);
      expect(ofBytes).toEqual(ofText);
    }),
  );
});
