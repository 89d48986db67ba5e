// Requests that would cost far more than their size, or harm other callers.
import { once } from 'node:events';
import { status as Code } from '@grpc/grpc-js';
import { expect, it, vi } from 'vitest';
import type { GrpcServerOptions } from '../../../src/grpc/grpc-server.ts';
import { kurrentMethods } from '../../../src/grpc/kurrent/methods.ts';
import { MemoryStore } from '../../support/store/memory-store.ts';
import { ReadResp, StreamsService } from '../../../src/wire/gen/bigint/kurrent/v1/streams.ts';
import { eventId } from '../../support/events.ts';
import { login } from '../../support/kurrent/raw-streams.ts';
import { callMethod, encodeFields, sampleCalls } from '../../support/kurrent/sample-calls.ts';
import type { Called, Fields } from '../../support/kurrent/sample-calls.ts';
import { ADMIN, startSecured } from '../../support/security/secured-service.ts';

const READER = { username: 'ann', password: 'password 1' };
const RECORDS = 'StreamsService/AppendRecords';

async function scene(options: Partial<GrpcServerOptions> = {}) {
  const service = await startSecured({ more: kurrentMethods, ...options });
  const { signal } = new AbortController();
  await service.access.accounts.setUser({ name: 'ann', password: READER.password, roles: ['reader'] }, null, signal);
  const { client } = service.raw();
  const call = (
    method: string,
    requests = sampleCalls('s')[method] ?? [],
    user: typeof READER = ADMIN,
  ): Promise<Called> => callMethod(client, method, requests.map(encodeFields), login(user));
  return { service, client, call };
}

function setMetadata(document: string, contentType = 'application/json'): Fields[] {
  const entries = [
    { 1: 'type', 2: '$metadata' },
    { 1: 'content-type', 2: contentType },
  ];
  return [{ 1: { 1: { 3: '$$s' }, 4: {} } }, { 2: { 1: { 2: eventId(1) }, 2: entries, 4: document } }];
}

const withProperty = (value: Fields): Fields[] => [{ 1: { 2: { 1: 'k', 2: value }, 3: { 1: 1, 2: 't' }, 5: 's' } }];
const incomplete = (at: number): Fields => ({ 1: { 2: eventId(at) }, 2: { 1: { 3: 's' }, 4: {} } });
const alternating = Array.from({ length: 41 }, (_, at) => ({ 1: eventId(at), 3: { 1: 1, 2: 't' }, 5: `s${at % 2}` }));

it.each<[string, string, Fields[]]>([
  ['filter.prefix', 'Streams/Read', [{ 1: { 2: { 2: {} }, 5: 1, 7: { 1: { 2: ['a', '.'.repeat(70_000)] } } } }]],
  ['properties: are too large', RECORDS, withProperty({ 3: '\0'.repeat(70_000) })],
  ['content_type', 'Streams/Append', setMetadata('{}', 'x'.repeat(129))],
  ['without a final message', 'Streams/BatchAppend', Array.from({ length: 1025 }, (_, at) => incomplete(at))],
])('refuses with "%s" before it does the work', async (text, method, requests) => {
  const { code, details } = await (await scene()).call(method, requests);
  expect([code, details]).toEqual([Code.INVALID_ARGUMENT, expect.stringContaining(text)]);
});

it('an append without a final message does not keep its memory forever', async () => {
  const { client } = await scene({ unaryMillisMax: 1 });
  const call = client.makeBidiStreamRequest(StreamsService.batchAppend.path, encodeFields, String, login(READER));
  call.write(incomplete(0));
  expect(await once(call, 'error')).toMatchObject([{ code: Code.DEADLINE_EXCEEDED }]);
});

it('$systemStreamAcl reserves a stream for administrators', async () => {
  const { call } = await scene();
  await call('Streams/Append', setMetadata('{"$acl":"$systemStreamAcl"}'));
  expect((await call('Streams/Read', undefined, READER)).code).toBe(Code.PERMISSION_DENIED);
  expect((await call('Streams/Read')).code).toBe(Code.OK);
});

it('a tombstone does not break the list of persistent subscriptions', async () => {
  const { call } = await scene();
  await call('PersistentSubscriptions/Create');
  await call('Streams/Tombstone');
  expect((await call('PersistentSubscriptions/List', [{}])).code).toBe(Code.OK);
});

it('records that alternate between streams cost look-ups for each stream, not for each record', async () => {
  const { call } = await scene();
  await call('Streams/Append', setMetadata('{}'));
  using acls = vi.spyOn(MemoryStore.prototype, 'metadata');
  using positions = vi.spyOn(MemoryStore.prototype, 'positionOf');
  expect((await call(RECORDS, [{ 1: alternating }], READER)).code).toBe(Code.PERMISSION_DENIED);
  const { answers } = await call(RECORDS, [{ 1: alternating }]);
  expect(await call(RECORDS, [{ 1: alternating }])).toMatchObject({ code: Code.OK, answers });
  expect(acls.mock.calls.length + positions.mock.calls.length).toBeLessThanOrEqual(8);
});

it('records in another order are no repetition', async () => {
  const { call } = await scene();
  await call(RECORDS, [{ 1: alternating }]);
  expect((await call(RECORDS, [{ 1: alternating.toReversed() }])).code).toBe(Code.FAILED_PRECONDITION);
});

it.each([
  [false, 0n],
  [true, undefined],
])('caught-up names no revision that is still to come (stream grows: %s)', async (grows, streamRevision) => {
  const { service, client, call } = await scene();
  await call('Streams/Append');
  const readStream = service.pipeline.readStream.bind(service.pipeline);
  vi.spyOn(service.pipeline, 'readStream').mockImplementation(async function* (read, signal) {
    if (grows && read.streamId === 's') await call(RECORDS);
    yield* readStream(read, signal);
  });
  const fromEnd = encodeFields({ 1: { 1: { 1: { 3: 's' }, 4: {} }, 6: {} } });
  const { answers } = await callMethod(client, 'Streams/Read', [fromEnd], login(ADMIN), 2);
  expect(ReadResp.decode(answers[1] ?? Buffer.of()).content).toMatchObject({ caughtUp: { streamRevision } });
});
