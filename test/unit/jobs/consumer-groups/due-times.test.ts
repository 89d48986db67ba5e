// Consumer groups with due times, on a clock that only the test advances.
import { expect, it } from 'vitest';
import { invalidArgument } from '../../../../src/domain/validate/validate-text.ts';
import type { GroupStart } from '../../../../src/jobs/consumer-groups/consumer-groups.ts';
import { TIDY_MILLIS } from '../../../../src/jobs/consumer-groups/schedule/schedule.ts';
import { deletion } from '../../../../src/jobs/consumer-groups/state/records.ts';
import { LINEARIZABLE } from '../../../../src/pipeline/read/stream-reads.ts';
import { dueScene } from '../../../support/consumer-groups/due-scene.ts';
import { eventId } from '../../../support/events.ts';
import { runs, seedsFor } from '../../../support/runs.ts';
import { SeededRandom } from '../../../support/seeded-random.ts';

const { signal } = new AbortController();
const HOUR = 3_600_000;
const PARK = { kind: 'park' } as const;
type Scene = Awaited<ReturnType<typeof dueScene>>;

let seeks = 0;
const seek = (scene: Scene, to: GroupStart) => scene.groups().seek({ name: 'g', id: eventId(9e6 + seeks++), to });
const reasons = async (scene: Scene) =>
  (await scene.groups().parked('g', { after: null, limit: 100 }, signal)).events.map(({ reason }) => reason);

async function fateOf(scene: Scene, streamId: string, revision: number) {
  const query = { streamId, revision, after: '', limit: 1 };
  return (await scene.groups().fates(query, signal, () => Promise.resolve(true))).fates[0];
}

it.each([undefined, { kind: 'stream', streamId: 'a' } as const])(
  'delivers in the millisecond in which an event is due, and holds no other (%j)',
  async (source) => {
    const scene = await dueScene({}, source);
    await scene.consume();
    await scene.append('a', [HOUR + 500, HOUR + 300, -HOUR, -2 * HOUR]);
    await scene.wait(100);
    expect(scene.taken()).toEqual([2, 3]);
    await scene.wait(HOUR);
    await scene.wait(100);
    await scene.wait(99);
    expect(scene.taken()).toEqual([]);
    await scene.wait(1);
    expect(scene.taken()).toEqual([1]);
    await scene.wait(199);
    expect(await scene.status()).toMatchObject({
      lagEvents: 0,
      lagMillis: 0,
      waitingEvents: 1,
      nextDueAt: scene.micros(HOUR + 500),
    });
    await scene.wait(100);
    expect(scene.taken()).toEqual([0]);
    expect(await scene.status()).toMatchObject({ lagEvents: 0, waitingEvents: 0, nextDueAt: null });
  },
);

it('counts only due events as lag, from their due times, also without a consumer', async () => {
  const scene = await dueScene({ dueAt: { data: 'at', offsetMillis: -HOUR } });
  await scene.append('a', [-1000 * HOUR, 2 * HOUR, 5 * HOUR]);
  expect(await scene.status()).toMatchObject({ lagEvents: 1, lagMillis: 0, waitingEvents: 2 });
  await scene.wait(3 * HOUR);
  const status = { lagEvents: 2, lagIsUpperBound: false, lagMillis: 3 * HOUR, nextDueAt: scene.micros(4 * HOUR) };
  expect(await scene.status()).toMatchObject(status);
  await scene.restart();
  expect(await scene.status()).toMatchObject({ ...status, lagMillis: 3 * HOUR + 2000 });
});

it('parks an event without a valid time, which holds no other event', async () => {
  const scene = await dueScene({ parkedPolicy: 'hold' });
  const zones = ['2001-01-01T00:00:00+05:30', '2001-01-01 00:00z'];
  await scene.append('a', [undefined, null, '2001-01-01T00:00:00', '2001-01-01', '1700000000', [...zones], ...zones]);
  await scene.consume();
  await scene.wait(100);
  expect(scene.taken()).toEqual([6, 7]);
  const problems = ['is missing', 'is missing', 'has no time zone', 'has no time zone', 'is not a time', 'has several'];
  const expected = problems.map((problem): unknown => expect.stringContaining(`the due time data.at ${problem}`));
  expect(await reasons(scene)).toEqual(expect.arrayContaining(expected));
  expect(await scene.groups().unpark('g', { reason: 'replayed' })).toMatchObject({ replayed: 6 });
  await scene.wait(1000);
  expect([scene.taken(), (await scene.status()).parked]).toEqual([[], 6]);
});

