/**
 * A seeded run of appends, removals, erasures, changed indexes and disturbances. After each round,
 * conditions on fields, filtered reads and searches must equal a scan of the store. Reads are also
 * tried with hidden streams.
 */
import { deepStrictEqual } from 'node:assert/strict';
import type { Append } from '../../../src/domain/append.ts';
import { fieldsNamed } from '../../../src/domain/validate/validate-fields.ts';
import { erasureEvent, ERASURES_STREAM } from '../../../src/domain/removal/erasure.ts';
import { isStoreError } from '../../../src/domain/errors.ts';
import { hasFieldValue, parseFields } from '../parsed-fields.ts';
import { BUILT_IN_INDEXES } from '../../../src/domain/query/index-definition.ts';
import type { Query } from '../../../src/domain/query/query.ts';
import type { SearchCondition } from '../../../src/domain/query/search.ts';
import { defined } from '../../../src/lib/assert.ts';
import type { ComposedPipeline } from '../../../src/pipeline/create-pipeline.ts';
import type { AllRead } from '../../../src/pipeline/event-pipeline.ts';
import { INLINE_PAGE_BYTES } from '../../../src/storage/record/page.ts';
import { checkState } from '../../../src/storage/check/check-state.ts';
import { MemoryKeyValue } from '../../../src/storage/key-value/memory-key-value.ts';
import { VALUES_MAX } from '../../../src/storage/indexes/value-hashes.ts';
import { ReadResponse } from '../../../src/wire/gen/graveyar/v1/event_store.ts';
import type { RecordedEvent } from '../../../src/wire/gen/graveyar/v1/event_store.ts';
import { ANY, eventId, part, proposed, transaction } from '../events.ts';
import { anyStep, emptyIf, REFUSED } from '../pipeline/cache-runs.ts';
import type { LoadSubject } from '../pipeline/load-subjects.ts';
import { SeededRandom } from '../seeded-random.ts';
import { appendOfStep } from '../store/life-steps.ts';
import { choosing, CUSTOMERS, openIndexedNode } from './indexed-node.ts';

const { signal } = new AbortController();
const NAMES = ['a-1', 'a-12', 'a', 'A-1', 'b-1', 'b-2', 'é-1'];
const VALUES = ['7', '8', 'x', 'X', 'müller', ''];
const FIELDS = [CUSTOMERS, { ...CUSTOMERS, name: 'paying', types: ['paid'] }];
const HIDING = { hidden: () => Promise.resolve(new Set(['a-1', 'b-2'])) };

/**
 * One node, whose builder and reclaimer take turns with the reads. It is checked at each restart.
 */
export async function steppingNode(): Promise<LoadSubject> {
  const keyValue = new MemoryKeyValue();
  let node = await openIndexedNode(keyValue);
  let work: Promise<unknown> = Promise.resolve();
  let rounds = 0;
  const close = async (): Promise<void> => {
    await work;
    await node.pipeline.stop();
    deepStrictEqual((await checkState(keyValue)).problems, []);
  };
  return {
    clock: null,
    leader: () => work.then(() => node.pipeline),
    readers: () => {
      const { build, reclaimer, pipeline } = node;
      const removal = ++rounds % 3 === 0 ? reclaimer.pass('full', signal).then(() => reclaimer.erase(signal)) : null;
      work = Promise.all([build(rounds % 7), removal]);
      return [pipeline];
    },
    disturb: async () => {
      await close();
      node = await openIndexedNode(keyValue);
    },
    close,
  };
}

/** Runs one seed, and closes the subject. Throws if a read differs. */
export async function runIndexedReads(open: () => Promise<LoadSubject>, seed: number): Promise<void> {
  const random = new SeededRandom(seed);
  const ofFields = random.fork('fields');
  const subject = await open();
  let ids = 1;
  try {
    for (let round = 0; round < 18; round += 1) {
      const leader = await subject.leader();
      const appends = Array.from({ length: 10 }, () => {
        const step = { ...anyStep(random, false), name: pick(random, NAMES) };
        const own = Array.from({ length: step.kind === 'append' ? step.count : 1 }, () => ids++);
        return appendOfStep(step, own, step.kind === 'append' ? (id) => anyEvent(random, id) : undefined);
      });
      const builtIn = Object.fromEntries(BUILT_IN_INDEXES.map(({ name }) => [name, random.chance(0.8)]));
      if (round % 6 === 1) appends.push(choosing(ids++, { builtIn, fields: FIELDS.filter(() => random.chance(0.7)) }));
      appends.push(erasingFields(ofFields, ids++));
      await Promise.all(appends.map((append) => leader.append(append, signal).catch(emptyIf(REFUSED))));
      if (round % 5 === 4) await subject.disturb();
      await compareConditions(await subject.leader(), random, () => ids++);
      await Promise.all(subject.readers().map((reader) => compare(reader, random, ids)));
    }
  } catch (cause) {
    throw new Error(`seed ${seed}: ${String(cause)}`, { cause });
  } finally {
    await subject.close();
  }
}

