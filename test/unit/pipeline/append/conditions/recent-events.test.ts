// Compares the newest events in memory with a plain list, with small generations.
import fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { CompiledQuery } from '../../../../../src/domain/query/compiled-query.ts';
import type { Query } from '../../../../../src/domain/query/query.ts';
import { RecentEvents } from '../../../../../src/pipeline/append/conditions/recent-events.ts';
import { proposed } from '../../../../support/events.ts';

const word = (prefix: string): fc.Arbitrary<string> => fc.nat(3).map((n) => `${prefix}${n}`);
const tags = fc.uniqueArray(word('g'), { maxLength: 3 });
const queries: fc.Arbitrary<Query> = fc.record({
  items: fc.array(
    fc
      .record({ types: fc.array(word('t'), { maxLength: 2 }), tags })
      .filter((item) => item.types.length + item.tags.length > 0),
    { minLength: 1, maxLength: 3 },
  ),
});
const steps = fc.array(
  fc.oneof(
    fc.array(fc.record({ type: word('t'), tags }), { minLength: 1, maxLength: 4 }).map((events) => ({ events })),
    fc.record({ query: queries, back: fc.nat(12) }),
  ),
  { maxLength: 60 },
);

const PLENTY = 1000;

describe('the newest events', () => {
  it('give exact answers for every position that they reach back to', () => {
    let answered = 0;
    fc.assert(
      fc.property(steps, (program) => {
        const recent = new RecentEvents({ events: 6, characters: 1000 });
        const log: { type: string; tags: readonly string[] }[] = [];
        for (const step of program) {
          if ('events' in step) {
            const events = step.events.map((facts, n) => proposed(log.length + n, facts));
            const place = { streamId: 's', streamNumber: 0, firstRevision: 0, createdAt: 0 };
            recent.add({ ...place, firstPosition: log.length, events });
            log.push(...step.events);
            continue;
          }
          recent.begin(log.length);
          const from = Math.max(0, log.length - step.back);
          if (from < (recent.start ?? Infinity)) continue;
          answered += 1;
          const query = new CompiledQuery(step.query);
          const found = recent.match(query, from, { left: PLENTY });
          const matching = log.flatMap((facts, position) => (position >= from && query.test(facts) ? [position] : []));
          if (matching.length === 0) expect(found).toBeNull();
          else expect(matching).toContain(found);
        }
        expect(log.length - (recent.start ?? log.length)).toBeLessThanOrEqual(18);
      }),
      { numRuns: 500 },
    );
    expect(answered).toBeGreaterThan(500);
  });

  it('are held only while conditions are used', () => {
    const recent = new RecentEvents({ events: 2, characters: 1000 });
    const add = (firstPosition: number): void =>
      recent.add({
        streamId: 's',
        streamNumber: 0,
        firstRevision: 0,
        createdAt: 0,
        firstPosition,
        events: [proposed(0)],
      });
    add(0);
    expect(recent.start).toBeNull();
    recent.begin(1);
    for (const position of [1, 2, 3, 4, 5]) add(position);
    expect(recent.start).toBeNull();
  });

  it('test exactly as many events as allowed', () => {
    const recent = new RecentEvents();
    recent.begin(0);
    const events = Array.from({ length: 10 }, (_, n) => proposed(n, { tags: [n % 2 === 0 ? 'even' : 'odd'] }));
    recent.add({ streamId: 's', streamNumber: 0, firstRevision: 0, createdAt: 0, firstPosition: 0, events });
    const query = new CompiledQuery({ items: [{ types: [], tags: ['even', 'odd'] }] });
    expect(recent.match(query, 0, { left: 5 })).toBeNull();
    expect(recent.match(query, 0, { left: 4 })).toBe('too-many');
  });
});
