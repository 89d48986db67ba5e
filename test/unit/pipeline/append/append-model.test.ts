// Runs the pipeline with random interleavings of arrivals, loads, commits, lost races, applies and
// aborts. Compares it with a naive model that decides everything in sequence.
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { Append, AppendCondition, ExpectedVersion } from '../../../../src/domain/append.ts';
import { encodeGroup } from '../../../../src/storage/record/group.ts';
import { AppendBench } from '../../../support/pipeline/stepped-pipeline.ts';
import type { Asked } from '../../../support/pipeline/stepped-pipeline.ts';
import { settle } from '../../../support/store/controlled-store.ts';
import type { ControlledStore } from '../../../support/store/controlled-store.ts';
import { ANY, at, NO_STREAM, proposed, STREAM_EXISTS } from '../../../support/events.ts';
import { ModelStore } from '../../../support/store/model-store.ts';
import { runs } from '../../../support/runs.ts';

type Step =
  | { readonly kind: 'ask'; readonly append: Append }
  | { readonly kind: 'load' | 'commit' | 'settle' }
  | { readonly kind: 'apply'; readonly appends: number }
  | { readonly kind: 'race'; readonly stream: string };

const partArbitrary = fc.record({
  ids: fc
    .tuple(fc.nat(15), fc.integer({ min: 1, max: 3 }))
    .map(([from, count]) => Array.from({ length: count }, (_, n) => from + n)),
  expectedVersion: fc.oneof(
    { weight: 3, arbitrary: fc.constantFrom<ExpectedVersion>(ANY, NO_STREAM, STREAM_EXISTS) },
    { weight: 2, arbitrary: fc.nat(6).map((revision) => at(revision)) },
  ),
});

const conditionArbitrary: fc.Arbitrary<AppendCondition> = fc.record({
  afterPosition: fc.option(fc.nat(8), { nil: null }),
  query: fc.record({
    items: fc.subarray(
      [
        { types: ['t0'], tags: [] },
        { types: [], tags: ['x1'] },
        { types: ['t1'], tags: ['x0'] },
        { types: ['t2', 't0'], tags: ['x2', 'y'] },
        { types: ['never'], tags: [] },
        { types: [], tags: [], data: [{ key: ['n'], value: '1' }] },
        { types: ['t0'], tags: ['x2'], data: [{ key: ['m', 'n'], value: '2' }] },
        { types: ['t1'], tags: [], data: [{ key: ['n'], value: '2' }] },
      ],
      { minLength: 1, maxLength: 2 },
    ),
  }),
});

const asksWith = (condition: fc.Arbitrary<AppendCondition | null>): fc.Arbitrary<Step> =>
  fc
    .record({
      streams: fc.subarray(['a', 'b'], { minLength: 1 }),
      parts: fc.tuple(partArbitrary, partArbitrary),
      condition,
    })
    .map(({ streams, parts, condition }) => {
      const all = streams.map((streamId, index) => {
        const { ids, expectedVersion } = parts[index] ?? parts[0];
        const events = ids.map((n) => proposed(n, { type: `t${n % 2}`, tags: [`x${n % 3}`] }));
        return { streamId, events, expectedVersion };
      });
      return { kind: 'ask', append: { streams: all, condition } };
    });
const plainAsks = asksWith(fc.constant(null));
const anyAsks = asksWith(fc.option(conditionArbitrary, { nil: null, freq: 3 }));

const progressArbitrary = fc.oneof<fc.Arbitrary<Step>[]>(
  fc.constantFrom<Step>({ kind: 'load' }, { kind: 'commit' }, { kind: 'settle' }),
  fc.nat(3).map((appends) => ({ kind: 'apply', appends })),
);

/**
 * Takes one step. Unless it is an arrival, also runs everything that the step has made possible.
 */
async function take(bench: AppendBench, step: Step, asked: { append: Append; answer: Asked }[]): Promise<void> {
  const { store } = bench;
  switch (step.kind) {
    case 'ask':
      asked.push({ append: step.append, answer: bench.ask(step.append) });
      return;
    case 'load':
      store.answerLoad();
      break;
    case 'commit':
      store.commitNext();
      break;
    case 'apply':
      store.apply(store.appliedAppends + step.appends);
      break;
    case 'race':
      store.loseRace(encodeGroup([foreign(store, step.stream)]));
      break;
    case 'settle':
      break;
  }
  await settle();
}

/** Runs everything in flight to its end. */
async function finish(bench: AppendBench, asked: { answer: Asked }[]): Promise<void> {
  for (let round = 0; asked.some(({ answer }) => answer.answer === undefined); round++) {
    if (round > 500) throw new Error('appends without an answer');
    for (const kind of ['settle', 'load', 'commit'] as const) await take(bench, { kind }, []);
    bench.store.apply(bench.store.log.length);
  }
}

let foreignIds = 1000;