function pick<T>(random: SeededRandom, items: readonly T[]): T {
  return defined(random.pick(items), 'an item');
}

/** An erased parent, or an erased id beside a kept one, changes only some entries of an event. */
function erasingFields(random: SeededRandom, id: number): Append {
  const names = ['data.customer', 'data.customer.id', 'data.id', 'metadata.correlationId', 'metadata.user'];
  const fields = fieldsNamed([pick(random, names)], 'fields');
  const erasure = { streamId: pick(random, NAMES), ranges: null, fields, reason: 'asked' };
  const events = [erasureEvent(eventId(id), { requestedBy: '' })];
  return transaction([{ streamId: ERASURES_STREAM, events, expectedVersion: ANY, erasure }]);
}

function anyEvent(random: SeededRandom, id: number) {
  const value = (): string => JSON.stringify(pick(random, VALUES));
  const data = pick(random, [
    `{"customer":{"id":${value()}}}`,
    `{"customer":[{"id":7},{"id":[${value()},${value()}]}]}`,
    `{"customer.id":${value()}`,
    `{"id":${value()}}`,
    `{"customer.id":[${'0,'.repeat(random.chance(0.02) ? VALUES_MAX : 0)}${value()}]}`,
  ]);
  return proposed(id, {
    type: pick(random, ['paid', 'sent']),
    data: Buffer.from(data.padEnd(random.chance(0.002) ? INLINE_PAGE_BYTES : 0)),
    metadata: Buffer.from(`{"${pick(random, ['correlationId', '$causationId', 'user'])}":${value()}}`),
  });
}

type Question<Asked = AllRead['filter']> = readonly [Asked, (event: RecordedEvent) => boolean];

/** These queries use no index, one, two, and one together with the index of types. */
function fieldQueries(random: SeededRandom): Question<Query>[] {
  const [customer, cause] = [pick(random, VALUES), pick(random, VALUES)];
  const key = pick(random, ['$causationId', 'user']);
  const [data, metadata] = [[{ key: CUSTOMERS.paths, value: customer }], [{ key: [key], value: cause }]];
  const any = { types: [], tags: [] };
  const ofCustomer = (event: RecordedEvent) => hasFieldValue(parseFields(event.data), CUSTOMERS.paths, customer);
  const ofCause = (event: RecordedEvent) => hasFieldValue(parseFields(event.metadata), [key], cause);
  return [
    [{ items: [{ ...any, data }] }, ofCustomer],
    [{ items: [{ ...any, data, metadata }] }, (event) => ofCustomer(event) && ofCause(event)],
    [
      {
        items: [
          { ...any, data },
          { ...any, metadata },
        ],
      },
      (event) => ofCustomer(event) || ofCause(event),
    ],
    [
      {
        items: [
          { types: ['paid'], tags: [], data },
          { types: ['sent'], tags: [], metadata },
        ],
      },
      (event) => (event.type === 'paid' ? ofCustomer(event) : ofCause(event)),
    ],
    [
      {
        items: [
          { ...any, data },
          { types: ['sent'], tags: [] },
        ],
      },
      (event) => event.type === 'sent' || ofCustomer(event),
    ],
  ];
}

/** Each condition must fail just before the last match, and hold at it. */
async function compareConditions(leader: ComposedPipeline, random: SeededRandom, nextId: () => number): Promise<void> {
  const read = { direction: 'forwards', from: null, limit: null, filter: null } as const;
  const batches = await Array.fromAsync(leader.readAll({ ...read, consistency: { kind: 'linearizable' } }, signal));
  const all = batches.flatMap(({ wire }) => ReadResponse.decode(wire).events);
  const [query, test] = pick(random, fieldQueries(random));
  const last = all.findLast(test)?.position ?? null;
  const outcome = (afterPosition: number | null) =>
    leader.append(transaction([part('probe', [nextId()])], { query, afterPosition }), signal).then(
      () => 'accepted',
      (error: unknown) => (isStoreError(error) ? error.code : error),
    );
  const label = `a condition on ${JSON.stringify(query)} with a match at ${String(last)}`;
  if (last !== null) deepStrictEqual(await outcome(last === 0 ? null : last - 1), 'APPEND_CONDITION_FAILED', label);
  deepStrictEqual(await outcome(last), 'accepted', label);
}

