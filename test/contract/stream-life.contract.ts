/**
 * The contract of stream metadata, retention, deletion and erasure, as a suite that runs on any
 * store. It runs random programs and compares every step with {@link LifeModel}. It is written
 * against the interface of the pipeline. Nothing else may write while it runs.
 */
import * as fc from 'fast-check';
import { describe, expect, it, onTestFinished } from 'vitest';
import { isStoreError } from '../../src/domain/errors.ts';
import { metadataStreamOf } from '../../src/domain/removal/stream-metadata.ts';
import type { EventPipeline } from '../../src/pipeline/event-pipeline.ts';
import { collectEvents } from '../support/pipeline/decoded-batch.ts';
import { ANY, proposed } from '../support/events.ts';
import { LifeModel } from '../support/store/life-model.ts';
import type { Expectation } from '../support/store/life-model.ts';
import { appendOfStep, applyStep, LIFE_METADATA, LIFE_TAG, NO_VISIBLE_FIELD } from '../support/store/life-steps.ts';
import type { LifeStep } from '../support/store/life-steps.ts';
import type { ManualClock } from '../support/manual-clock.ts';
import { runs } from '../support/runs.ts';

/** The part of the pipeline that the suite uses. */
export type LifeClient = Pick<EventPipeline, 'append' | 'readStream' | 'readAll' | 'listStreams' | 'metadata'>;

/** An empty store. Its pipeline and its reads use `clock`. */
export interface LifeSubject {
  readonly client: LifeClient;
  /** Null: it uses the system clock. No event has a maximum age then. */
  readonly clock: ManualClock | null;
  /** Reclaims the space of everything that is removed now. */
  readonly reclaim?: () => Promise<void>;
  /** Whether an erasure also takes the stream's custom metadata, which the model does not know. */
  readonly erasesMetadata?: boolean;
  readonly close: () => Promise<void>;
}

type Step = LifeStep | { readonly kind: 'wait'; readonly seconds: number };

const SIGNAL = new AbortController().signal;
const LINEARIZABLE = { kind: 'linearizable' } as const;

const name = fc.constantFrom('a', 'b', 'c');
const expected: fc.Arbitrary<Expectation> = fc.oneof(
  { weight: 6, arbitrary: fc.constant('any' as const) },
  { weight: 3, arbitrary: fc.constantFrom('none' as const, 'exists' as const) },
  { weight: 2, arbitrary: fc.nat({ max: 8 }) },
);
const step: fc.Arbitrary<Step> = fc.oneof(
  {
    weight: 8,
    arbitrary: fc.record({
      kind: fc.constant('append' as const),
      name,
      count: fc.integer({ min: 1, max: 4 }),
      expected,
      alone: fc.integer({ max: 3, min: 0 }).map((n) => n === 0),
    }),
  },
  {
    weight: 4,
    arbitrary: fc.record({
      kind: fc.constant('metadata' as const),
      name,
      maxCount: fc.option(fc.integer({ min: 1, max: 5 })),
      maxAgeSeconds: fc.option(fc.integer({ min: 1, max: 20 })),
      truncateBefore: fc.option(fc.nat({ max: 12 })),
    }),
  },
  { weight: 2, arbitrary: fc.record({ kind: fc.constant('soft' as const), name, expected }) },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('tombstone' as const), name, expected }) },
  {
    weight: 3,
    arbitrary: fc.record({
      kind: fc.constant('erase' as const),
      name,
      from: fc.nat({ max: 8 }),
      count: fc.option(fc.integer({ min: 1, max: 4 })),
      expected,
    }),
  },
  { weight: 1, arbitrary: fc.record({ kind: fc.constant('erase-stream' as const), name, expected }) },
  { weight: 3, arbitrary: fc.record({ kind: fc.constant('wait' as const), seconds: fc.integer({ min: 1, max: 10 }) }) },
);

/** Defines the suite. It runs up to `programs` random programs, each on its own store. */
export function streamLifeContract(title: string, open: () => Promise<LifeSubject>, programs: number): void {
  describe(`stream metadata, retention, deletion and erasure on ${title}`, () => {
    it('match the model after every step of a random program', async () => {
      await fc.assert(
        fc.property(fc.array(step, { minLength: 5, maxLength: 40 }), async (steps) => {
          const subject = await open();
          try {
            await play(subject, steps);
          } finally {
            await subject.close();
          }
        }),
        { numRuns: runs(programs) },
      );
    });
  });
}

