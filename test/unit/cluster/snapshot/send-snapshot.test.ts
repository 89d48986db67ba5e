// A snapshot is split into chunks of whole transactions, whatever the chunk size, starting at the
// end of any transaction.
import { describe, expect, it } from 'vitest';

import { snapshotSource } from '../../../../src/cluster/snapshot/send-snapshot.ts';
import { decide } from '../../../../src/domain/decide.ts';
import { KEEP_ALL } from '../../../../src/domain/removal/retention.ts';
import type { DecisionView } from '../../../../src/domain/decision-view.ts';
import { checksum } from '../../../../src/storage/record/checksum.ts';
import { EventState } from '../../../../src/storage/state/event-state.ts';
import { decodeGroup, encodeGroup } from '../../../../src/storage/record/group.ts';
import { MemoryKeyValue } from '../../../../src/storage/key-value/memory-key-value.ts';
import { append, part, transaction } from '../../../support/events.ts';

/** The facts of a store without these streams. */
const NOTHING: DecisionView = {
  stream: () => undefined,
  retention: () => KEEP_ALL,
  document: () => null,
  conditionMatch: () => null,
};

/**
 * A state of transactions with the given numbers of streams, one event in each stream. Returns the
 * end positions of the transactions.
 */
async function stateOf(streams: readonly number[]): Promise<{ state: EventState; ends: number[] }> {
  const state = await EventState.open(new MemoryKeyValue(), 'state');
  const ends = [];
  let event = 0;
  for (const [i, count] of streams.entries()) {
    const parts = Array.from({ length: count }, () => part(`stream-${event}`, [event++]));
    const decision = decide(count === 1 ? append(`stream-${event - 1}`, [event - 1]) : transaction(parts), NOTHING, {
      nextPosition: state.appliedEnd,
      createdAt: 1,
    });
    if (decision.kind !== 'accepted') throw new Error(decision.kind);
    await state.apply([{ index: i + 1, term: 1, group: encodeGroup(decision.parts) }]);
    ends.push(state.appliedEnd);
  }
  return { state, ends };
}

describe('the chunks of a snapshot', () => {
  it('end at the end of transactions', async () => {
    const { state, ends } = await stateOf([1, 3, 2, 1, 5, 1]);
    for (const chunkBytes of [1, 150, 400, 1_000_000]) {
      for (const begin of [0, ...ends]) {
        let next = begin;
        for await (const chunk of snapshotSource(state, state.appliedEnd, chunkBytes, () => 1).chunksFrom(begin)) {
          expect(chunk.firstPosition).toBe(next);
          expect(ends).toContain(chunk.endPosition);
          expect(chunk.crc).toBe(checksum(chunk.bytes));
          const { appends } = decodeGroup(chunk.bytes, 'everything');
          expect(appends.map(({ firstPosition }) => firstPosition)[0]).toBe(next);
          next = chunk.endPosition;
        }
        expect(next).toBe(state.appliedEnd);
      }
    }
  });

  it('are as large as the chunk size allows', async () => {
    const { state, ends } = await stateOf([1, 3, 2, 1, 5, 1]);
    const count = async (chunkBytes: number): Promise<number> => {
      const chunks = [];
      for await (const chunk of snapshotSource(state, state.appliedEnd, chunkBytes, () => 1).chunksFrom(0))
        chunks.push(chunk);
      return chunks.length;
    };
    expect(await count(1)).toBe(ends.length);
    expect(await count(1_000_000)).toBe(1);
  });

  it('name the entry that makes the sender consistent, even if they show no removed record', async () => {
    const { state } = await stateOf([1]);
    const consistentFrom = async (): Promise<readonly number[]> => {
      const found = [];
      for await (const chunk of snapshotSource(state, 1, 1, () => 5).chunksFrom(0)) found.push(chunk.consistentFrom);
      return found;
    };
    expect(await consistentFrom()).toEqual([0]);
    const { state: newer } = await stateOf([1, 1]);
    for await (const { bytes } of snapshotSource(newer, 2, 1_000, () => 5).chunksFrom(0)) {
      await state.applyRecords(decodeGroup(bytes, 'everything'), 9);
    }
    expect(await consistentFrom()).toEqual([9]);
  });
});
