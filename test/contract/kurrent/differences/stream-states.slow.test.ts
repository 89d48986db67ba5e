// What KurrentDB answers for streams that are missing, emptied, deleted or have only metadata, and
// for the expected revision that the .NET client sends for "no stream".
import { randomUUID } from 'node:crypto';
import { status as Code } from '@grpc/grpc-js';
import { describe, expect, it } from 'vitest';
import { limits } from '../../../../src/domain/limits.ts';
import { compatibleService } from '../../../support/kurrent/compatible-service.ts';
import { append, batchAppend, proposed, read, streamsClient } from '../../../support/kurrent/raw-streams.ts';

const NONE = 2n ** 64n - 1n;
const ANY = { $case: 'any', any: {} } as const;
const EXISTS = { $case: 'streamExists', streamExists: {} } as const;
const NO_STREAM = { $case: 'noStream', noStream: {} } as const;
const at = (revision: bigint) => ({ $case: 'revision', revision }) as const;
type Expected = typeof ANY | typeof EXISTS | typeof NO_STREAM | ReturnType<typeof at>;

const name = (stream: string) => ({ streamName: Buffer.from(stream) });
const events = (count: number) => Array.from({ length: count }, () => proposed(randomUUID()));
const stored = (revision: number) => ({
  result: { success: { currentRevisionOption: { currentRevision: BigInt(revision) } } },
});

async function store() {
  const client = streamsClient((await compatibleService()).address);
  const write = (stream: string, expected: Expected, messages = events(1)) =>
    append(client, [
      { $case: 'options', options: { streamIdentifier: name(stream), expectedStreamRevision: expected } },
      ...messages.map((proposedMessage) => ({ $case: 'proposedMessage', proposedMessage }) as const),
    ]);
  const batch = async (stream: string, expected: Expected, proposedMessages = events(1)) => {
    const expectedStreamPosition =
      expected.$case === 'revision'
        ? ({ $case: 'streamPosition', streamPosition: expected.revision } as const)
        : expected;
    const options = { streamIdentifier: name(stream), expectedStreamPosition, deadlineOption: undefined };
    const correlationId = { value: { $case: 'string', string: randomUUID() } } as const;
    return (await batchAppend(client, [{ correlationId, options, proposedMessages, isFinal: true }])).answers[0];
  };
  const remove = (method: 'delete' | 'tombstone', stream: string, expected: Expected = ANY) =>
    new Promise((resolve) => {
      const options = { streamIdentifier: name(stream), expectedStreamRevision: expected };
      client[method]({ options }, (error) =>
        resolve(error === null ? 'done' : { ...error.metadata.getMap(), message: error.details }),
      );
    });
  const setMetadata = (stream: string, document: object, expected: Expected = ANY) => {
    const metadata = { type: '$metadata', 'content-type': 'application/json' };
    const data = Buffer.from(JSON.stringify(document));
    return write(`$$${stream}`, expected, [proposed(randomUUID(), { metadata, data })]);
  };
  /** The messages of a read, as the .NET client asks for it. */
  const messages = async (stream: string, { from = 0n, backwards = false, count = 100n } = {}) => {
    const revisionOption = backwards ? ({ $case: 'end', end: {} } as const) : at(from);
    const answers = await read(client, {
      streamOption: { $case: 'stream', stream: { streamIdentifier: name(stream), revisionOption } },
      readDirection: backwards ? 1 : 0,
      countOption: { $case: 'count', count },
      // eslint-disable-next-line @typescript-eslint/no-deprecated -- the .NET client still sends it
      controlOption: { compatibility: 1 },
    });
    if ('trailers' in answers) return answers.trailers;
    return answers.map((answer) => {
      if (answer?.$case === 'firstStreamPosition') return `first ${answer.firstStreamPosition}`;
      if (answer?.$case === 'lastStreamPosition') return `last ${answer.lastStreamPosition}`;
      if (answer?.$case !== 'event') return answer?.$case;
      return stream.startsWith('$$') ? String(answer.event.event?.data) : Number(answer.event.event?.streamRevision);
    });
  };
  return { write, batch, remove, setMetadata, messages };
}

