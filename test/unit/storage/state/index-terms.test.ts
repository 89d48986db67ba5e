// The keys of a page's tags are the same, whether it has few tags or many.
import { expect, it } from 'vitest';
import type { StoredAppend } from '../../../../src/record/stored-append.ts';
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