/** Defines a suite about the ids of removed events. */
export function forgottenIdsContract(title: string, open: () => Promise<LifeSubject>): void {
  describe(`event ids of removed events on ${title}`, () => {
    it.each(['"$maxCount":2', '"$maxAge":3'])('are forgotten by whole appends on request, with %s', async (limit) => {
      const { client, clock, reclaim, close } = await open();
      onTestFinished(close);
      const isRetry = async (...ids: number[]): Promise<boolean | undefined> => {
        const part = { streamId: 'a', events: ids.map((id) => proposed(id)), expectedVersion: ANY };
        const [result] = await client.append({ streams: [part], condition: null }, SIGNAL);
        return result?.duplicate;
      };
      const set = async (id: number, data: string): Promise<void> => {
        const events = [proposed(id, { type: '$metadata', data: new TextEncoder().encode(data) })];
        const part = { streamId: metadataStreamOf('a'), events, expectedVersion: ANY, change: 'set' } as const;
        await client.append({ streams: [part], condition: null }, SIGNAL);
      };
      await set(20, `{${limit},"$forgetRemovedIds":true}`);
      for (const ids of [[1], [2], [3], [4, 5, 6], [7]]) {
        clock?.jump(2000);
        await isRetry(...ids);
      }
      await reclaim?.();
      const read = { streamId: 'a', direction: 'forwards', fromRevision: null, limit: null } as const;
      const events = await collectEvents(client.readStream({ ...read, consistency: LINEARIZABLE }, SIGNAL));
      expect(events.map(({ revision }) => revision)).toEqual(limit.includes('Age') ? [3, 4, 5, 6] : [5, 6]);
      expect([await isRetry(4, 5, 6), await isRetry(3), await isRetry(3)]).toEqual([true, false, true]);
      await set(21, '{"$maxCount":1}');
      await reclaim?.();
      expect([await isRetry(1), await isRetry(7)]).toEqual([false, true]);
    });

    it('are known until the stream is deleted, and may then be used again', async () => {
      const { client, reclaim, close } = await open();
      const ids = [1, 2, 3];
      const repeat = async (): Promise<readonly [firstRevision: number, duplicate: boolean]> => {
        const part = { streamId: 'a', events: ids.map((id) => proposed(id)), expectedVersion: ANY };
        const [result] = await client.append({ streams: [part], condition: null }, SIGNAL);
        await reclaim?.();
        return [result?.firstRevision ?? -1, result?.duplicate ?? false];
      };
      const change = async (id: number, kind: 'set' | 'delete', data: string): Promise<void> => {
        const event = proposed(id, { type: '$metadata', data: new TextEncoder().encode(data) });
        const part = { streamId: metadataStreamOf('a'), events: [event], expectedVersion: ANY, change: kind };
        await client.append({ streams: [part], condition: null }, SIGNAL);
        await reclaim?.();
      };
      try {
        expect(await repeat()).toEqual([0, false]);
        await change(10, 'set', '{"$tb":3}');
        expect(await repeat()).toEqual([0, true]);
        await change(11, 'delete', '{}');
        expect(await repeat()).toEqual([3, false]);
        expect(await repeat()).toEqual([3, true]);
      } finally {
        await close();
      }
    });
  });
}

/** Defines a suite about removal during a slow read. Not for subjects that buffer on a network. */
export function removalWhileReadingContract(title: string, open: () => Promise<LifeSubject>): void {
  describe(`removal during a read on ${title}`, () => {
    it('hides the removed events from a slow reader', async () => {
      for (const [change, revisions] of [
        ['delete', [0]],
        ['set', [0, 4, 5]],
      ] as const) {
        const subject = await open();
        try {
          expect(await readWhileDeleting(subject, change), change).toEqual(revisions);
        } finally {
          await subject.close();
        }
      }
    });
  });
}

/** Reads a stream slowly. Events that are removed meanwhile must not be returned. */
async function readWhileDeleting({ client }: LifeSubject, change: 'delete' | 'set'): Promise<number[]> {
  const large = new Uint8Array(600_000);
  const events = Array.from({ length: 6 }, (_, n) => proposed(1000 + n, { data: large }));
  await client.append({ streams: [{ streamId: 'slow', events, expectedVersion: ANY }], condition: null }, SIGNAL);
  const read = { streamId: 'slow', direction: 'forwards', fromRevision: null, limit: null, consistency: LINEARIZABLE };
  const batches = client.readStream({ ...read, direction: 'forwards' }, SIGNAL)[Symbol.asyncIterator]();
  const revisions: number[] = [];
  const first = await batches.next();
  if (first.done !== true) revisions.push(first.value.lastRevision);
  const event = proposed(2000, { type: '$metadata', data: new TextEncoder().encode('{"$tb":4}') });
  const part = { streamId: metadataStreamOf('slow'), events: [event], expectedVersion: ANY, change };
  await client.append({ streams: [part], condition: null }, SIGNAL);
  for (let next = await batches.next(); next.done !== true; next = await batches.next()) {
    revisions.push(next.value.lastRevision);
  }
  return revisions;
}

