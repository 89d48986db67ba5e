// The compatible API at the edges that no SDK for Node reaches: other forms of ids, parts of
// appends, missing fields, limits, and what only clients in other languages ask for.
/* eslint-disable @typescript-eslint/no-deprecated -- clients still send these fields */
import { randomUUID } from 'node:crypto';
import { describe, expect, it } from 'vitest';
import { diskFull, notLeader, notServing } from '../../../src/domain/errors.ts';
import { memberOutdated } from '../../../src/domain/feature-level.ts';
import { kurrentMethods } from '../../../src/grpc/kurrent/methods.ts';
import type {
  AppendReq,
  AppendReq_Options,
  BatchAppendReq,
  ReadResp,
} from '../../../src/wire/gen/bigint/kurrent/v1/streams.ts';
import { WrongExpectedVersion } from '../../../src/wire/gen/bigint/kurrent/v1/shared.ts';
import { eventually } from '../../support/eventually.ts';
import { compatibleService } from '../../support/kurrent/compatible-service.ts';
import { append, batchAppend, headers, proposed, read, streamsClient } from '../../support/kurrent/raw-streams.ts';
import { elect, server } from '../../support/grpc/elected-servers.ts';
import { scriptedPipeline } from '../../support/pipeline/scripted-pipeline.ts';

type Expected = AppendReq_Options['expectedStreamRevision'];

const INVALID_ARGUMENT = 3;
const NOT_FOUND = 5;
const UNAVAILABLE = 14;

const name = (stream: string): { streamName: Buffer } => ({ streamName: Buffer.from(stream) });
const any = { $case: 'any', any: {} } as const;

function optionsOf(stream: string): AppendReq['content'] {
  return { $case: 'options', options: { streamIdentifier: name(stream), expectedStreamRevision: any } };
}

function eventOf(message = proposed(randomUUID())): AppendReq['content'] {
  return { $case: 'proposedMessage', proposedMessage: message };
}

describe('Append', () => {
  it('refuses a call without messages, without options, and events without a type', async () => {
    const { address, server: own } = await compatibleService();
    const client = streamsClient(address);
    expect(await append(client, [])).toMatchObject({ code: INVALID_ARGUMENT });
    expect(await append(client, [eventOf()])).toMatchObject({ code: INVALID_ARGUMENT });
    const untyped = proposed(randomUUID(), { metadata: { type: 'Placed' } });
    expect(await append(client, [optionsOf('s'), eventOf(untyped)])).toMatchObject({
      code: INVALID_ARGUMENT,
      trailers: {
        exception: 'missing-required-metadata-property',
        'required-metadata-properties': 'type,content-type',
      },
    });
    const call = client.append(() => undefined);
    call.on('error', () => undefined);
    call.cancel();
    await eventually('the end of all calls', () => own.liveCalls === 0);
  });

  it('refuses system streams, and more events than an append may have', async () => {
    const { address } = await compatibleService();
    const client = streamsClient(address);
    expect(await append(client, [optionsOf('$users'), eventOf()])).toMatchObject({ code: INVALID_ARGUMENT });
    expect(await append(client, [optionsOf('$$s'), eventOf(), eventOf()])).toMatchObject({ code: INVALID_ARGUMENT });
    const many = Array.from({ length: 10_000 }, () => eventOf());
    const accepted = { result: { success: { currentRevisionOption: { currentRevision: 9_999n } } } };
    expect(await append(client, [optionsOf('s'), ...many])).toMatchObject(accepted);
    expect(await append(client, [optionsOf('s'), ...many, eventOf()])).toMatchObject({ code: INVALID_ARGUMENT });
  });

  it('without events answers with the state of the stream', async () => {
    const client = streamsClient((await compatibleService()).address);
    const missing = { result: { success: { currentRevisionOption: { $case: 'noStream' } } } };
    expect(await append(client, [optionsOf('s')])).toMatchObject(missing);
    await append(client, [optionsOf('s'), eventOf()]);
    const found = { result: { success: { currentRevisionOption: { currentRevision: 0n } } } };
    expect(await append(client, [optionsOf('s')])).toMatchObject(found);
  });

  it('names the leader, or tells that none is known', async () => {
    for (const [error, expected] of [
      [
        notLeader({ leaderId: 1, endpoint: '10.0.0.1:4000' }),
        {
          code: NOT_FOUND,
          details: 'Leader info available',
          trailers: { exception: 'not-leader', 'leader-endpoint-host': '10.0.0.1', 'leader-endpoint-port': '4000' },
        },
      ],
      [notLeader({ leaderId: null, endpoint: null }), { code: UNAVAILABLE }],
      [notServing('the server is stopping'), { code: UNAVAILABLE }],
    ] as const) {
      const pipeline = scriptedPipeline({ append: () => Promise.reject(error) });
      const client = streamsClient((await compatibleService({ pipeline })).address);
      expect(await append(client, [optionsOf('s'), eventOf()])).toMatchObject(expected);
      const batched = await batchAppend(client, [batch(randomUUID(), 's')]);
      expect(batched).toMatchObject({ answers: [], failure: expected });
    }
  });
});

