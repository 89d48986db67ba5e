// Queries: an item matches one of its types and all of its tags; a query matches one of its items.
// Equal queries have the same canonical form.
import { describe, expect, it } from 'vitest';
import * as fc from 'fast-check';
import { CompiledQuery } from '../../../../src/domain/query/compiled-query.ts';
import { canonicalQuery } from '../../../../src/domain/query/query.ts';
import type { Query, QueryItem } from '../../../../src/domain/query/query.ts';

const type = fc.constantFrom('A', 'B', 'C');
const tag = fc.constantFrom('x', 'y', 'z');
const item = fc
  .record({ types: fc.array(type, { maxLength: 3 }), tags: fc.array(tag, { maxLength: 3 }) })
  .filter(({ types, tags }) => types.length + tags.length > 0);
const query: fc.Arbitrary<Query> = fc.record({ items: fc.array(item, { minLength: 1, maxLength: 4 }) });
const event = fc.record({ streamId: fc.constant('s'), type, tags: fc.uniqueArray(tag) });

/** The rule in terms of sets: types are OR'ed, tags are AND'ed, items are OR'ed. */
function naive(items: readonly QueryItem[], facts: { type: string; tags: readonly string[] }): boolean {
  const tags = new Set(facts.tags);
  return items.some((one) => {
    const types = new Set(one.types);
    return (types.size === 0 || types.has(facts.type)) && one.tags.filter((tag) => !tags.has(tag)).length === 0;
  });
}

describe('a compiled query', () => {
  it('combines types with OR, tags with AND, and items with OR', async () => {
    await fc.assert(
      fc.property(query, event, (q, e) => {
        expect(new CompiledQuery(q).test(e)).toBe(naive(q.items, e));
      }),
    );
  });

  it('distinguishes its items at the limit: 32 items of 32 types and 32 tags', () => {
    const words = (item: number, kind: string) => Array.from({ length: 32 }, (_, n) => `${kind}${item}-${n}`);
    const items = Array.from({ length: 32 }, (_, n) => ({ types: words(n, 't'), tags: words(n, 'g') }));
    const full = new CompiledQuery({ items });
    for (const item of [0, 15, 31]) {
      const tags = words(item, 'g');
      expect(full.test({ type: `t${item}-7`, tags })).toBe(true);
      expect(full.test({ type: `t${item}-7`, tags: tags.slice(1) })).toBe(false);
      expect(full.test({ type: `t${(item + 1) % 32}-7`, tags })).toBe(false);
    }
  });

  it('follows each rule in examples', () => {
    const one = (types: string[], tags: string[]): Query => ({ items: [{ types, tags }] });
    const facts = { streamId: 's', type: 'A', tags: ['x', 'y'] };
    expect(new CompiledQuery(one(['A'], [])).test(facts)).toBe(true);
    expect(new CompiledQuery(one(['B', 'A'], [])).test(facts)).toBe(true);
    expect(new CompiledQuery(one(['B'], ['x'])).test(facts)).toBe(false);
    expect(new CompiledQuery(one([], ['y', 'x'])).test(facts)).toBe(true);
    expect(new CompiledQuery(one([], ['x', 'z'])).test(facts)).toBe(false);
    expect(new CompiledQuery({ items: [...one(['B'], []).items, ...one([], ['x']).items] }).test(facts)).toBe(true);
  });
});

describe('canonicalQuery', () => {
  it('has the released text without fields, and tells fields apart', () => {
    const terms = { types: ['B', 'A'], tags: ['x'] };
    const textOf = (fields: Partial<QueryItem>): string => canonicalQuery({ items: [{ ...terms, ...fields }] });
    expect([textOf({}), textOf({ data: [] })]).toEqual(Array(2).fill('[[["A","B"],["x"]]]'));
    const [one, other] = [
      { key: ['a', 'b'], value: '1' },
      { key: ['a'], value: '1' },
    ];
    expect(textOf({ data: [one, other] })).toBe(textOf({ data: [other, { ...one, key: ['b', 'a'] }, one] }));
    const distinct = [{}, { data: [one] }, { metadata: [one] }, { data: [other] }, { data: [{ ...one, value: '2' }] }];
    expect(new Set(distinct.map(textOf)).size).toBe(distinct.length);
  });

  it('does not depend on the order, and matches the same events', async () => {
    await fc.assert(
      fc.property(query, query, event, (a, b, e) => {
        const shuffled = {
          items: a.items.toReversed().map((i) => ({ types: i.types.toReversed(), tags: i.tags.toReversed() })),
        };
        expect(canonicalQuery(shuffled)).toBe(canonicalQuery(a));
        if (canonicalQuery(a) === canonicalQuery(b))
          expect(new CompiledQuery(a).test(e)).toBe(new CompiledQuery(b).test(e));
      }),
    );
  });
});
