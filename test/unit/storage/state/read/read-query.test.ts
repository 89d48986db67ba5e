// Compares queries over many pages, with frequent and rare tags and types, with a naive filter over
// the log.
import * as fc from 'fast-check';
import { beforeAll, describe, expect, it } from 'vitest';
import { CompiledQuery } from '../../../../../src/domain/query/compiled-query.ts';
import type { Query } from '../../../../../src/domain/query/query.ts';
import { EventState } from '../../../../../src/storage/state/event-state.ts';
import { encodeGroup } from '../../../../../src/storage/record/group.ts';
import { proposed } from '../../../../support/events.ts';
import { CountingKeyValue } from '../../../../support/store/counting-key-value.ts';
import { Decider } from '../../../../support/store/decided.ts';
import { runs } from '../../../../support/runs.ts';

const PAGES = 6000;

describe('queries over many pages', () => {
  const keyValue = new CountingKeyValue();
  const decider = new Decider();
  let state: EventState;

  beforeAll(async () => {
    state = await EventState.open(keyValue);
    const entries = Array.from({ length: PAGES }, (_, n) => {
      // `half` and `other` never occur together. `early` is frequent at first and rare later.
      const tags = ['all', `mod${n % 100}`, n % 2 === 0 ? 'half' : 'other'];
      if (n < 1000 || n === 5000) tags.push('early');
      if (n === 3003) tags.push('once');
      const events = [proposed(0, { type: `t${n % 7}`, tags })];
      const group = encodeGroup([decider.decide({ streamId: `s${n % 9}`, createdAt: 1, events })]);
      return { index: n + 1, term: 1, group };
    });
    await state.apply(entries);
  });

  async function found(query: Query, from: number, direction: 'forwards' | 'backwards'): Promise<number[]> {
    const compiled = new CompiledQuery(query);
    const positions: number[] = [];
    for await (const chunk of state.reads.readQuery(query, from, direction)) {
      for (const append of chunk) if (compiled.test(append.facts(0))) positions.push(append.firstPosition);
    }
    return positions;
  }

  it('find exactly the matching events, in both directions, from any position', async () => {
    const types = fc.subarray(['t0', 't1', 't2', 't3', 't4', 't5', 'none'], { maxLength: 7 });
    const tags = fc.subarray(['all', 'half', 'other', 'early', 'once', 'mod3', 'mod4', 'none'], { maxLength: 3 });
    const item = fc.record({ types, tags }).filter((one) => one.types.length + one.tags.length > 0);
    await fc.assert(
      fc.property(
        fc.array(item, { minLength: 1, maxLength: 3 }),
        fc.integer({ min: 0, max: PAGES }),
        fc.constantFrom('forwards', 'backwards'),
        async (items, from, direction) => {
          const compiled = new CompiledQuery({ items });
          const all = decider.log.filter((event) => compiled.test(event)).map(({ position }) => position);
          const expected =
            direction === 'forwards'
              ? all.filter((position) => position >= from)
              : all.filter((position) => position <= from).reverse();
          expect(await found({ items }, from, direction)).toEqual(expected);
        },
      ),
      { numRuns: runs(150) },
    );
  });

  it.each([
    ['a rare tag and a frequent one', [{ types: [], tags: ['all', 'once'] }], 100],
    ['a rare tag and frequent types', [{ types: ['t0', 't1', 't2'], tags: ['once'] }], 100],
    ['a tag that nothing has', [{ types: ['t0'], tags: ['all', 'none'] }], 100],
    // 60 pages of `mod3`, looked up in `half`, and some reads to measure frequencies.
    ['two tags that never occur together', [{ types: [], tags: ['all', 'half', 'mod3'] }], 600],
  ])('cost what the rarest word costs: %s', async (_, items, most) => {
    keyValue.entries = 0;
    await found({ items }, 0, 'forwards');
    expect(keyValue.entries).toBeLessThan(most);
  });
});