it('replays parked events in order when the schedule no longer has their links', async () => {
  const scene = await dueScene({ parkedPolicy: 'hold' });
  await scene.append('a', [2000, 1000, 3 * HOUR]);
  const first = await scene.consume(() => PARK);
  for (const millis of [3000, 1000, TIDY_MILLIS, TIDY_MILLIS]) await scene.wait(millis);
  expect(scene.taken()).toEqual([1]);
  expect(await scene.storedLinks()).toBeLessThanOrEqual(3);
  expect(await fateOf(scene, 'a', 0)).toMatchObject({
    state: 'parked',
    reason: expect.stringContaining('earlier') as unknown,
  });
  first.leave(true);
  await scene.groups().unpark('g', { reason: 'replayed' });
  await scene.restart();
  expect(await fateOf(scene, 'a', 1)).toMatchObject({ state: 'waiting' });
  await scene.wait(3 * HOUR);
  expect(await scene.status()).toMatchObject({ lagEvents: 3, replaying: 2 });
  await scene.consume();
  expect(scene.taken()).toEqual([1, 0, 2]);
});

it('says what has become of an event', async () => {
  const scene = await dueScene();
  await scene.append('a', [HOUR, 0, 0]);
  const states = async () => Promise.all([0, 1, 2].map(async (at) => (await fateOf(scene, 'a', at))?.state));
  expect(await states()).toEqual(['waiting', 'waiting', 'waiting']);
  const due = new Date(scene.micros(HOUR) / 1000).toISOString();
  expect(await fateOf(scene, 'a', 0)).toMatchObject({ reason: `the event is due at ${due}` });
  await scene.consume(({ n }) => (n === 2 ? 'keep' : null));
  expect(await states()).toEqual(['waiting', 'handled', 'in-flight']);
});

it('drops and counts removed events, whenever they go', async () => {
  const scene = await dueScene();
  const remove = (stream: string) =>
    scene.subject.pipeline.append({ streams: [deletion(stream)], condition: null }, signal);
  for (const [stream, at] of Object.entries({ due: 0, first: HOUR, stays: 2 * HOUR, last: 3 * HOUR }))
    await scene.append(stream, [at]);
  await scene.wait(TIDY_MILLIS);
  await scene.append('unfiled', [HOUR]);
  for (const stream of ['unfiled', 'due', 'first', 'last']) await remove(stream);
  expect(await scene.status()).toMatchObject({ lagEvents: 0, nextDueAt: scene.micros(2 * HOUR) });
  await scene.consume();
  await scene.wait(4 * HOUR);
  await scene.wait(TIDY_MILLIS);
  await scene.restart();
  expect(scene.taken()).toEqual([2]);
  expect(await scene.status()).toMatchObject({ removedEvents: 4, waitingEvents: 0 });
});

it('seeks by due times, and skips no event that is not due', async () => {
  const scene = await dueScene();
  await scene.append('a', [9 * HOUR, 3 * HOUR, 2 * HOUR, HOUR]);
  await scene.consume(({ n }) => (n === 2 ? null : PARK));
  await scene.wait(4 * HOUR);
  expect(scene.taken()).toEqual([3, 2, 1]);
  const outcome = { repeatedMax: 2, skippedMax: 0, parkedKept: 1, parkedAgain: 1 };
  expect(await seek(scene, { kind: 'time', micros: scene.micros(2 * HOUR) })).toMatchObject(outcome);
  (await scene.consume()).leave(true);
  expect(scene.taken()).toEqual([2, 1]);
  expect(await seek(scene, { kind: 'beginning' })).toMatchObject({ parkedKept: 0, parkedAgain: 1 });
  for (const to of [{ kind: 'end' }, { kind: 'time', micros: scene.micros(99 * HOUR) }] as const) {
    expect(await seek(scene, to)).toMatchObject({ repeatedMax: 0, skippedMax: to.kind === 'end' ? 3 : 0 });
    expect(await scene.status()).toMatchObject({ lagEvents: 0, waitingEvents: 1 });
  }
  await expect(seek(scene, { kind: 'after', value: 0 })).rejects.toThrow('delivers events by their due times');
  await scene.consume();
  await scene.wait(5 * HOUR);
  expect(scene.taken()).toEqual([0]);
});

it('reads the events of a slow stream again, and lets other streams pass', async () => {
  const scene = await dueScene({ bufferEvents: 10, acknowledgeMillis: HOUR });
  await scene.append(
    'slow',
    Array.from({ length: 1500 }, (_, n) => 1500 - n),
  );
  await scene.append('fast', [2000]);
  const first = await scene.consume(({ streamId }) => (streamId === 'slow' ? 'keep' : null));
  for (let second = 0; second < 8; second++) await scene.wait(second === 0 ? 2000 : 1000);
  expect(scene.taken()).toEqual([1499, 1500]);
  first.leave(true);
  for (const millis of [TIDY_MILLIS, TIDY_MILLIS]) await scene.wait(millis);
  expect(await scene.status()).toMatchObject({ lagEvents: 1500 });
  await scene.consume();
  await scene.wait(1000);
  expect(scene.taken()).toEqual(Array.from({ length: 1500 }, (_, n) => 1499 - n));
});

