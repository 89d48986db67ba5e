// The metadata of a stream changes while a read or the reclaimer looks at it. The old limit must
// not be applied to the new end of the stream: it would remove events that it never covered.
import { describe, expect, it } from 'vitest';
import { changeRetention, encodeRetention, KEEP_ALL } from '../../../../src/domain/removal/retention.ts';
import type { Retention } from '../../../../src/domain/removal/retention.ts';
import { EventState } from '../../../../src/storage/state/event-state.ts';
import { encodeGroup } from '../../../../src/storage/record/group.ts';
import { MemoryKeyValue } from '../../../../src/storage/key-value/memory-key-value.ts';
import { keyKinds } from '../../../../src/storage/state/keys.ts';
import { CHECK_MILLIS, CHECKS_MAX } from '../../../../src/storage/reclaim/reclaimer.ts';
import { proposed } from '../../../support/events.ts';
import { ManualClock } from '../../../support/manual-clock.ts';
import { Decider } from '../../../support/store/decided.ts';
import type { Wanted } from '../../../support/store/decided.ts';
import { settle } from '../../../support/store/controlled-store.ts';
import { reclaimerOf } from '../../../support/store/state-twins.ts';

/** Runs `interrupt` before it reads the heads of streams for the n-th time. */
class InterruptedKeyValue extends MemoryKeyValue {
  interrupt: (() => Promise<void>) | null = null;
  readsBefore = 0;

  override async getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | null)[]> {
    if (keys[0]?.[0] === keyKinds.streamHead && this.interrupt !== null && this.readsBefore-- === 0) {
      const { interrupt } = this;
      this.interrupt = null;
      await interrupt();
    }
    return super.getMany(keys);
  }
}

class Subject {
  readonly clock = new ManualClock();
  readonly keyValue = new InterruptedKeyValue();
  readonly state: Promise<EventState> = EventState.open(this.keyValue, undefined, undefined, { clock: this.clock });
  readonly #decider = new Decider();
  #retention: Retention = KEEP_ALL;
  #index = 0;

  /** Appends this many events, one by one. */
  async append(count: number): Promise<void> {
    for (let i = 0; i < count; i += 1) await this.#apply({ streamId: 's', createdAt: 1, events: [proposed(0)] });
  }

  async limit(maxCount: number): Promise<void> {
    const data = new TextEncoder().encode(`{"$maxCount":${maxCount}}`);
    const last = this.#decider.log.findLast(({ streamId }) => streamId === 's')?.revision ?? null;
    this.#retention = changeRetention(this.#retention, data, last, 1);
    const event = proposed(0, { type: '$metadata', data, metadata: encodeRetention(this.#retention) });
    await this.#apply({ streamId: '$$s', createdAt: 1, events: [event] });
  }

  async #apply(wanted: Wanted): Promise<void> {
    this.#index += 1;
    const group = encodeGroup([this.#decider.decide(wanted)]);
    await (await this.state).apply([{ index: this.#index, term: 1, group }]);
  }

  async revisions(direction: 'forwards' | 'backwards' = 'forwards'): Promise<number[]> {
    const found: number[] = [];
    const { reads } = await this.state;
    for await (const chunk of reads.readStream('s', direction === 'forwards' ? 0 : 99, direction)) {
      for (const { firstRevision } of chunk) found.push(firstRevision);
    }
    return found;
  }
}

/** A stream that keeps 3 of 10 events, until a later read: then it gets a higher limit. */
async function interrupted(readsBefore: number): Promise<Subject> {
  const subject = new Subject();
  await subject.append(10);
  await subject.limit(3);
  subject.keyValue.readsBefore = readsBefore;
  subject.keyValue.interrupt = async () => {
    await subject.limit(100);
    await subject.append(5);
  };
  return subject;
}

const LEFT = [7, 8, 9, 10, 11, 12, 13, 14];

describe('a limit that is raised meanwhile', () => {
  it('does not hide newer events from a read', async () => {
    for (let reads = 0; reads < 5; reads += 1) {
      const subject = await interrupted(reads);
      expect((await subject.revisions()).slice(0, 3), `before read ${reads}`).toEqual([7, 8, 9]);
    }
  });

  it('does not make the reclaimer delete newer events', async () => {
    for (let reads = 0; reads < 5; reads += 1) {
      const subject = await interrupted(reads);
      await reclaimerOf(await subject.state, subject.clock).pass('full', new AbortController().signal);
      const { interrupt } = subject.keyValue;
      subject.keyValue.interrupt = null;
      await interrupt?.();
      expect(await subject.revisions(), `before read ${reads}`).toEqual(LEFT);
    }
  });
});

it.each(['forwards', 'backwards'] as const)('appends during a read %s do not shorten it', async (direction) => {
  for (let reads = 0; reads < 5; reads += 1) {
    const subject = await interrupted(reads);
    subject.keyValue.interrupt = () => subject.append(5);
    expect(await subject.revisions(direction), `before read ${reads}`).toHaveLength(3);
  }
});

it('that never stops changing is covered by one pass after many checks', async () => {
  const subject = new Subject();
  await subject.append(3);
  let passes = 0;
  const reclaimer = reclaimerOf(await subject.state, subject.clock, (message) => {
    if (message === 'reclaiming space') passes += 1;
  });
  const stopping = new AbortController();
  const ended = reclaimer.run(stopping.signal).catch(() => 'stopped');
  await settle();
  for (let check = 0; check < 2.5 * CHECKS_MAX; check += 1) {
    await subject.limit(100 + check);
    subject.clock.advance(CHECK_MILLIS);
    await settle();
  }
  expect(passes).toBe(2);
  stopping.abort(new Error('over'));
  expect(await ended).toBe('stopped');
});
