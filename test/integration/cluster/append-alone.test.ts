// What a member does to answer a single append sooner: it writes on the main thread if it has no
// peers, and applies later if it has no readers.
import { afterEach, expect, it, onTestFinished, vi } from 'vitest';
import { BlockingWrites } from '../../../src/cluster/driver/pacing/blocking-writes.ts';
import { alwaysInTouch } from '../../../src/pipeline/contact.ts';
import { awaitConsistency, GATHERED_WAIT_MILLIS } from '../../../src/pipeline/read/consistency.ts';
import { EventState } from '../../../src/storage/state/event-state.ts';
import { RaftLogStore } from '../../../src/storage/log/raft-log/raft-log-store.ts';
import { MemoryCluster } from '../../support/cluster/memory-cluster.ts';
import { append } from '../../support/events.ts';
import { ManualClock } from '../../support/manual-clock.ts';
import { settle } from '../../support/store/controlled-store.ts';

const SIGNAL = new AbortController().signal;

afterEach(() => {
  vi.restoreAllMocks();
});

async function start(names: readonly string[], gatherMillis = 10): Promise<MemoryCluster> {
  const cluster = await MemoryCluster.start(names, { gatherMillis });
  onTestFinished(() => cluster.stop());
  return cluster;
}

it.each([
  [['a'], true],
  [['a', 'b', 'c'], false],
])('with the members %j, a write to a fast disk blocks: %s', async (names, blocks) => {
  const written = vi.spyOn(BlockingWrites.prototype, 'recordWrite');
  const persist = vi.spyOn(RaftLogStore.prototype, 'persist');
  const cluster = await start(names);
  for (let id = 0; id < 5; id++) {
    // The disks of tests are as slow as the machine is busy.
    for (const member of new Set(written.mock.contexts as BlockingWrites[])) {
      for (let i = 0; i < 100; i++) member.recordWrite(0);
    }
    await cluster.append(id);
  }
  expect(persist.mock.calls.some(([{ mayBlock }]) => mayBlock)).toBe(blocks);
});

/** A leader that has acknowledged an append, and would not apply it for an hour. */
async function gatheringLeader() {
  const cluster = await start(['a'], 3_600_000);
  const { pipeline, node } = await cluster.leader();
  const { store } = node;
  await store.awaitLinearizable(SIGNAL);
  let end = 0;
  // It begins to gather once it has had no reader for a while.
  await vi.waitUntil(
    async () => {
      await pipeline.append(append('s', [end++], { kind: 'any' }), SIGNAL);
      for (let i = 0; i < 5; i++) await settle();
      return store.appliedEnd < end;
    },
    { timeout: 30_000 },
  );
  const clock = new ManualClock();
  const read = (kind: 'local' | 'linearizable'): Promise<void> =>
    awaitConsistency({ store, clock, contact: alwaysInTouch, waitMillis: 10_000 }, { kind }, SIGNAL);
  return { store, end, clock, read };
}

it.each(['local', 'linearizable'] as const)('a %s read at the leader sees what it has gathered', async (kind) => {
  const { store, end, read } = await gatheringLeader();
  await read(kind);
  expect(store.appliedEnd).toBe(end);
});

it('a local read waits only briefly when applying stalls', async () => {
  const { store, end, clock, read } = await gatheringLeader();
  const stalled = Promise.withResolvers<undefined>();
  vi.spyOn(EventState.prototype, 'apply').mockImplementationOnce(async function (this: EventState, entries) {
    await stalled.promise;
    return this.apply(entries);
  });
  const reading = read('local');
  clock.advance(GATHERED_WAIT_MILLIS);
  await reading;
  expect(store.appliedEnd).toBeLessThan(end);
  stalled.resolve(undefined);
});
