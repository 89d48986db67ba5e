// The fate of an event is true in every state of a consumer group, with and without consumers.
import { expect, it, onTestFinished } from 'vitest';
import { ConsumerGroups } from '../../../../src/jobs/consumer-groups/consumer-groups.ts';
import type { SourcePipeline } from '../../../../src/jobs/consumer-groups/feed/event-source.ts';
import type { Fate } from '../../../../src/jobs/consumer-groups/event-fate.ts';
import { startEvent } from '../../../../src/jobs/consumer-groups/state/checkpoint-event.ts';
import { changeEvent, GROUPS_STREAM } from '../../../../src/jobs/consumer-groups/state/records.ts';
import { DEFAULT_GROUP_SETTINGS } from '../../../../src/domain/consumer-group.ts';
import { streamOf } from '../../../../src/storage/record/wire-events.ts';
import type { GroupConsumer } from '../../../../src/jobs/consumer-groups/group-consumer.ts';
import { openGroups } from '../../../support/consumer-groups/groups-in-memory.ts';
import type { GroupsInMemory } from '../../../support/consumer-groups/groups-in-memory.ts';
import { ANY, eventId } from '../../../support/events.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

const { signal } = new AbortController();
const ALL = { kind: 'all', filter: null, includeSystem: false } as const;

async function fate({ groups }: GroupsInMemory, revision: number, streamId = 'orders'): Promise<Fate | undefined> {
  const query = { streamId, revision, after: '', limit: 1 };
  return (await groups.fates(query, signal, () => Promise.resolve(true))).fates[0];
}

/** Joins the consumer group `g`, and takes so many events. Their deliveries are numbered from 1. */
async function take({ groups }: GroupsInMemory, count: number): Promise<GroupConsumer> {
  const consumer = await groups.join('g', '');
  onTestFinished(() => consumer.leave(true));
  consumer.request(count);
  for (let taken = 0; taken < count;) taken += (await consumer.next()).length;
  return consumer;
}

it.each([ALL, undefined])('follows events through all states (source %j)', async (source) => {
  const subject = await openGroups();
  await subject.create('g', { strategy: 'round-robin' }, source);
  for (let n = 0; n < 5; n++) await subject.appendOrder();
  const fates = async (): Promise<string[]> => {
    const all = await Promise.all([0, 1, 2, 3, 4].map((revision) => fate(subject, revision)));
    return all.map((one) => `${one?.state} ${one?.attempts ?? 0}`);
  };
  expect(await fate(subject, 0)).toMatchObject({ state: 'waiting', reason: 'no consumer is connected' });
  const consumer = await take(subject, 4);
  consumer.refuse(2, { kind: 'retry', delayMillis: 60_000 }, 'later');
  consumer.refuse(3, { kind: 'park' }, 'no mandate');
  consumer.acknowledge([4]);
  expect(await fates()).toEqual(['in-flight 1', 'waiting 1', 'parked 1', 'handled 0', 'waiting 0']);
  consumer.leave(true);
  // A change of the settings waits until the consumer group rests.
  await subject.groups.redefine('g', ({ settings }) => ({ settings: { ...settings, retriesMax: 5 } }));
  expect(await fates()).toEqual(['waiting 0', 'waiting 1', 'parked 1', 'handled 0', 'waiting 0']);
  expect(await fate(subject, 2)).toMatchObject({ reason: 'no mandate', parked: { id: 0 } });
});

it('does not call an event handled that is replayed while its fate is read', async () => {
  const subject = await openGroups();
  const { pipeline, groups } = subject;
  await subject.create('g');
  await subject.appendOrder();
  (await take(subject, 1)).refuse(1, { kind: 'park' }, '');
  await fate(subject, 0);
  // The replay becomes durable, but the dispatcher does not know yet.
  const append = pipeline.append.bind(pipeline);
  let asked: Promise<Fate | undefined> | undefined;
  pipeline.append = async (...given) => {
    const result = await append(...given);
    asked ??= fate(subject, 0);
    for (let n = 0; n < 20; n++) await subject.appendOrder('others');
    return result;
  };
  await groups.unpark('g', { reason: 'replayed' });
  expect(await asked).toMatchObject({ state: 'waiting' });
});

it('knows that the postponed events of a slow stream still wait', async () => {
  const clock = new ManualClock();
  const subject = await openGroups(clock);
  await subject.create('g', { bufferEvents: 10, acknowledgeMillis: 3_600_000 }, ALL);
  for (let n = 0; n < 50; n++) await subject.appendOrder();
  await subject.appendOrder('others');
  const consumer = await take(subject, 1);
  consumer.request(1);
  let passed = '';
  void consumer.next().then(([next]) => (passed = next ? streamOf(next.content) : ''));
  await expect
    .poll(() => {
      clock.advance(1_000);
      return passed;
    })
    .toBe('others');
  consumer.acknowledge([2]);
  expect(await fate(subject, 0, 'others')).toMatchObject({ state: 'handled' });
  expect(await fate(subject, 49)).toMatchObject({ state: 'waiting' });
});

it('does not guess for a consumer group whose start was not recorded', async () => {
  const subject = await openGroups();
  const definition = { name: 'g', source: ALL, settings: DEFAULT_GROUP_SETTINGS, id: eventId(99) };
  const events = [changeEvent({ kind: 'created', definition })];
  const streams = [
    { streamId: GROUPS_STREAM, events, expectedVersion: ANY },
    { streamId: '$group-g', events: [startEvent(null)], expectedVersion: ANY },
  ];
  await subject.pipeline.append({ streams, condition: null }, signal);
  await subject.appendOrder();
  (await take(subject, 1)).acknowledge([1]);
  expect(await fate(subject, 0)).toMatchObject({ state: 'unknown' });
});

it.each([ALL, { kind: 'stream', streamId: 'orders' } as const])('begins at a future time (%j)', async (source) => {
  const clock = new ManualClock();
  const subject = await openGroups(undefined, clock);
  const start = { kind: 'time', micros: clock.micros + 1_000_000 } as const;
  await subject.groups.create({ name: 'g', source, start, settings: DEFAULT_GROUP_SETTINGS, id: eventId(99) }, signal);
  await subject.groups.redefine('g', ({ settings }) => ({ settings: { ...settings, retriesMax: 5 } }));
  // The next leader knows only what is stored.
  const groups = new ConsumerGroups({ pipeline: subject.pipeline as SourcePipeline, store: subject.store });
  onTestFinished(() => groups.stop());
  const next = { ...subject, groups };
  clock.advance(999);
  await subject.appendOrder();
  expect(await groups.status('g', signal)).toMatchObject({ lagEvents: 0 });
  clock.advance(1);
  await subject.appendOrder();
  expect(await groups.status('g', signal)).toMatchObject({ lagEvents: 1 });
  await take(next, 1);
  expect([await fate(next, 0), await fate(next, 1)]).toMatchObject([{ state: 'before-start' }, { state: 'in-flight' }]);
});
