// The .NET client recognises an error of a multi-stream append only by the reason in its ErrorInfo,
// and other clients by its last detail. No client moves to the leader for such an append.
import { BinaryReader } from '@bufbuild/protobuf/wire';
import { status as Code } from '@grpc/grpc-js';
import { expect, it } from 'vitest';
import { notLeader, notServing } from '../../../../src/domain/errors.ts';
import { limits } from '../../../../src/domain/limits.ts';
import { kurrentMethods } from '../../../../src/grpc/kurrent/methods.ts';
import {
  AppendConsistencyViolationErrorDetails,
  AppendRecordSizeExceededErrorDetails,
  StreamRevisionConflictErrorDetails,
} from '../../../../src/wire/gen/bigint/kurrent/v2/stream_errors.ts';
import { Status } from '../../../../src/wire/gen/google/rpc/status.ts';
import { elect, server } from '../../../support/grpc/elected-servers.ts';
import type { GrpcService } from '../../../support/grpc/grpc-service.ts';
import { compatibleService } from '../../../support/kurrent/compatible-service.ts';
import { headers } from '../../../support/kurrent/raw-streams.ts';
import { callMethod, encodeFields } from '../../../support/kurrent/sample-calls.ts';
import type { Fields } from '../../../support/kurrent/sample-calls.ts';
import { scriptedPipeline } from '../../../support/pipeline/scripted-pipeline.ts';

const SESSION = 'StreamsService/AppendSession';
const RECORDS = 'StreamsService/AppendRecords';
/** Expected states, in the zigzag encoding of sint64. */
const [EXISTS, REVISION_5] = [7, 10];

const record = (data = '{}'): Fields => ({ 3: { 1: 1, 2: 'stirred' }, 4: data });
const part = (stream: string, expected?: number): Fields => ({
  1: stream,
  2: record(),
  ...(expected !== undefined && { 3: expected }),
});
const recordOf = (stream: string, data?: string): Fields => ({ ...record(data), 5: stream });
const check = (stream: string, expected: number): Fields => ({ 1: { 1: stream, 2: expected } });

async function call(service: GrpcService, method: string, ...requests: Fields[]) {
  const leaderOnly = headers({ 'requires-leader': 'true' });
  const { code, metadata } = await callMethod(service.raw().client, method, requests.map(encodeFields), leaderOnly);
  const [status] = metadata.get('grpc-status-details-bin');
  const [info, typed] = status instanceof Buffer ? Status.decode(status).details : [];
  const reader = new BinaryReader(info?.value ?? Buffer.alloc(0));
  const nextText = () => reader.uint32() > 0 && reader.string();
  const reason = info?.typeUrl === 'type.googleapis.com/google.rpc.ErrorInfo' && [nextText(), nextText()].join(' in ');
  const type = typed?.typeUrl.split('.').at(-1);
  return { code, reason, type, detail: typed?.value ?? Buffer.alloc(0), trailers: metadata.getMap() };
}

it('a deleted stream keeps its revision in a conflict, and its recreation changes its metadata', async () => {
  const service = await compatibleService();
  const own = service.client();
  for (const stream of ['a', 'b']) {
    await own.append(stream, [{ type: 't' }]);
    await own.deleteStream(stream);
  }
  const { detail } = await call(service, SESSION, part('a', REVISION_5));
  expect(StreamRevisionConflictErrorDetails.decode(detail)).toMatchObject({ actualRevision: 0n });
  await call(service, SESSION, part('a'));
  await call(service, RECORDS, { 1: recordOf('b') });
  for (const stream of ['a', 'b']) expect(await own.streamMetadata(stream)).toMatchObject({ revision: 1 });
});

async function storeWithTombstone() {
  const service = await compatibleService();
  await call(service, 'Streams/Tombstone', { 1: { 1: { 3: 'gone' }, 4: {} } });
  return service;
}

it.each([
  ['STREAM_REVISION_CONFLICT in streams', 'StreamRevisionConflict', SESSION, [part('s', REVISION_5)]],
  ['STREAM_TOMBSTONED in streams', 'StreamTombstoned', SESSION, [part('gone')]],
  ['STREAM_ALREADY_IN_APPEND_SESSION in streams', 'StreamAlreadyInAppendSession', SESSION, [part('s'), part('s')]],
  [
    'APPEND_CONSISTENCY_VIOLATION in streams',
    'AppendConsistencyViolation',
    RECORDS,
    [{ 1: recordOf('s'), 2: check('t', EXISTS) }],
  ],
  ['BAD_REQUEST in server', undefined, RECORDS, [{ 1: recordOf('') }]],
])('an error has the reason %s', async (reason, type, method, requests) => {
  const answer = await call(await storeWithTombstone(), method, ...requests);
  expect(answer).toMatchObject({ reason, type: type && `${type}ErrorDetails` });
});

