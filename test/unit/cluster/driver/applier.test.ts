// Committed entries become visible in order, and configuration changes are applied in their order
// among them.
import { describe, expect, it } from 'vitest';
import { Applier } from '../../../../src/cluster/driver/applier.ts';
import { Failure } from '../../../../src/cluster/driver/failure.ts';
import { AFTER_READER_MILLIS, ApplyBatching } from '../../../../src/cluster/driver/pacing/apply-batching.ts';
import { systemClock, yieldToEventLoop } from '../../../../src/lib/clock.ts';
import type { Entry } from '../../../../src/raft/messages.ts';
import { EntryType, NO_DATA } from '../../../../src/raft/messages.ts';
import { StateType } from '../../../../src/raft/ready.ts';
import { EventState } from '../../../../src/storage/state/event-state.ts';
import type { EncodedGroup } from '../../../../src/storage/record/group.ts';
import { encodeGroup } from '../../../../src/storage/record/group.ts';
import { MemoryKeyValue } from '../../../../src/storage/key-value/memory-key-value.ts';
import { ManualClock } from '../../../support/manual-clock.ts';
import type { ProposedEvent } from '../../../../src/domain/event.ts';
import { encodeChange } from '../../../../src/security/access-events.ts';
import { Decider } from '../../../support/store/decided.ts';

const EVENT = { type: 't', data: NO_DATA, contentType: '', metadata: NO_DATA, tags: [] };

function groups(count: number): EncodedGroup[] {
  const decider = new Decider();
  return Array.from({ length: count }, () =>
    encodeGroup([decider.decide({ streamId: 's', events: [EVENT], createdAt: 1 })]),
  );
}

function entry(index: number, data: Uint8Array, type: Entry['type'] = EntryType.Normal): Entry {
  return { type, index, term: 1, data };
}

const never = (): never => {
  throw new Error('no configuration change');
};

const atOnce = (): ApplyBatching => new ApplyBatching(new ManualClock(), 0, () => StateType.Leader);

describe('the applier', () => {
  it('applies entries in order, and decides a configuration change once all earlier entries are visible', async () => {
    const state = await EventState.open(new MemoryKeyValue());
    const applier = new Applier(state, new Failure(), yieldToEventLoop, atOnce(), systemClock);
    const [first, second] = groups(2);
    const seen: string[] = [];
    applier.onApplied((appends) => seen.push(`events ${appends.length} at index ${applier.appliedIndex}`));
    const entries = [
      entry(1, first?.bytes ?? NO_DATA),
      entry(2, NO_DATA, EntryType.ConfChangeV2),
      entry(3, second?.bytes ?? NO_DATA),
    ];
    const done = new Promise<void>((resolve) => {
      applier.apply(
        entries,
        ({ index }) => {
          seen.push(`change ${index} after ${applier.appliedEnd} events`);
          return Uint8Array.of(index);
        },
        resolve,
      );
    });
    await applier.waitForEnd(2);
    await done;
    expect(seen).toEqual(['events 1 at index 0', 'change 2 after 1 events', 'events 1 at index 2']);
    expect([applier.appliedIndex, applier.backlogBytes, state.confState]).toEqual([3, 0, Uint8Array.of(2)]);
  });

  it('lets the answers of committed appends leave first', async () => {
    const state = await EventState.open(new MemoryKeyValue());
    const turns: (() => void)[] = [];
    const nextTurn = (): Promise<void> =>
      new Promise((resolve) => {
        turns.push(resolve);
      });
    const applier = new Applier(state, new Failure(), nextTurn, atOnce(), systemClock);
    const [first, second] = groups(2);
    applier.apply([entry(1, first?.bytes ?? NO_DATA)], never, () => undefined);
    const drained = applier.drain();
    // HTTP/2 sends the response in the first turn, and the status of the call in the second.
    for (let turn = 1; turn <= 2; turn += 1) {
      await yieldToEventLoop();
      expect([turns.length, applier.appliedIndex]).toEqual([turn, 0]);
      turns.at(-1)?.();
    }
    applier.apply([entry(2, second?.bytes ?? NO_DATA)], never, () => undefined);
    await drained;
    expect([turns.length, applier.appliedIndex]).toEqual([2, 2]);
  });

  it('accepts records ahead of their entries, which then have no effect', async () => {
    const state = await EventState.open(new MemoryKeyValue());
    const applier = new Applier(state, new Failure(), yieldToEventLoop, atOnce(), systemClock);
    const [group] = groups(1);
    if (group === undefined) throw new Error('one group');
    await applier.applyRecords(group, 0);
    expect([applier.appliedEnd, applier.appliedIndex]).toEqual([1, 0]);
    applier.apply([entry(1, group.bytes)], never, () => undefined);
    await applier.waitForIndex(1);
    expect(applier.appliedEnd).toBe(1);
  });

  it('begins nothing after it was drained, because the state may be closed then', async () => {
    const state = await EventState.open(new MemoryKeyValue());
    const applier = new Applier(state, new Failure(), yieldToEventLoop, atOnce(), systemClock);
    const [first, second] = groups(2);
    if (first === undefined || second === undefined) throw new Error('two groups');
    void applier.applyRecords(first, 0);
    await applier.drain();
    // A chunk of a snapshot that arrives before the connection is closed.
    void applier.applyRecords(second, 0);
    await new Promise(setImmediate);
    expect(state.appliedEnd).toBe(1);
  });

  it('fails the member when the state fails, and rejects waiters on request', async () => {
    const keyValue = new MemoryKeyValue();
    const state = await EventState.open(keyValue);
    const failure = new Failure();
    const failed = new Promise((resolve) => {
      failure.onRaised(resolve);
    });
    const applier = new Applier(state, failure, yieldToEventLoop, atOnce(), systemClock);
    await keyValue.close();
    const waiting = applier.waitForIndex(1);
    applier.apply([entry(1, groups(1)[0]?.bytes ?? NO_DATA)], never, () => undefined);
    expect(await failed).toBeInstanceOf(Error);
    applier.fail(new Error('the store failed'));
    await expect(waiting).rejects.toThrow('the store failed');
    await expect(applier.waitForEnd(1)).rejects.toThrow('the store failed');
  });
});