function questions(random: SeededRandom, ids: number): Question[] {
  const search = (...conditions: SearchCondition[]) => ({ kind: 'search', conditions }) as const;
  const [value, id, name] = [pick(random, VALUES), eventId(random.below(ids)), pick(random, NAMES)];
  const prefix = pick(random, ['a-', 'a-1', 'é-', 'none-']);
  const pattern = pick(random, ['^a-|^a$', '^(?:A-|b-1)']);
  const keys = pick(random, [['correlationId'], ['correlationId', '$causationId'], ['correlationId', 'user']]);
  const ofCustomer = { kind: 'data', keys: CUSTOMERS.paths, value } as const;
  const hasCustomer = ({ data }: RecordedEvent) => hasFieldValue(parseFields(data), CUSTOMERS.paths, value);
  const paid = { kind: 'query', query: { items: [{ types: ['paid'], tags: [] }] } } as const;
  return [
    ...fieldQueries(random).map(([query, test]): Question => [
      { kind: 'query', query },
      (event) => event.type === '$removal' || test(event),
    ]),
    [{ kind: 'stream-prefix', prefix }, ({ streamId }) => streamId.startsWith(prefix)],
    [{ kind: 'stream-regex', pattern }, ({ streamId }) => new RegExp(pattern).test(streamId)],
    [search({ kind: 'event-id', id }), (event) => event.id === id],
    [search({ kind: 'metadata', keys, value }), ({ metadata }) => hasFieldValue(parseFields(metadata), keys, value)],
    [
      search({ ...ofCustomer, value: 'x', ignoresCase: true }),
      ({ data }) => ['x', 'X'].some((x) => hasFieldValue(parseFields(data), CUSTOMERS.paths, x)),
    ],
    [search(ofCustomer), hasCustomer],
    [
      search({
        kind: 'where',
        source: 'data',
        keys: CUSTOMERS.paths,
        op: 'in',
        values: [value, 'x', 'X'],
        negated: false,
      }),
      ({ data }) => [value, 'x', 'X'].some((one) => hasFieldValue(parseFields(data), CUSTOMERS.paths, one)),
    ],
    [search(ofCustomer, paid), (event) => event.type === 'paid' && hasCustomer(event)],
    [
      search(ofCustomer, { kind: 'stream-id', streamId: name }),
      (event) => event.streamId === name && hasCustomer(event),
    ],
  ];
}

async function compare(reader: ComposedPipeline, random: SeededRandom, ids: number): Promise<void> {
  const eventsOf = async (read: AllRead): Promise<RecordedEvent[]> => {
    const loaded = random.chance(0.5) ? await reader.loadAll(read, signal) : null;
    const batches = loaded === null ? await Array.fromAsync(reader.readAll(read, signal)) : [loaded.batch];
    return batches.flatMap((batch) => (batch === null ? [] : ReadResponse.decode(batch.wire).events));
  };
  const includeRemovals = random.chance(0.2);
  const options = {
    consistency: { kind: 'linearizable' },
    includeRemovals,
    ...(random.chance(0.3) && { visibility: HIDING }),
  } as const;
  const all = await eventsOf({ ...options, direction: 'forwards', from: null, limit: null, filter: null });
  for (const [filter, test] of questions(random, ids)) {
    if (includeRemovals && filter?.kind === 'search') continue;
    const [direction, sign] = random.chance(0.5) ? (['forwards', 1] as const) : (['backwards', -1] as const);
    const limit = random.pick([null, null, 1, 20]) ?? null;
    const position = random.chance(0.5) ? random.pick(all)?.position : undefined;
    const from = position === undefined ? null : ({ kind: 'position', position } as const);
    const wanted = (sign === 1 ? all : all.toReversed())
      .filter((event) => (position === undefined || sign * event.position >= sign * position) && test(event))
      .slice(0, limit ?? Infinity);
    const read = { ...options, direction, from, limit, filter };
    const lineOf = (event: RecordedEvent) => `${event.position} ${event.data.length}`;
    deepStrictEqual((await eventsOf(read)).map(lineOf), wanted.map(lineOf), JSON.stringify(read));
  }
}