async function play({ client, clock, reclaim, erasesMetadata }: LifeSubject, steps: readonly Step[]): Promise<void> {
  const model = new LifeModel();
  const now = (): number => clock?.micros ?? 0;
  let ids = 1;
  for (const step of steps) {
    if (step.kind === 'wait') {
      clock?.advance(step.seconds * 1000);
    } else {
      const one = clock === null && step.kind === 'metadata' ? { ...step, maxAgeSeconds: null } : step;
      const numbers = Array.from({ length: one.kind === 'append' ? one.count : 1 }, () => ids++);
      const wanted: string[] = [applyStep(model, one, numbers, now())];
      if (erasesMetadata === true && erasesAll(one) && model.hasOnlyMetadata(one.name)) wanted.push('done');
      expect(await act(client, one, numbers), JSON.stringify(one)).toBeOneOf(wanted);
    }
    await reclaim?.();
    await compare(client, model, now());
  }
}

function erasesAll(one: LifeStep): boolean {
  return (one.kind === 'erase-stream' || (one.kind === 'erase' && one.count === null)) && one.expected === 'any';
}

/** Runs a step on the store. Returns the code of the error, or `done`. */
async function act(client: LifeClient, one: LifeStep, ids: readonly number[]): Promise<string> {
  try {
    const content = one.kind === 'append' ? { tags: [LIFE_TAG], metadata: LIFE_METADATA } : {};
    const { streams, condition } = appendOfStep(one, ids, (id) => proposed(id, content));
    const isByField = condition !== null && ids.length % 2 === 0;
    await client.append({ streams, condition: isByField ? NO_VISIBLE_FIELD : condition }, SIGNAL);
    return 'done';
  } catch (error) {
    if (isStoreError(error)) return error.code;
    throw error;
  }
}

/** Compares everything that can be read with the model. */
async function compare(client: LifeClient, model: LifeModel, now: number): Promise<void> {
  for (const stream of ['a', 'b', 'c']) {
    const wanted = model.read(stream, now);
    for (const direction of ['forwards', 'backwards'] as const) {
      const read = { streamId: stream, direction, fromRevision: null, limit: null, consistency: LINEARIZABLE };
      const found = await idsOf(client.readStream(read, SIGNAL));
      expect(found, `${stream} ${direction}`).toEqual(
        typeof wanted === 'string' || direction === 'forwards' ? wanted : wanted.toReversed(),
      );
    }
  }
  const tagged = { kind: 'query', query: { items: [{ types: [], tags: ['life'] }] } } as const;
  for (const filter of [null, tagged]) {
    const read = { direction: 'forwards', from: null, limit: null, filter, consistency: LINEARIZABLE } as const;
    const all = await idsOf(client.readAll(read, SIGNAL));
    const wanted = filter === null ? model.all(now) : model.tagged(now);
    expect(typeof all === 'string' ? all : all.toSorted(byNumber)).toEqual(wanted.toSorted(byNumber));
  }
  const page = await client.listStreams({ prefix: '', after: null, limit: 10, consistency: LINEARIZABLE }, SIGNAL);
  expect(page.streams.map(({ streamId }) => streamId)).toEqual(model.names());
}

const byNumber = (a: number, b: number): number => a - b;

/** Returns the numbers of the events, those of erased ones negative, or the code of the error. */
async function idsOf(batches: ReturnType<LifeClient['readAll']>): Promise<readonly number[] | string> {
  try {
    const events = await collectEvents(batches);
    return events.map(({ id, erased, data, metadata, tags, contentType }) => {
      const content = data.length + metadata.length + tags.length + contentType.length;
      expect(content === 0, `the content of ${id} is gone`).toBe(erased);
      const number = Number.parseInt(id.slice(-8), 16);
      return erased ? -number : number;
    });
  } catch (error) {
    if (isStoreError(error)) return error.code;
    throw error;
  }
}