/** An applier that has been given `count` entries, one after the other. */
async function gathering(role: StateType = StateType.Follower, count = 2) {
  const clock = new ManualClock();
  const state = await EventState.open(new MemoryKeyValue());
  const applier = new Applier(
    state,
    new Failure(),
    yieldToEventLoop,
    new ApplyBatching(clock, 10, () => role),
    systemClock,
  );
  const writes: number[] = [];
  applier.onApplied((appends) => writes.push(appends.length));
  const decider = new Decider();
  let index = 0;
  const commit = async (streamId = 's', event: Omit<ProposedEvent, 'id'> = EVENT): Promise<void> => {
    const group = encodeGroup([decider.decide({ streamId, events: [event], createdAt: 1 })]);
    applier.expect(group);
    applier.apply([entry(++index, group.bytes)], never, () => undefined);
    await settle();
  };
  for (let i = 0; i < count; i++) await commit();
  return { applier, clock, writes, commit };
}

async function settle(): Promise<void> {
  for (let turn = 0; turn < 5; turn++) await yieldToEventLoop();
}

describe('the applier of a leader', () => {
  it('applies the first entry after a pause at once, and gathers those that follow soon', async () => {
    const { clock, writes, commit } = await gathering(StateType.Leader, 3);
    expect(writes).toEqual([1]);
    clock.advance(10);
    await settle();
    expect(writes).toEqual([1, 2]);
    clock.advance(10);
    await commit();
    expect(writes).toEqual([1, 2, 1]);
  });

  it('makes readers wait for what it has gathered, and then gathers nothing for a while', async () => {
    const { applier, clock, writes, commit } = await gathering(StateType.Leader, 3);
    expect([applier.announceReader(), applier.announceReader(), applier.appliedIndex]).toEqual([3, 3, 1]);
    await settle();
    clock.advance(AFTER_READER_MILLIS - 1);
    await commit();
    await commit();
    expect(writes).toEqual([1, 2, 1, 1]);
    clock.advance(1);
    await commit();
    expect(writes).toEqual([1, 2, 1, 1]);
  });

  it('makes a reader wait for gathered entries that are being applied', async () => {
    const { applier, clock } = await gathering(StateType.Leader, 3);
    clock.advance(10);
    expect([applier.announceReader(), applier.appliedIndex]).toEqual([3, 1]);
  });

  it('applies changes of users and permissions at once', async () => {
    const { writes, commit } = await gathering(StateType.Leader);
    await commit('$users', encodeChange({ kind: 'user-removed', value: { name: 'ann' } }, null));
    expect(writes).toEqual([1, 2]);
  });
});

describe('the applier of a follower', () => {
  it('gathers entries that nobody waits for, for a limited time', async () => {
    const { clock, writes } = await gathering();
    clock.advance(9);
    await settle();
    expect(writes).toEqual([]);
    clock.advance(1);
    await settle();
    expect(writes).toEqual([2]);
  });

  it('gathers nothing as a candidate', async () => {
    expect((await gathering(StateType.Candidate)).writes).toEqual([1, 1]);
  });

  it('does not make local readers wait', async () => {
    expect((await gathering()).applier.announceReader()).toBe(0);
  });

  it.each<[string, (applier: Applier) => unknown]>([
    ['a wait for an index', (applier) => applier.waitForIndex(1)],
    ['a wait for a position', (applier) => applier.waitForEnd(1)],
    ['a subscription', (applier) => applier.keepCurrent()],
    ['the no-op of a new leader', (applier) => applier.apply([entry(3, NO_DATA)], never, () => undefined)],
    ['shutdown', (applier) => applier.drain()],
    [
      'a change of members',
      (applier) =>
        applier.apply(
          [{ ...entry(3, NO_DATA), type: EntryType.ConfChangeV2 }],
          () => NO_DATA,
          () => undefined,
        ),
    ],
  ])('stops gathering at %s', async (_, act) => {
    const { applier, writes } = await gathering();
    void act(applier);
    await settle();
    expect(writes).toEqual([2]);
  });

  it('gathers again when the waits and subscriptions are over', async () => {
    const { applier, clock, commit } = await gathering();
    applier.keepCurrent()();
    await applier.waitForIndex(2);
    await settle();
    await commit();
    expect(applier.appliedIndex).toBe(2);
    clock.advance(10);
    await applier.waitForIndex(3);
  });
});