it('reads few large events at once', async () => {
  const scene = await dueScene();
  for (let n = 0; n < 30; n++) await scene.append('a', [HOUR - n], 'x'.repeat(500_000));
  await scene.wait(HOUR);
  await scene.consume(() => 'keep');
  expect(scene.subject.memory.used).toBeLessThan(8 * 1024 * 1024);
  expect(scene.taken()).toEqual([29]);
});

it('says why it cannot write, and goes on afterwards', async () => {
  const scene = await dueScene();
  await scene.append('a', [1000]);
  await scene.consume();
  scene.subject.beforeAppend = () => Promise.reject(invalidArgument('append', 'it is broken'));
  await scene.wait(1000);
  expect(await scene.status()).toMatchObject({
    lagEvents: 1,
    stall: { message: expect.stringContaining('it is broken') as unknown },
  });
  scene.subject.beforeAppend = () => undefined;
  await scene.wait(1000);
  expect([scene.taken(), (await scene.status()).stall]).toEqual([[0], null]);
});

it('deletes its streams and frees its memory, and says from when to continue', async () => {
  const scene = await dueScene();
  await scene.append('a', [HOUR, 3 * HOUR]);
  await scene.wait(2 * HOUR);
  const from = new Date(scene.micros(HOUR - 2000) / 1000).toISOString();
  expect(await scene.groups().delete('g')).toEqual({ settledUntil: null, startFlags: `--from-time ${from}` });
  const listing = { prefix: '$graveyar-schedule-', after: null, limit: 100, consistency: LINEARIZABLE };
  expect((await scene.subject.pipeline.listStreams(listing, signal)).streams).toEqual([]);
  expect(scene.subject.memory.used).toBe(0);
  await scene.subject.create('g', { dueAt: { data: 'at' } }, { kind: 'stream', streamId: 'a' });
  await scene.consume();
  for (const millis of [100, TIDY_MILLIS, TIDY_MILLIS, HOUR]) await scene.wait(millis);
  expect(scene.taken()).toEqual([0, 1]);
});

it.each(seedsFor(runs(2)))(
  'delivers random events once, in order and in time, TEST_SEED=%d',
  async (seed) => {
    const random = new SeededRandom(seed, 'due times');
    const scene = await dueScene({ strategy: 'single', inFlightMax: 1000 });
    const dues: number[] = [];
    await scene.consume();
    for (let step = 0; step < 40; step++) {
      const spread = random.pick([0, 3000, HOUR, 20 * HOUR]) ?? 0;
      const [count, first] = [random.pick([1, 5, 5, 300, 2000]) ?? 0, scene.now() + random.between(-1000, HOUR)];
      const times = Array.from({ length: count }, () => first + random.between(0, spread));
      dues.push(...times.map((at) => Math.max(at, scene.now())));
      await scene.append(`s-${step % 3}`, times);
      if (random.chance(0.15)) await scene.restart().then(() => scene.consume());
      await scene.wait(random.pick([100, 1500, TIDY_MILLIS, TIDY_MILLIS, HOUR / 3]) ?? 0);
      const waiting = dues.filter((at) => at > scene.now());
      const nextDueAt = waiting.length === 0 ? null : scene.micros(Math.min(...waiting));
      expect(await scene.status()).toMatchObject({ waitingEvents: waiting.length, nextDueAt });
      await scene.quiet();
      expect(scene.got).toHaveLength(dues.length - waiting.length);
    }
    for (const millis of [30 * HOUR, TIDY_MILLIS, TIDY_MILLIS]) await scene.wait(millis);
    expect(scene.got.filter(({ n, at }) => at < (dues[n] ?? 0))).toEqual([]);
    expect(scene.taken()).toEqual([...dues.keys()].sort((a, b) => (dues[a] ?? 0) - (dues[b] ?? 0)));
    expect(await scene.storedLinks()).toBe(0);
  },
  120_000,
);

it('keeps the order of the store among more events of one moment than it moves at once', async () => {
  const scene = await dueScene({ strategy: 'single', inFlightMax: 1000 });
  for (const count of [5000, 5000, 10]) await scene.append('a', Array<number>(count).fill(5000));
  await scene.consume();
  for (const millis of [100, 100, 4799]) await scene.wait(millis);
  expect(scene.taken()).toEqual([]);
  await scene.wait(1);
  expect(scene.taken()).toEqual([...Array(10_010).keys()]);
});
