// Every limit in limits.ts over the wire, at the limit and one beyond.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { InvalidArgumentError } from '../../../src/client/index.ts';
import type { EraseOptions, Filter, GraveyarClient, NewEvent } from '../../../src/client/index.ts';
import { limits } from '../../../src/domain/limits.ts';
import { startService } from '../../support/grpc/grpc-service.ts';
import type { GrpcService } from '../../support/grpc/grpc-service.ts';
import { AppendEventRequest } from '../../../src/wire/gen/graveyar/v1/event_store.ts';
import { EVENT_MESSAGE } from '../../support/grpc/append-message.ts';

const MiB = 1024 * 1024;

describe('limits over the wire', () => {
  let service: GrpcService;
  let client: GraveyarClient;
  let count = 0;
  beforeAll(async () => {
    service = await startService();
    client = service.client({ deadlineMillis: 240_000 });
  });
  afterAll(() => service.stop());

  const stream = (): string => `limits-${++count}`;
  const append = (...events: NewEvent[]): Promise<unknown> => client.append(stream(), events);
  const read = (filter: Filter): Promise<unknown> => client.readAll({ filter, limit: 1 }).toArray();
  const times = <T>(n: number, make: (index: number) => T): T[] => Array.from({ length: n }, (_, index) => make(index));
  const item = { types: ['t'], tags: [] as string[] };
  const allow = (read: string[]): Promise<unknown> => client.setStreamMetadata(stream(), { acl: { read } });
  const erase = async (options: EraseOptions): Promise<unknown> => {
    const streamId = stream();
    await client.append(streamId, [{ type: 't' }]);
    return client.eraseEvents(streamId, 'all', options);
  };

  /** A request at the limit is accepted; one beyond it is rejected with the name of the field. */
  const cases: [keyof typeof limits, number, string, (n: number) => Promise<unknown>][] = [
    ['streamIdBytes', limits.streamIdBytes, 'stream_id', (n) => client.append('i'.repeat(n), [{ type: 't' }])],
    ['eventTypeBytes', limits.eventTypeBytes, 'events[0].type', (n) => append({ type: 't'.repeat(n) })],
    [
      'contentTypeBytes',
      limits.contentTypeBytes,
      'events[0].content_type',
      (n) => append({ type: 't', contentType: 'c'.repeat(n) }),
    ],
    [
      'metadataBytes',
      limits.metadataBytes,
      'events[0].metadata',
      (n) => append({ type: 't', metadata: Buffer.alloc(n) }),
    ],
    [
      'tagsPerEvent',
      limits.tagsPerEvent,
      'events[0].tags',
      (n) => append({ type: 't', tags: times(n, (index) => `tag-${index}`) }),
    ],
    ['tagBytes', limits.tagBytes, 'events[0].tags[0]', (n) => append({ type: 't', tags: ['t'.repeat(n)] })],
    ['eventBytes', limits.eventBytes, 'events[0].data', (n) => append({ type: 't', data: Buffer.alloc(n) })],
    ['eventsPerAppend', limits.eventsPerAppend, 'events', (n) => append(...times(n, () => ({ type: 't' })))],
    [
      'streamsPerTransaction',
      limits.streamsPerTransaction,
      'appends',
      (n) => client.transaction(times(n, () => ({ streamId: stream(), events: [{ type: 't' }] }))),
    ],
    [
      'appendsPerSequence',
      limits.appendsPerSequence,
      'appends',
      (n) =>
        client.transaction(
          times(n, () => ({ streamId: stream(), events: [{ type: 't' }] })),
          { sequence: true },
        ),
    ],
    [
      'importedRevision',
      limits.importedRevision,
      'appends[0].first_revision',
      (n) =>
        client.transaction([{ streamId: stream(), events: [{ type: 't' }], firstRevision: n }], { sequence: true }),
    ],
    [
      'queryItems',
      limits.queryItems,
      'filter.query.items',
      (n) => read({ kind: 'query', query: { items: times(n, () => item) } }),
    ],
    [
      'queryItemTypes',
      limits.queryItemTypes,
      'filter.query.items[0].types',
      (n) => read({ kind: 'query', query: { items: [{ types: times(n, (index) => `t${index}`), tags: [] }] } }),
    ],
    [
      'queryItemTags',
      limits.queryItemTags,
      'filter.query.items[0].tags',
      (n) => read({ kind: 'query', query: { items: [{ types: [], tags: times(n, (index) => `t${index}`) }] } }),
    ],
    [
      'queryFields',
      limits.queryFields,
      'filter.query',
      (n) =>
        read({ kind: 'query', query: { items: times(n, () => ({ ...item, data: [{ key: ['k'], value: 'v' }] })) } }),
    ],
    [
      'nameListBytes',
      limits.nameListBytes,
      'filter.type_regex',
      (n) => read({ kind: 'type-regex', pattern: ''.padEnd(n, 'names|') }),
    ],
    [
      'regexBytes',
      limits.regexBytes,
      'filter.type_regex',
      (n) => read({ kind: 'type-regex', pattern: `[${'a'.repeat(n - 2)}]` }),
    ],
    [
      'streamMetadataBytes',
      limits.streamMetadataBytes,
      'metadata',
      (n) => client.setStreamMetadata(stream(), { custom: { a: 'x'.repeat(n - '{"a":""}'.length) } }),
    ],
    ['aclNames', limits.aclNames, 'metadata.acl.read', (n) => allow(times(n, (index) => `u${index}`))],
    ['aclNameBytes', limits.aclNameBytes, 'metadata.acl.read[0]', (n) => allow(['u'.repeat(n)])],
    [
      'erasureRanges',
      limits.erasureRanges,
      'ranges',
      async (n) => {
        const streamId = stream();
        await client.append(
          streamId,
          times(2 * n, () => ({ type: 't' })),
        );
        const everySecond = times(n, (index) => 2 * index);
        await client.eraseEvents(streamId, everySecond, { reason: 'r' });
      },
    ],
    ['erasureReasonBytes', limits.erasureReasonBytes, 'reason', (n) => erase({ reason: 'r'.repeat(n) })],
    [
      'erasureRequesterBytes',
      limits.erasureRequesterBytes,
      'requested_by',
      (n) => erase({ reason: 'r', requestedBy: 'u'.repeat(n) }),
    ],
    ['pageSize', limits.pageSize, 'page_size', (n) => client.listStreamsPage({ pageSize: n })],
  ];
  it.each(cases)('%s', async (_name, limit, field, run) => {
    await run(limit);
    const error: unknown = await run(limit + 1).catch((reason: unknown) => reason);
    expect(error).toBeInstanceOf(InvalidArgumentError);
    expect((error as InvalidArgumentError).field).toBe(field);
    expect((error as InvalidArgumentError).message.replaceAll(',', '')).toContain(String(limit));
  });

  it('appendBytes: an append of 64 MiB is accepted and can be read', async () => {
    const streamId = stream();
    const data = Buffer.alloc(limits.eventBytes - 1, 7);
    const events = times(4, () => ({ type: 't', data }));
    expect(events.length * limits.eventBytes).toBe(limits.appendBytes);
    await client.append(streamId, events);
    let bytes = 0;
    for await (const event of client.readStream(streamId)) bytes += event.data.length;
    expect(bytes).toBe(4 * data.length);
    // With their types, the events have exactly 64 MiB. One more event exceeds the limit.
    // The SDK would repeat it after a late answer to a ping, and then report an unknown outcome.
    const more = [...events, { type: 'x' }].map((event) => ({ ...EVENT_MESSAGE, id: crypto.randomUUID(), ...event }));
    const request = AppendEventRequest.encode({
      streamId: stream(),
      events: more,
      expectedVersion: undefined,
    }).finish();
    const { info } = await service.raw().failure('AppendEvent', request);
    expect(info).toMatchObject({ code: 'INVALID_ARGUMENT', details: { invalidArgument: { field: 'events' } } });
  });

  it('requestBytes: the SDK sends no larger message, and names the field', async () => {
    const error: unknown = await client
      .append(
        stream(),
        times(5, () => ({ type: 't', data: Buffer.alloc(16 * MiB) })),
      )
      .catch((reason: unknown) => reason);
    expect(error).toBeInstanceOf(InvalidArgumentError);
    expect((error as InvalidArgumentError).field).toBe('events');
    expect(String(error)).toContain('at most 67,108,864 bytes');
  });

  it('all have a case here', () => {
    const elsewhere = new Set([
      ...['appendBytes', 'requestBytes'],
      // No request can break them.
      ...['defaultPageSize', 'responseBytes'],
      // test/unit/domain/query/compiled-filter.test.ts
      'regexInstructions',
      // test/unit/domain/query/field-condition.test.ts
      'searchValues',
      // test/contract/security/limits.test.ts
      ...['users', 'rolesPerUser', 'roles', 'grantsPerRole', 'passwordBytesMin', 'passwordBytes'],
      ...['tokensPerUser', 'tokenDescriptionBytes'],
      // test/contract/search/sdk.test.ts and test/unit/pipeline/searches.test.ts
      ...['searchConditions', 'searchTextBytes', 'searchKeys', 'searchKeyBytes', 'searches'],
      // test/contract/search/index-admin.test.ts
      ...['fieldIndexes', 'indexNameBytes', 'indexTypes'],
      // test/contract/erase-fields.slow.test.ts
      ...['erasureFields', 'importedErasedFields'],
      // test/integration/projections
      ...['projections', 'projectionNameBytes'],
    ]);
    const missing = Object.keys(limits).filter((name) => !elsewhere.has(name) && !cases.some(([one]) => one === name));
    expect(missing).toEqual([]);
  });

  it('leave no open calls and no internal errors', () => {
    expect(service.server.liveCalls).toBe(0);
    expect(service.errors).toEqual([]);
  });
});