function batch(correlationId: string, stream: string | null, parts: Partial<BatchAppendReq> = {}): BatchAppendReq {
  return {
    correlationId: { value: { $case: 'string', string: correlationId } },
    options:
      stream === null
        ? undefined
        : { streamIdentifier: name(stream), expectedStreamPosition: any, deadlineOption: undefined },
    proposedMessages: [proposed(randomUUID())],
    isFinal: true,
    ...parts,
  };
}

describe('BatchAppend', () => {
  it('takes appends in parts, and answers each in the form of its request', async () => {
    const client = streamsClient((await compatibleService()).address);
    const [one, two] = [randomUUID().toUpperCase(), randomUUID()];
    const structured = { mostSignificantBits: -1n, leastSignificantBits: 7n };
    const numbered = { value: { $case: 'structured', structured } } as const;
    const { answers, failure } = await batchAppend(client, [
      batch(one, 'a', { isFinal: false }),
      batch(two, 'b', { isFinal: false }),
      batch(one.toLowerCase(), null),
      batch('', 'c', { correlationId: numbered }),
      batch(two, null, { isFinal: true, proposedMessages: [] }),
    ]);
    expect(failure).toBeNull();
    const found = answers.map(({ correlationId, streamIdentifier, result }) => [
      correlationId?.value,
      streamIdentifier?.streamName.toString(),
      result?.$case === 'success' ? result.success.currentRevisionOption : result,
    ]);
    expect(found).toEqual([
      [{ $case: 'string', string: one }, 'a', { $case: 'currentRevision', currentRevision: 1n }],
      [numbered.value, 'c', { $case: 'currentRevision', currentRevision: 0n }],
      [{ $case: 'string', string: two }, 'b', { $case: 'currentRevision', currentRevision: 0n }],
    ]);
  });

  it('answers a rejected append with one typed detail, and continues', async () => {
    const client = streamsClient((await compatibleService()).address);
    const ids = [randomUUID(), randomUUID(), randomUUID(), randomUUID()];
    const noStream = { $case: 'noStream', noStream: {} } as const;
    const conflicting = { streamIdentifier: name('s'), expectedStreamPosition: noStream, deadlineOption: undefined };
    const { answers, failure } = await batchAppend(client, [
      batch(ids[0] ?? '', 's'),
      batch(ids[1] ?? '', null, { options: conflicting }),
      batch(ids[2] ?? '', 's', { proposedMessages: [proposed(randomUUID(), { metadata: {} })] }),
      batch(ids[3] ?? '', 's'),
    ]);
    expect(failure).toBeNull();
    const results = new Map(
      answers.map(({ correlationId, result }) => {
        return [correlationId?.value?.$case === 'string' ? correlationId.value.string : '', result];
      }),
    );
    expect(results.get(ids[3] ?? '')).toMatchObject({ success: { currentRevisionOption: { currentRevision: 1n } } });
    const [conflict, invalid] = [results.get(ids[1] ?? ''), results.get(ids[2] ?? '')];
    const detail = conflict?.$case === 'error' ? conflict.error.details : [];
    expect(detail.map(({ typeUrl }) => typeUrl)).toEqual([
      'type.googleapis.com/event_store.client.WrongExpectedVersion',
    ]);
    expect(WrongExpectedVersion.decode(detail[0]?.value ?? new Uint8Array())).toEqual({
      currentStreamRevisionOption: { $case: 'currentStreamRevision', currentStreamRevision: 0n },
      expectedStreamPositionOption: { $case: 'expectedNoStream', expectedNoStream: {} },
    });
    expect(invalid).toMatchObject({
      error: { details: [{ typeUrl: expect.stringMatching(/BadRequest$/) as string }] },
    });
  });

  it.each([
    ['a full disk', diskFull({ member: 'a', path: '/data', freeBytes: 0, neededBytes: 1 })],
    ['an outdated member', memberOutdated(2, 'b')],
  ])('answers %s with the only detail that has a message', async (_, error) => {
    const { address } = await compatibleService({
      pipeline: scriptedPipeline({ append: () => Promise.reject(error) }),
    });
    const { answers } = await batchAppend(streamsClient(address), [batch(randomUUID(), 's')]);
    const details = [{ typeUrl: 'type.googleapis.com/event_store.client.BadRequest' }];
    expect(answers).toMatchObject([{ result: { error: { details, message: error.message } } }]);
  });

  it.each([
    ['MaximumAppendSizeExceeded', '67,108,864 bytes', 's', 5, 13 * 2 ** 20],
    ['MaximumAppendSizeExceeded', '10,000 events', 's', 10_001, 1],
    ['BadRequest', 'are not valid for a metadata stream', '$$s', 2, 1],
  ])('answers %s with "%s"', async (type, text, stream, length, bytes) => {
    const client = streamsClient((await compatibleService()).address);
    const data = Buffer.alloc(bytes);
    const proposedMessages = Array.from({ length }, () => proposed(randomUUID(), { data }));
    const { answers } = await batchAppend(client, [batch(randomUUID(), stream, { proposedMessages })]);
    const details = [{ typeUrl: `type.googleapis.com/event_store.client.${type}` }];
    expect(answers).toMatchObject([
      { result: { error: { details, message: expect.stringContaining(text) as string } } },
    ]);
  });

  it('ends when the first message of an append has no options', async () => {
    const client = streamsClient((await compatibleService()).address);
    expect(await batchAppend(client, [batch(randomUUID(), null)])).toMatchObject({
      failure: { code: INVALID_ARGUMENT },
    });
  });

  it('keeps reading beyond its limit on appends in flight once they are answered', async () => {
    const client = streamsClient((await compatibleService()).address);
    const many = Array.from({ length: 3_000 }, (_, at) => batch(randomUUID(), `s${at % 7}`));
    const { answers, failure } = await batchAppend(client, many);
    expect(failure).toBeNull();
    expect(answers.filter(({ result }) => result?.$case === 'success')).toHaveLength(3_000);
  });
});