it.each(['delete', 'tombstone'] as const)(
  'a conflict of %s names the deletion, and what it expected',
  async (method) => {
    const { write, remove } = await store();
    await write('a', ANY);
    for (const revision of [1n, 2n ** 53n - 1n, 2n ** 53n + 1n, 2n ** 63n - 1n]) {
      for (const [stream, actual] of Object.entries({ a: 0, missing: -1 })) {
        expect(await remove(method, stream, at(revision))).toMatchObject({
          'expected-version': String(revision),
          message: `Delete failed due to WrongExpectedVersion. Stream: ${stream}, Expected version: ${revision}, Actual version: ${actual}`,
        });
      }
    }
    // SDKs parse the trailer as a signed number of 64 bits.
    expect(await remove(method, 'a', at(2n ** 63n))).toMatchObject({ 'expected-version': String(2n ** 63n - 1n) });
  },
);

describe('the revision 2^64 - 1', () => {
  it('means "no stream" in every write', async () => {
    const { write, batch, remove, setMetadata } = await store();
    expect(await write('a', at(NONE))).toMatchObject(stored(0));
    expect(await batch('b', at(NONE))).toMatchObject(stored(0));
    expect(await setMetadata('a', {}, at(NONE))).toMatchObject(stored(0));
    expect(await remove('tombstone', 'c', at(NONE))).toBe('done');
    for (const method of ['delete', 'tombstone'] as const)
      expect(await remove(method, 'a', at(NONE))).toMatchObject({ 'expected-version': '-1', 'actual-version': '0' });
    await remove('delete', 'a');
    expect(await write('a', at(NONE))).toMatchObject(stored(1));
  });

  it('is the only large revision with that meaning, and a conflict repeats each exactly', async () => {
    const { write, batch } = await store();
    await write('used', ANY);
    for (const [stream, revision] of [
      ['used', NONE],
      ['new', NONE - 1n],
      ['new', 2n ** 63n - 1n],
      ['new', 2n ** 53n - 1n],
    ] as const) {
      expect(await write(stream, at(revision))).toMatchObject({
        result: { wrongExpectedVersion: { expectedRevisionOption: { expectedRevision: revision } } },
      });
      expect(await batch(stream, at(revision))).toMatchObject({
        result: { error: { code: Code.ALREADY_EXISTS } },
        expectedStreamPosition: { streamPosition: revision },
      });
    }
  });
});

it.each([
  ['used', at(0n), { currentRevision2060: 2n }, { expectedRevision2060: 0n }],
  ['used', NO_STREAM, { currentRevision2060: 2n }, { expectedRevision2060: NONE }],
  ['new', EXISTS, { $case: 'noStream2060' }, { $case: 'streamExists2060' }],
])('a conflict on the %s stream fills the fields of old clients (%#)', async (stream, expected, current, wanted) => {
  const { write } = await store();
  await write('used', ANY, events(3));
  expect(await write(stream, expected)).toMatchObject({
    result: { wrongExpectedVersion: { currentRevisionOption2060: current, expectedRevisionOption2060: wanted } },
  });
});

it('"stream exists" holds for a stream with only metadata, and reports a deleted stream as such', async () => {
  const { write, batch, remove, setMetadata } = await store();
  for (const stream of ['a', 'b', 'c']) await setMetadata(stream, { owner: 'ann' });
  expect(await write('a', EXISTS, [])).toMatchObject({ result: { $case: 'success' } });
  expect(await write('a', EXISTS)).toMatchObject(stored(0));
  expect(await remove('delete', 'b', EXISTS)).toBe('done');
  expect(await remove('tombstone', 'c', EXISTS)).toBe('done');
  await remove('delete', 'a');
  const trailers = { exception: 'stream-deleted', 'stream-name': 'a' };
  expect(await write('a', EXISTS)).toMatchObject({ trailers });
  expect(await write('a', EXISTS, [])).toMatchObject({ trailers });
  expect(await remove('tombstone', 'a', EXISTS)).toMatchObject(trailers);
  expect(await batch('a', EXISTS)).toMatchObject({ result: { error: { code: Code.NOT_FOUND } } });
});