it.each([
  ['no check', [check('a', EXISTS)], { checkIndex: 2, expectedState: -2n }],
  ['a check', [check('a', EXISTS), check('gone', REVISION_5)], { checkIndex: 1, expectedState: 5n }],
])('records for a tombstoned stream with %s are a violation', async (_, checks, { checkIndex, expectedState }) => {
  const request = { 1: [recordOf('a'), recordOf('b'), recordOf('gone')], 2: checks };
  const { detail } = await call(await storeWithTombstone(), RECORDS, request);
  expect(AppendConsistencyViolationErrorDetails.decode(detail).violations).toMatchObject([
    { checkIndex, type: { streamState: { stream: 'gone', expectedState, actualState: -6n } } },
  ]);
});

it('"stream exists" holds for a stream with only metadata', async () => {
  const service = await compatibleService();
  const event = { 1: { 2: crypto.randomUUID() }, 4: '{}' };
  const kinds = [
    { 1: 'type', 2: '$metadata' },
    { 1: 'content-type', 2: 'application/json' },
  ];
  await call(service, 'Streams/Append', { 1: { 1: { 3: '$$s' }, 4: {} } }, { 2: { ...event, 2: kinds } });
  expect(await call(service, RECORDS, { 1: recordOf('t'), 2: check('s', EXISTS) })).toMatchObject({ code: Code.OK });
  expect(await call(service, SESSION, part('s', EXISTS))).toMatchObject({ code: Code.OK });
});

it('a record and a transaction that are too large have their own errors', async () => {
  const service = await compatibleService();
  const metadataBytes = '{"$schema.name":"stirred","$schema.format":"Json"}'.length;
  const largest = 'x'.repeat(limits.eventBytes - metadataBytes);
  expect(await call(service, RECORDS, { 1: recordOf('s', largest) })).toMatchObject({ code: Code.OK });
  const { reason, detail } = await call(service, RECORDS, { 1: { ...recordOf('s', `${largest}x`), 1: 'id-1' } });
  expect([reason, AppendRecordSizeExceededErrorDetails.decode(detail)]).toEqual([
    'APPEND_RECORD_SIZE_EXCEEDED in streams',
    { stream: 's', recordId: 'id-1', size: limits.eventBytes + 1, maxSize: limits.eventBytes },
  ]);
  const parts = ['a', 'b', 'c', 'd'].map((stream) => ({ 1: stream, 2: record(largest) }));
  expect(await call(service, SESSION, ...parts)).toMatchObject({
    code: Code.ABORTED,
    reason: 'APPEND_TRANSACTION_SIZE_EXCEEDED in streams',
  });
});

it('an unavailable server gives a reason, and a former leader also the trailers that clients follow', async () => {
  const refusing = async (error: Error) => {
    const service = await compatibleService({ pipeline: scriptedPipeline({ append: () => Promise.reject(error) }) });
    return call(service, SESSION, part('s'));
  };
  expect(await refusing(notServing('it stops'))).toMatchObject({ reason: 'SERVER_NOT_READY in server' });
  expect(await refusing(notLeader({ leaderId: 1, endpoint: '127.0.0.1:9' }))).toMatchObject({
    reason: 'NOT_LEADER_NODE in server',
    trailers: { exception: 'not-leader', 'leader-endpoint-host': '127.0.0.1', 'leader-endpoint-port': '9' },
  });
});

it('a follower forwards multi-stream appends, although the client asks for the leader', async () => {
  const leader = await server(undefined, { more: kurrentMethods });
  const follower = await server(undefined, { more: kurrentMethods });
  elect(leader, follower);
  expect(await call(follower, SESSION, part('s'))).toMatchObject({ code: Code.OK });
  expect(await call(follower, RECORDS, { 1: recordOf('s') })).toMatchObject({ code: Code.OK });
  expect([leader.appends, follower.appends]).toEqual([2, 0]);
});
