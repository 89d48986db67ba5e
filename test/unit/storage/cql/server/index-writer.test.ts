// When the indexes of committed groups are written, and when commits wait for them.
import { expect, it } from 'vitest';
import { IndexWriter } from '../../../../../src/storage/cql/server/index-writer.ts';
import { EventState } from '../../../../../src/storage/state/event-state.ts';
import { encodeGroup } from '../../../../../src/storage/record/group.ts';
import { MemoryKeyValue } from '../../../../../src/storage/key-value/memory-key-value.ts';
import { MemoryStateTable } from '../../../../support/cql/memory-tables.ts';
import { proposed } from '../../../../support/events.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';
import { Decider } from '../../../../support/store/decided.ts';

const turn = (): Promise<void> => new Promise((resolve) => setImmediate(resolve));

async function start() {
  const [clock, decider] = [new ManualClock(), new Decider()];
  /** The number of appends in each write. */
  const writes: number[] = [];
  const writer = new IndexWriter({
    clock,
    state: await EventState.open(new MemoryKeyValue()),
    table: new MemoryStateTable(),
    ask: (work) => work(),
    epoch: 1,
    show: ({ length }) => writes.push(length),
    failed: (error) => expect.unreachable(String(error)),
  });
  const decide = () => decider.decide({ streamId: 's', events: [proposed(0)], createdAt: 1000 });
  const add = (appends: number, hasMore: boolean, streamNumberOf: (i: number) => number = () => 0): void => {
    const decided = Array.from({ length: appends }, (_, i) => ({ ...decide(), streamNumber: streamNumberOf(i) }));
    writer.add(encodeGroup(decided), hasMore);
  };
  /** Adds a group of about this size, with another commit to follow. */
  const addLarge = (kibibytes: number): void => {
    const events = [{ ...proposed(0), data: new Uint8Array(1024 * kibibytes) }];
    writer.add(encodeGroup([decider.decide({ streamId: 's', events, createdAt: 1000 })]), true);
  };
  return { clock, writer, writes, add, addLarge };
}

it('writes a small backlog at once, and any backlog that no commit follows', async () => {
  const { writer, writes, add } = await start();
  add(127, true);
  await writer.drain();
  add(128, false);
  await writer.drain();
  expect(writes).toEqual([127, 128]);
});

it('writes large groups together with the last commit that follows them', async () => {
  const { writer, writes, add } = await start();
  for (const hasMore of [true, true, false]) {
    add(128, hasMore);
    await turn();
  }
  await writer.drain();
  expect(writes).toEqual([3 * 128]);
});

it.each([
  { kibibytes: 127, expected: [1, 1] },
  { kibibytes: 128, expected: [2] },
])('writes an append of $kibibytes KiB and the next one as $expected', async ({ kibibytes, expected }) => {
  const { writer, writes, add, addLarge } = await start();
  addLarge(kibibytes);
  await turn();
  add(1, false);
  await writer.drain();
  expect(writes).toEqual(expected);
});

it('waits for further commits for 400 ms at most', async () => {
  const { clock, writer, writes, add } = await start();
  add(128, true);
  clock.advance(399);
  await turn();
  add(1, true);
  clock.advance(1);
  await writer.drain();
  expect(writes).toEqual([129]);
});

it.each([
  { limit: 'appends', most: 4096, streamNumberOf: () => 0 },
  { limit: 'partitions', most: 1024, streamNumberOf: (i: number) => 256 * (i + 1) },
])('stops waiting at $most $limit', async ({ most, streamNumberOf }) => {
  const { writer, writes, add } = await start();
  add(most - 1, true, streamNumberOf);
  await turn();
  add(1, true);
  await writer.drain();
  expect(writes).toEqual([most]);
});
