// Compares the newest events in memory with a plain list, with small generations.
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { CompiledQuery } from '../../../../../src/domain/query/compiled-query.ts';
import type { TestedEvent } from '../../../../../src/domain/query/compiled-query.ts';
import type { ProposedEvent } from '../../../../../src/domain/event.ts';
import type { Query } from '../../../../../src/domain/query/query.ts';
import { namesFields, namesTerms } from '../../../../../src/domain/query/query.ts';
import { RecentEvents } from '../../../../../src/pipeline/append/conditions/recent-events.ts';
import { MiB } from '../../../../../src/lib/sizes.ts';
import { proposed } from '../../../../support/events.ts';

const word = (prefix: string): fc.Arbitrary<string> => fc.nat(3).map((n) => `${prefix}${n}`);
const tags = fc.uniqueArray(word('g'), { maxLength: 3 });
const key = fc.constantFrom('a', 'b', 'c.d');
const fields = fc.array(fc.record({ key: fc.uniqueArray(key, { minLength: 1 }), value: word('') }), { maxLength: 2 });
const document = fc
  .dictionary(key, fc.oneof(fc.nat(3), fc.array(word(''))))
  .map((object) => Buffer.from(JSON.stringify(object)));
const queries: fc.Arbitrary<Query> = fc.record({
  items: fc.array(
    fc
      .record(
        { types: fc.array(word('t'), { maxLength: 2 }), tags, data: fields, metadata: fields },
        { requiredKeys: ['types', 'tags'] },
      )
      .filter((item) => namesTerms(item) || namesFields(item)),
    { minLength: 1, maxLength: 3 },
  ),
});
const steps = fc.array(
  fc.oneof(
    fc
      .array(fc.record({ type: word('t'), tags, data: document, metadata: document }), { minLength: 1, maxLength: 4 })
      .map((events) => ({ events })),
    fc.record({ query: queries, back: fc.nat(12) }),
  ),
  { maxLength: 60 },
);

const PLENTY = 1000;
const TAGGED = new CompiledQuery({ items: [{ types: [], tags: ['even', 'odd'] }] });

describe('the newest events', () => {
  it('give exact answers for every position that they reach back to', async () => {
    let answered = 0;
    await fc.assert(
      fc.property(steps, (program) => {
        const recent = new RecentEvents({ events: 6, characters: 100_000 });
        const log: TestedEvent[] = [];
        for (const step of program) {
          if ('events' in step) {
            const events = step.events.map((facts, n) => proposed(log.length + n, facts));
            const place = { streamId: 's', streamNumber: 0, firstRevision: 0, createdAt: 0 };
            recent.add({ ...place, firstPosition: log.length, events });
            log.push(...step.events);
            continue;
          }
          const query = new CompiledQuery(step.query);
          const from = Math.max(0, log.length - step.back);
          if (from < recent.begin(log.length, query)) continue;
          answered += 1;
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
    recent.begin(1, TAGGED);
    for (const position of [1, 2, 3, 4, 5]) add(position);
    expect(recent.start).toBeNull();
  });

  it('test exactly as many events as allowed', () => {
    const recent = new RecentEvents();
    recent.begin(0, TAGGED);
    const events = Array.from({ length: 10 }, (_, n) => proposed(n, { tags: [n % 2 === 0 ? 'even' : 'odd'] }));
    recent.add({ streamId: 's', streamNumber: 0, firstRevision: 0, createdAt: 0, firstPosition: 0, events });
    expect(recent.match(TAGGED, 0, { left: 5 })).toBeNull();
    expect(recent.match(TAGGED, 0, { left: 4 })).toBe('too-many');
  });
});

describe('the fields of the newest events', () => {
  const byKey = (name: string, types: string[] = []) =>
    new CompiledQuery({ items: [{ types, tags: [], data: [{ key: [name], value: 'x' }] }] });
  const add = (recent: RecentEvents, firstPosition: number, event: ProposedEvent): void =>
    recent.add({ streamId: 's', streamNumber: 0, firstRevision: 0, createdAt: 0, firstPosition, events: [event] });

  it('are examined only while conditions name them, although conditions on tags go on', () => {
    const recent = new RecentEvents({ events: 2, characters: 1000 });
    const examined: number[] = [];
    for (let position = 0; position < 9; position++) {
      recent.begin(position, position === 2 ? byKey('a') : TAGGED);
      const event = proposed(position);
      const data = { get: () => examined.push(position) && Buffer.from('{}') };
      add(recent, position, Object.defineProperty(event, 'data', data));
    }
    expect(examined).toEqual([2, 3]);
    expect(recent.begin(9, byKey('a'))).toBe(9);
  });

  it.each([
    ['bytes', '{}'.padEnd(6 * MiB)],
    ['values', `{"a":[${'0,'.repeat(50_000)}0]}`],
  ])('may have any value once a group has too many %s', (_, text) => {
    const [recent, event] = [new RecentEvents(), proposed(0, { data: Buffer.from(text) })];
    const match = (from: number, types?: string[]) => recent.match(byKey('a', types), from, { left: PLENTY });
    recent.begin(0, byKey('a'));
    add(recent, 0, event);
    expect(match(0)).toBeNull();
    add(recent, 1, event);
    expect([match(0), match(0, ['other'])]).toEqual([1, null]);
    recent.nextGroup();
    add(recent, 2, event);
    expect(match(2)).toBeNull();
  });

  it('are watched anew after too many keys', () => {
    const recent = new RecentEvents();
    const ask = (n: number) => recent.begin(n, byKey(String(n).padEnd(256)));
    for (let n = 0; n < 128; n++) ask(n);
    expect(recent.begin(128, byKey('0'.padEnd(256)))).toBe(0);
    ask(128);
    expect(recent.begin(129, byKey('0'.padEnd(256)))).toBe(129);
  });
});
