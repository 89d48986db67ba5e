/**
 * The contract of searches, through the SDK on any store: a search equals a plain filter over all
 * events that its reader gets without one.
 */
import * as fc from 'fast-check';
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import type {
  GraveyarClient,
  ReadAllOptions,
  RecordedEvent,
  Search,
  SearchProgress,
} from '../../../src/client/index.ts';
import { localFilter } from '../../../src/cli/events/local-filter.ts';
import type { EventPipeline, Visibility } from '../../../src/pipeline/event-pipeline.ts';
import { startService } from '../../support/grpc/grpc-service.ts';
import type { GrpcService } from '../../support/grpc/grpc-service.ts';
import { nth } from '../../support/nth.ts';
import { runs } from '../../support/runs.ts';
import { SeededRandom } from '../../support/seeded-random.ts';

const STREAMS = ['order-1', 'order-10', 'order-4711', 'order-hidden', 'pay-Ü', 'pay-hidden', 'erased', 'cut', 'gone'];
const TYPES = ['placed', 'paid', 'Failed'];
const TAGS = ['vip', 'eu'];
const DATA = ['{"order":4711}', '{"by":"M\\u00fcller"}', '{"by":"MÜLLER"}', '{"url":"a\\/b"}', '{"note":"vip"}'];
/** Metadata, with the keys and values that find it. */
const METADATA: Readonly<Record<string, readonly string[]>> = {
  '{"id":"7"}': ['id=7'],
  '{"$id":7,"id":77}': ['$id=7', 'id=77'],
  '{"a":{"id":7},"by":"müller"}': ['a.id=7'],
  '"id=7"': [],
};
const visibility: Visibility = {
  hidden: (streamIds) => new Set([...streamIds()].filter((id) => id.endsWith('hidden'))),
};

function matches(event: RecordedEvent, search: Search): boolean {
  const { streamId, type, tags, createdAt } = event;
  const metadata = Buffer.from(event.metadata).toString();
  const texts = [streamId, type, ...tags, metadata, event.text(), event.erased ? '' : JSON.stringify(event.json())];
  const [since, before] = [search.since, search.before] as ({ createdAt: number } | undefined)[];
  return [
    streamId === (search.stream ?? streamId),
    streamId.startsWith(search.streamPrefix ?? ''),
    new RegExp(search.streamRegex ?? '').test(streamId),
    type.startsWith(search.typePrefix ?? ''),
    new RegExp(search.typeRegex ?? '').test(type),
    search.types?.includes(type) ?? true,
    search.tags?.every((tag) => tags.includes(tag)) ?? true,
    createdAt >= (since?.createdAt ?? 0) && createdAt < (before?.createdAt ?? Infinity),
    event.id === (search.eventId?.toLowerCase() ?? event.id),
    ...[search.where ?? []].flat().map(({ not }) => !event.erased && event.text().includes('4711') !== not),
    ...[search.metadata ?? []]
      .flat()
      .map(({ key, value }) => [key].flat().some((one) => METADATA[metadata]?.includes(`${one}=${value}`) === true)),
    ...[search.text ?? []]
      .flat()
      .map((text) => text === event.id || texts.some((one) => one.toLowerCase().includes(text.toLowerCase()))),
  ].every(Boolean);
}

function searches(events: readonly RecordedEvent[]): fc.Arbitrary<Search> {
  const event = fc.nat(events.length - 1).map((at) => nth(events, at));
  const time = fc.tuple(event, fc.nat(1)).map(([{ createdAt }, more]) => ({ createdAt: createdAt + more }));
  const conditions: Record<string, fc.Arbitrary<unknown>> = {
    stream: fc.constantFrom(...STREAMS),
    streamPrefix: fc.constantFrom('order-1', 'order', 'pay', 'e'),
    streamRegex: fc.constantFrom('1$', '^(?!order)'),
    typePrefix: fc.constant('p'),
    typeRegex: fc.constant('ai'),
    types: fc.subarray(TYPES, { minLength: 1 }),
    tags: fc.subarray(TAGS, { minLength: 1 }),
    where: fc.boolean().map((not) => ({ data: 'order', op: '>', value: 4710, not })),
    since: time,
    before: time,
    eventId: event.map(({ id }) => id.toUpperCase()),
    metadata: fc.record({ key: fc.subarray(['id', '$id', 'a.id'], { minLength: 1 }), value: fc.constantFrom(7, '77') }),
  };
  const words = fc.subarray(['4711', 'müller', 'ü', 'a/b', 'VIP', 'fail', 'json', nth(events, 5).id], {
    minLength: 1,
    maxLength: 2,
  });
  const others = Object.entries(conditions).map(([key, values]) => fc.tuple(fc.constant(key), values));
  const entry = fc.oneof({ arbitrary: fc.tuple(fc.constant('text'), words), weight: 4 }, ...others);
  return fc.array(entry, { minLength: 1, maxLength: 3 }).map((all) => ({ ...Object.fromEntries(all), kind: 'search' }));
}