describe('Read', () => {
  const stream = (id: string): { $case: 'stream'; stream: object } & Record<string, unknown> => ({
    $case: 'stream',
    stream: { streamIdentifier: name(id), revisionOption: { $case: 'start', start: {} } },
  });
  const kinds = (contents: unknown): unknown =>
    Array.isArray(contents) ? (contents as ReadResp['content'][]).map((content) => content?.$case) : contents;

  it('sends the last revision of a stream only to clients that know it, and ids in the form they want', async () => {
    const client = streamsClient((await compatibleService()).address);
    const id = '00000000-0000-0001-8000-000000000002';
    await append(client, [optionsOf('s'), eventOf(proposed(id)), eventOf()]);
    const count = { $case: 'count', count: 1n } as const;
    const streamOption = stream('s') as never;
    expect(kinds(await read(client, { streamOption, countOption: count }))).toEqual(['event']);
    const uuidOption = { content: { $case: 'structured', structured: {} } } as const;
    const controlOption = { compatibility: 1 };
    const contents = await read(client, { streamOption, countOption: count, uuidOption, controlOption });
    const structured = { mostSignificantBits: 1n, leastSignificantBits: -(2n ** 63n) + 2n };
    expect(contents).toMatchObject([
      { event: { event: { id: { value: { structured } } } } },
      { $case: 'lastStreamPosition', lastStreamPosition: 1n },
    ]);
    expect(kinds(await read(client, { streamOption: stream('missing') as never, controlOption }))).toEqual([
      'streamNotFound',
    ]);
  });

  it('refuses what it does not know, and encodes names in trailers', async () => {
    const client = streamsClient((await compatibleService()).address);
    expect(await read(client, {})).toMatchObject({ code: INVALID_ARGUMENT });
    const regex = { regex: 'a(?!b)', prefix: [] };
    const filter = { filter: { $case: 'streamIdentifier', streamIdentifier: regex }, window: undefined } as const;
    const all = { $case: 'all', all: { allOption: { $case: 'start', start: {} } } } as const;
    const filterOption = { $case: 'filter', filter: { ...filter, checkpointIntervalMultiplier: 1 } } as const;
    expect(await read(client, { streamOption: all, filterOption })).toMatchObject({ code: INVALID_ARGUMENT });
    const options = { streamIdentifier: name('ä b'), expectedStreamRevision: any };
    await append(client, [optionsOf('ä b'), eventOf()]);
    await new Promise((resolve) => client.tombstone({ options }, resolve));
    expect(await read(client, { streamOption: stream('ä b') as never })).toMatchObject({
      details: "Event stream 'ä b' is deleted.",
      trailers: { exception: 'stream-deleted', 'stream-name': '%C3%A4 b' },
    });
  });

  it('accepts metadata of a tombstoned stream, and stores nothing', async () => {
    const service = await compatibleService();
    const client = streamsClient(service.address);
    const set = (expectedStreamRevision: Expected) =>
      append(client, [
        { $case: 'options', options: { streamIdentifier: name('$$s'), expectedStreamRevision } },
        eventOf(proposed(randomUUID(), { metadata: { type: '$metadata', 'content-type': 'application/json' } })),
      ]);
    await set(any);
    await service.client().deleteStream('s', { tombstone: true });
    const stored = () => service.client().readAll({ includeSystem: true }).toArray();
    const before = await stored();
    for (const expected of [any, { $case: 'revision', revision: 0n }] as const)
      expect(await set(expected)).toMatchObject({ result: { $case: 'success' } });
    const deleted = { trailers: { exception: 'stream-deleted' } };
    expect(await read(client, { streamOption: stream('$$s') as never })).toMatchObject(deleted);
    expect(await append(client, [optionsOf('s'), eventOf()])).toMatchObject(deleted);
    expect(await stored()).toEqual(before);
  });

  it('is refused by a follower when the client requires the leader', async () => {
    const [leader, follower] = [await server(), await server(undefined, { more: kurrentMethods })];
    elect(leader, follower);
    const client = streamsClient(follower.address);
    const required = headers({ 'requires-leader': 'True' });
    expect(await read(client, { streamOption: stream('s') as never }, required)).toMatchObject({
      code: NOT_FOUND,
      trailers: { 'leader-endpoint-port': leader.address.split(':')[1] },
    });
  });
});