/** Events that another writer appends at the end of the log. */
function foreign(store: ControlledStore, streamId: string): Parameters<typeof encodeGroup>[0][number] {
  const firstPosition = store.durableEnd;
  const mine = store.log.filter((one) => one.streamId === streamId);
  return {
    streamId,
    streamNumber: mine[0]?.firstPosition ?? firstPosition,
    firstRevision: mine.reduce((sum, one) => sum + one.count, 0),
    firstPosition,
    createdAt: 1,
    events: [proposed(foreignIds++)],
  };
}

function logOf(store: ControlledStore): string[] {
  return store.log.flatMap((one) =>
    Array.from({ length: one.count }, (_, n) => `${one.streamId}@${one.firstRevision + n} ${one.eventId(n)}`),
  );
}

describe('the pipeline', () => {
  it('decides concurrent appends without conditions in the order of their arrival', async () => {
    await fc.assert(
      fc.property(
        fc.array(fc.oneof(plainAsks, progressArbitrary), { maxLength: 40 }),
        fc.integer({ min: 1, max: 3 }),
        async (steps, groupsInFlightMax) => {
          const bench = new AppendBench({ groupsInFlightMax });
          const asked: { append: Append; answer: Asked }[] = [];
          for (const step of steps) await take(bench, step, asked);
          await finish(bench, asked);
          const model = new ModelStore();
          for (const { append, answer } of asked) {
            const expected = model.expected(append) as Record<string, unknown>;
            model.append(append);
            expect(outlineOf(answer.answer)).toEqual(modelOutline(model, append, expected));
          }
          expect(logOf(bench.store)).toEqual(
            model.events.map(({ streamId, revision, event }) => `${streamId}@${revision} ${event.id}`),
          );
        },
      ),
      { numRuns: runs(500) },
    );
  });

  it('gives every append an answer that was right at one moment of the log, despite conditions and races', async () => {
    const raceArbitrary = fc.constantFrom('a', 'b').map((stream): Step => ({ kind: 'race', stream }));
    await fc.assert(
      fc.property(
        fc.array(
          fc.oneof(
            { weight: 5, arbitrary: anyAsks },
            { weight: 5, arbitrary: progressArbitrary },
            { weight: 1, arbitrary: raceArbitrary },
          ),
          { maxLength: 40 },
        ),
        async (steps) => {
          const bench = new AppendBench();
          const asked: { append: Append; answer: Asked }[] = [];
          for (const step of steps) await take(bench, step, asked);
          await finish(bench, asked);
          const log = logOf(bench.store);
          expect(new Set(log.map((line) => line.replace(/@\d+/, ''))).size).toBe(log.length);
          const states = statesOf(bench.store);
          for (const { append, answer } of asked) expect(explains(states, append, answer)).toBe(true);
        },
      ),
      { numRuns: runs(500) },
    );
  });
});

/**
 * The state of the store after each transaction of the log, by number of records; undefined inside
 * a transaction.
 */
function statesOf(store: ControlledStore): (ModelStore | undefined)[] {
  const model = new ModelStore();
  const states: (ModelStore | undefined)[] = [new ModelStore()];
  for (const record of store.log) {
    for (let n = 0; n < record.count; n++) {
      const { streamId, revision, position, ...event } = record.event(n);
      model.events.push({ streamId, revision, position, event });
    }
    const copy = new ModelStore();
    copy.events.push(...model.events);
    states.push(record.continues ? undefined : copy);
  }
  return states;
}

/** Whether the answer was right at some moment between the call and the answer. */
function explains(states: readonly (ModelStore | undefined)[], append: Append, asked: Asked): boolean {
  // An append that lost too many races was not decided.
  if (asked.answer === 'OVERLOADED') return true;
  const answer = JSON.stringify(outlineOf(asked.answer));
  return states.slice(asked.durableBefore, asked.durableAfter + 1).some((state) => {
    if (state === undefined) return false;
    const after = new ModelStore();
    after.events.push(...state.events);
    const expected = after.expected(append) as Record<string, unknown>;
    after.append(append);
    return JSON.stringify(modelOutline(after, append, expected)) === answer;
  });
}

function outlineOf(answer: Asked['answer']): unknown {
  if (typeof answer === 'string' || answer === undefined) return answer;
  return answer.map((result) => [result.firstRevision, result.firstPosition, result.lastPosition, result.duplicate]);
}

/** The answer of the model to an append that it has accepted. */
function modelOutline(model: ModelStore, append: Append, expected: Record<string, unknown>): unknown {
  if (typeof expected['rejected'] === 'string') return expected['rejected'];
  const positionOf = (streamId: string, id: string | undefined): number | undefined =>
    model.events.find((one) => one.streamId === streamId && one.event.id === id)?.position;
  return append.streams.map(({ streamId, events }) => {
    const first = positionOf(streamId, events[0]?.id);
    const revision = model.events[first ?? -1]?.revision;
    return [revision, first, positionOf(streamId, events.at(-1)?.id), expected['duplicate'] !== undefined];
  });
}