/** Writes enough bytes for several chunks of a scan, and removes some events in each way. */
async function fill(client: GraveyarClient): Promise<void> {
  const random = new SeededRandom(1);
  const pick = (items: readonly string[]): string => nth(items, random.below(items.length));
  for (let append = 0; append < 90; append += 1) {
    const events = Array.from({ length: 1 + random.below(3) }, () => ({
      type: pick(TYPES),
      tags: TAGS.filter(() => random.chance(0.4)),
      data: pick(DATA).padStart(random.below(3000)),
      metadata: pick(Object.keys(METADATA)),
    }));
    await client.append(nth(STREAMS, append % STREAMS.length), events);
  }
  await client.eraseEvents('erased', [0, 1, 2, 4, 7], { reason: '4711' });
  await client.setStreamMetadata('cut', { truncateBefore: 5 });
  await client.deleteStream('gone');
}

/** Reads with a limit, and resumes where the progress says. */
async function readInParts(client: GraveyarClient, options: ReadAllOptions): Promise<RecordedEvent[]> {
  const reports: SearchProgress[] = [];
  const events = await client.readAll({ ...options, onProgress: (report) => reports.push(report) }).toArray();
  expect(new Set(reports.map(({ examined, remaining }) => examined + remaining)).size).toBe(1);
  const { next, store } = nth(reports, reports.length - 1);
  if (next === null) return events;
  expect(events).toHaveLength(options.limit ?? -1);
  return [...events, ...(await readInParts(client, { ...options, from: next, store }))];
}

async function catchUp(client: GraveyarClient, filter: Search): Promise<RecordedEvent[]> {
  const events: RecordedEvent[] = [];
  for await (const message of client.subscribe({ filter }).messages()) {
    if (message.kind === 'caught-up') break;
    if (message.kind === 'events') events.push(...message.events);
  }
  return events;
}

const positions = (events: readonly RecordedEvent[]): number[] => events.map(({ position }) => position);

/** Defines the suite. The store must be empty. */
export function searchContract(
  name: string,
  open: () => Promise<{ client: EventPipeline; close: () => Promise<void> }>,
): void {
  describe(`a search on ${name}`, () => {
    let subject: Awaited<ReturnType<typeof open>>;
    let services: Record<'all' | 'some', GrpcService>;
    beforeAll(async () => {
      subject = await open();
      const { client: pipeline } = subject;
      const limited: EventPipeline = {
        ...pipeline,
        readAll: (read, signal) => pipeline.readAll({ ...read, visibility }, signal),
        subscribe: (target, signal) =>
          pipeline.subscribe(target.kind === 'all' ? { ...target, visibility } : target, signal),
      };
      services = { all: await startService({ pipeline }), some: await startService({ pipeline: limited }) };
      await fill(services.all.client());
    });
    afterAll(async () => {
      await Promise.all([services.all.stop(), services.some.stop()]);
      await subject.close();
    });

    it.each(['all', 'some'] as const)('begins among removed events, for a reader of %s streams', async (rights) => {
      const client = services[rights].client();
      const readable = positions(await client.readAll().toArray());
      // The truncation ends within an append, so the position before this one is removed.
      const kept = nth(await client.readStream('cut').toArray(), 0).position;
      for (const condition of [{ streamRegex: '.' }, { types: TYPES }]) {
        for (let from = kept - 3; from <= kept + 3; from += 1) {
          const options = { filter: { kind: 'search', ...condition }, from } as const;
          const later = await client.readAll(options).toArray();
          const earlier = await client.readAll({ ...options, direction: 'backwards' }).toArray();
          expect(positions(later)).toEqual(readable.filter((position) => position >= from));
          expect(positions(earlier).reverse()).toEqual(readable.filter((position) => position <= from));
        }
      }
    });

    it.each(['all', 'some'] as const)('equals a plain filter, for a reader of %s streams', async (rights) => {
      const client = services[rights].client();
      const readable = await client.readAll().toArray();
      const anySearch = searches(await services.all.client().readAll().toArray());
      const property = fc.property(anySearch, fc.integer({ min: 1, max: 3 }), async (filter, parts) => {
        const expected = positions(readable.filter((event) => matches(event, filter)));
        expect(positions(readable.filter(localFilter(filter)))).toEqual(expected);
        const limit = Math.ceil((expected.length + 1) / parts);
        expect(positions(await readInParts(client, { filter, limit }))).toEqual(expected);
        expect(positions(await readInParts(client, { filter, limit, direction: 'backwards' }))).toEqual(
          expected.toReversed(),
        );
        expect(positions(await catchUp(client, filter))).toEqual(expected);
        expect(await client.countEvents({ filter })).toBe(expected.length);
        const newest = new Map(readable.filter((event) => matches(event, filter)).map((event) => [event.type, event]));
        expect(await Array.fromAsync(client.listEventTypes({ filter }))).toEqual(
          [...newest.values()].sort((a, b) => b.position - a.position),
        );
      });
      await fc.assert(property, { numRuns: runs(100) });
    });
  });
}
