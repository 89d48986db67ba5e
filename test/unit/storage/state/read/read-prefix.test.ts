// Compares reads by stream prefix, for frequent and rare prefixes, with a filter over the log.
import * as fc from 'fast-check';
import { beforeAll, expect, it } from 'vitest';
import { EventState } from '../../../../../src/storage/state/event-state.ts';
import { readPrefix } from '../../../../../src/storage/state/read/read-prefix.ts';
import { encodeGroup } from '../../../../../src/storage/record/group.ts';
import type { StoredAppend } from '../../../../../src/storage/record/stored-append.ts';
import { proposed } from '../../../../support/events.ts';
import { CountingKeyValue } from '../../../../support/store/counting-key-value.ts';
import { Decider } from '../../../../support/store/decided.ts';
import { runs } from '../../../../support/runs.ts';

const PAGES = 2000;
const keyValue = new CountingKeyValue();
const decider = new Decider();
let state: EventState;

/** `long-` has more records than one step reads from the index, and `many-` more streams. */
function streamOf(page: number): string {
  if (page % 400 === 399) return `rare-${page % 3}`;
  if (page % 7 === 0) return 'long-1';
  return page % 50 === 1 ? `many-${page}` : `other-${page % 100}`;
}

beforeAll(async () => {
  state = await EventState.open(keyValue);
  const decide = (streamId: string, length: number) =>
    decider.decide({ streamId, createdAt: 1, events: Array.from({ length }, () => proposed(0)) });
  const entries = Array.from({ length: PAGES }, (_, n) => {
    return { index: n + 1, term: 1, group: encodeGroup([decide('bulk', 13), decide(streamOf(n), 2)]) };
  });
  await state.apply(entries);
});

async function firstPositions(chunks: AsyncIterable<readonly StoredAppend[]>, prefix: string): Promise<number[]> {
  const appends = (await Array.fromAsync(chunks)).flat();
  return appends.filter(({ streamId }) => streamId.startsWith(prefix)).map(({ firstPosition }) => firstPosition);
}

it('finds each append of the streams once, in both directions, from any position', async () => {
  await fc.assert(
    fc.property(
      fc.constantFrom('rare-', 'rare-1', 'long-', 'many-', 'other-1', 'o', 'none'),
      fc.nat(decider.log.length + 1),
      fc.constantFrom('forwards', 'backwards'),
      fc.constantFrom(10, undefined),
      async (prefix, from, direction, pagesMax) => {
        const all = decider.log
          .filter(({ streamId, revision }) => streamId.startsWith(prefix) && revision % 2 === 0)
          .map(({ position }) => position);
        const expected =
          direction === 'forwards' ? all.filter((at) => at + 1 >= from) : all.filter((at) => at <= from).reverse();
        const found = await firstPositions(
          readPrefix(state.reclaimable.view(), prefix, from, direction, pagesMax),
          prefix,
        );
        expect(found).toEqual(expected);
      },
    ),
    { numRuns: runs(60) },
  );
});

it.each(['forwards', 'backwards'] as const)('skips most pages for a rare prefix, %s', async (direction) => {
  keyValue.entries = 0;
  const from = direction === 'forwards' ? 0 : decider.log.length;
  expect(await firstPositions(state.reads.readAll(from, direction, 'rare-'), 'rare-')).toHaveLength(5);
  expect(keyValue.entries).toBeLessThan(PAGES / 3);
});

it('skips the streams whose ids only begin with the id of the wanted stream', async () => {
  const expected = await firstPositions(state.reads.readAll(0, 'forwards'), 'other-2');
  const found = (await Array.fromAsync(state.reads.readAll(0, 'forwards', { streamId: 'other-2' }))).flat();
  const events = decider.log.filter(({ streamId }) => streamId === 'other-2');
  expect(found.filter(({ streamId }) => streamId === 'other-2')).toHaveLength(events.length / 2);
  expect(found.filter(({ firstPosition }) => expected.includes(firstPosition)).length).toBeLessThan(
    expected.length / 2,
  );
});
