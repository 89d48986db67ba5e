/**
 * A consumer group with due times over a store in memory, on a clock that only the test advances.
 */
import { onTestFinished } from 'vitest';
import type { GroupSettings, GroupSource } from '../../../src/domain/consumer-group.ts';
import { ConsumerGroups } from '../../../src/jobs/consumer-groups/consumer-groups.ts';
import type { DeliveryRefusal } from '../../../src/jobs/consumer-groups/dispatch/delivery.ts';
import { readChunk, scheduleStream } from '../../../src/jobs/consumer-groups/schedule/link-stream.ts';
import { yieldToEventLoop } from '../../../src/lib/clock.ts';
import type { ComposedPipeline } from '../../../src/pipeline/create-pipeline.ts';
import { streamEvents } from '../../../src/pipeline/read/stream-reads.ts';
import { messageEvent } from '../../../src/storage/record/wire-events.ts';
import { ANY, proposed } from '../events.ts';
import { ManualClock } from '../manual-clock.ts';
import { openGroups } from './groups-in-memory.ts';

const { signal } = new AbortController();
const ALL: GroupSource = { kind: 'all', filter: null, includeSystem: false };
/** Nothing here waits for I/O or for real time, so work has ended after this many quiet turns. */
const QUIET_TURNS = 300;

/** An event that was delivered. `n` counts the appended events. */
export interface Got {
  readonly n: number;
  readonly streamId: string;
  /** When it was delivered, in milliseconds since the start of the scene. */
  readonly at: number;
}

/** Returns what to do with an event in place of acknowledging it. */
type Policy = (got: Got) => DeliveryRefusal | 'keep' | null;

/** Opens the consumer group `g`, whose field is `data.at`. */
export async function dueScene(settings: Partial<GroupSettings> = {}, source = ALL) {
  const clock = new ManualClock();
  const subject = await openGroups(clock, clock);
  const { store, memory } = subject;
  const pipeline = subject.pipeline as ComposedPipeline;
  const began = clock.micros / 1000;
  const now = (): number => clock.micros / 1000 - began;
  let [groups, appended] = [subject.groups, 0];
  onTestFinished(() => groups.stop());
  await subject.create('g', { dueAt: { data: 'at' }, ...settings }, source);
  const got: Got[] = [];

  async function quiet(): Promise<void> {
    for (let turn = 0, seen = -1; turn < QUIET_TURNS; turn++) {
      await yieldToEventLoop();
      if (seen !== store.appliedEnd + got.length) [turn, seen] = [0, store.appliedEnd + got.length];
    }
  }

  /** Appends an event for each value. A number is a time since the start of the scene. */
  async function append(streamId: string, values: readonly unknown[], padding = ''): Promise<void> {
    const events = values.map((value) => {
      const at = typeof value === 'number' ? new Date(began + value) : value;
      const data = Buffer.from(JSON.stringify({ n: appended, at, padding }));
      return proposed(1_000_000 + appended++, { data });
    });
    await pipeline.append({ streams: [{ streamId, events, expectedVersion: ANY }], condition: null }, signal);
  }

  async function consume(policy: Policy = () => null) {
    const consumer = await groups.join('g', '');
    const take = async (): Promise<never> => {
      for (;;) {
        for (const { content, delivery, streamId } of await consumer.next()) {
          const { n } = JSON.parse(Buffer.from(messageEvent(content).data).toString()) as { n: number };
          const one = { n, streamId, at: now() };
          const refusal = policy(one);
          got.push(one);
          if (refusal === null) consumer.acknowledge([delivery]);
          else if (refusal !== 'keep') consumer.refuse(delivery, refusal, 'refused');
        }
      }
    };
    // A stop would wait for the events that it keeps, on a clock that stands still.
    onTestFinished(() => consumer.leave(true));
    consumer.request(1_000_000);
    void Promise.allSettled([take()]);
    await quiet();
    return consumer;
  }

  /** Counts the links that the streams of the schedule have. */
  async function storedLinks(): Promise<number> {
    const parts = ['due' as const, ...Array(100).keys()];
    const streams = parts.map((part) => Array.fromAsync(streamEvents(pipeline, scheduleStream('g', part), signal)));
    return (await Promise.all(streams)).flat().reduce((sum, event) => sum + readChunk(event).links.length, 0);
  }

  return {
    ...{ subject, clock, got, now, append, consume, quiet, storedLinks },
    groups: () => groups,
    micros: (millis: number) => (began + millis) * 1000,
    /** Returns the numbers that were delivered since the last call. */
    taken: () => got.splice(0).map(({ n }) => n),
    status: () => groups.status('g', signal),
    wait: (millis: number) =>
      quiet()
        .then(() => clock.jump(millis))
        .then(quiet),
    /** Lets another leader continue. */
    async restart(): Promise<void> {
      const stopped = groups.stop();
      await quiet();
      clock.jump(2000);
      await stopped;
      groups = new ConsumerGroups({ pipeline, store, clock, memory });
    },
  };
}