it.each([
  ['events', 1, false],
  ['only metadata', 0, false],
  ['metadata since its deletion', 1, true],
])('deleting a stream with %s clears its metadata, except the ACL', async (_, count, isDeleted) => {
  const { write, remove, setMetadata, messages } = await store();
  await write('s', ANY, events(count));
  if (isDeleted) await remove('delete', 's');
  await setMetadata('s', { $maxCount: 1, owner: 'ann', $acl: { $r: 'ann' } });
  expect(await remove('delete', 's')).toBe('done');
  const metadata = await messages('$$s', { backwards: true, count: 1n });
  expect(metadata).toContain(`{"$acl":{"$r":"ann"}${count === 0 ? '' : ',"$tb":9223372036854775807'}}`);
  // Nothing is left to clear, so a repeated deletion stores nothing.
  expect(await remove('delete', 's')).toBe('done');
  expect(await messages('$$s', { backwards: true, count: 1n })).toEqual(metadata);
  expect(await messages('s')).toEqual(['streamNotFound']);
  await write('s', NO_STREAM, events(2));
  expect(await messages('s')).toEqual([count, count + 1, `last ${count + 1}`]);
});

it('a read tells the last revision of an emptied stream, and the first one after a long gap', async () => {
  const { write, setMetadata, messages } = await store();
  await write('s', ANY, events(34));
  await setMetadata('s', { $tb: 32 });
  expect(await messages('s')).toEqual(['first 32', 32, 33, 'last 33']);
  expect(await messages('s', { from: 1n })).toEqual([32, 33, 'last 33']);
  await setMetadata('s', { $tb: 34 });
  expect(await messages('s')).toEqual(['first 34', 'last 33']);
  expect(await messages('s', { from: 34n })).toEqual(['last 33']);
  expect(await messages('s', { backwards: true })).toEqual(['last 33']);
});

it('an append that stores nothing has the position of the newest event', async () => {
  const { write, batch, remove, setMetadata } = await store();
  const endingAt = (commitPosition: bigint) => ({
    result: { success: { positionOption: { position: { commitPosition, preparePosition: commitPosition } } } },
  });
  for (const send of [write, batch]) expect(await send('s', ANY, [])).toMatchObject(endingAt(0n));
  expect(await write('other', ANY, events(2))).toMatchObject(endingAt(2n));
  for (const send of [write, batch]) expect(await send('s', NO_STREAM, [])).toMatchObject(endingAt(2n));
  await remove('tombstone', 'other');
  const unstored = await setMetadata('other', {});
  expect(unstored).toMatchObject(endingAt(3n));
  expect(unstored).toMatchObject({ result: { success: { currentRevisionOption: { $case: 'noStream' } } } });
});

it('a conflict names the last revision of a deleted stream', async () => {
  const { write, remove } = await store();
  await write('s', ANY, events(3));
  await remove('delete', 's');
  for (const count of [0, 1]) {
    expect(await write('s', at(1n), events(count))).toMatchObject({
      result: { wrongExpectedVersion: { currentRevisionOption: { currentRevision: 2n } } },
    });
  }
});

it.each([
  ['any version', ANY],
  ['no stream', NO_STREAM],
  ['the last revision', at(0n)],
])('an append that expects %s and recreates a stream adds one revision to its metadata', async (_, expected) => {
  const { write, batch, remove, messages } = await store();
  for (const [stream, send] of Object.entries({ a: write, b: batch })) {
    await write(stream, ANY);
    await remove('delete', stream);
    expect(await send(stream, expected)).toMatchObject(stored(1));
    await write(stream, ANY);
    expect(await messages(`$$${stream}`, { backwards: true, count: 1n })).toEqual(['{"$tb":1}', 'last 1']);
    expect(await messages(stream)).toEqual([1, 2, 'last 2']);
  }
});

it('the error for the metadata of a tombstoned stream names the metadata stream', async () => {
  const { remove, messages } = await store();
  await remove('tombstone', 's');
  expect(await messages('$$s')).toMatchObject({ exception: 'stream-deleted', 'stream-name': '$$s' });
});

it('an event that is too large fails with the error that clients know', async () => {
  const { write, batch } = await store();
  const sized = (bytes: number) => [proposed(randomUUID(), { data: Buffer.alloc(bytes) })];
  expect(await write('s', ANY, sized(limits.eventBytes))).toMatchObject(stored(0));
  expect(await write('s', ANY, sized(limits.eventBytes + 1))).toMatchObject({
    trailers: { exception: 'maximum-append-size-exceeded', 'maximum-append-size': String(limits.eventBytes) },
  });
  expect(await batch('s', ANY, sized(limits.eventBytes + 1))).toMatchObject({
    result: { error: { details: [{ typeUrl: 'type.googleapis.com/event_store.client.MaximumAppendSizeExceeded' }] } },
  });
});
