/**
 * Random append requests, and the domain objects that they stand for.
 */
import * as fc from 'fast-check';
import type { AppendParts } from '../../../src/domain/append.ts';
import type { AppendEventRequest, ExpectedVersion } from '../../../src/wire/gen/graveyar/v1/event_store.ts';

const bytes = fc
  .oneof(fc.uint8Array(), fc.uint8Array({ maxLength: 300, size: 'max' }))
  .map((value) => Buffer.from(value));
const version: fc.Arbitrary<ExpectedVersion | undefined> = fc.oneof(
  fc.constant(undefined),
  fc.constantFrom<ExpectedVersion>(
    { kind: { $case: 'any', any: {} } },
    { kind: { $case: 'noStream', noStream: {} } },
    { kind: { $case: 'streamExists', streamExists: {} } },
  ),
  fc.maxSafeNat().map((revision): ExpectedVersion => ({ kind: { $case: 'revision', revision } })),
);

function requestsWith(unit: 'grapheme' | 'grapheme-ascii', eventsMax: number) {
  const text = fc.string({ unit, minLength: 1, maxLength: 40, size: 'medium' });
  const clean = text.filter(
    (value) => !/[\p{Cc}]/u.test(value) && value.isWellFormed() && Buffer.byteLength(value) <= 256,
  );
  const event = fc.record({
    id: fc.uuid(),
    type: clean,
    data: bytes,
    contentType: fc.constantFrom('', 'application/json'),
    metadata: bytes,
    tags: fc.uniqueArray(clean, { maxLength: 4 }),
  });
  return fc.record({
    streamId: clean.filter((id) => !id.startsWith('$')),
    events: fc.uniqueArray(event, { minLength: 1, maxLength: eventsMax, size: 'max', selector: ({ id }) => id }),
    expectedVersion: version,
    missedEvents: fc.constantFrom(undefined, undefined, true),
    store: fc.option(fc.record({ clusterId: clean.filter((id) => Buffer.byteLength(id) <= 128), lineage: fc.uuid() }), {
      nil: undefined,
      freq: 2,
    }),
  });
}

/** Valid AppendEventRequest messages whose text is ASCII. */
export const asciiAppendRequest = requestsWith('grapheme-ascii', 20);
/** Valid AppendEventRequest messages. */
export const appendRequest = fc.oneof(requestsWith('grapheme', 5), requestsWith('grapheme-ascii', 5));

const kinds = { any: 'any', noStream: 'no-stream', streamExists: 'stream-exists', revision: 'revision' } as const;

/** What the server must make of the message. */
export function expectedAppend(message: AppendEventRequest): object {
  const { kind } = message.expectedVersion ?? {};
  const expectedVersion =
    kind?.$case === 'revision' ? { kind: 'revision', revision: kind.revision } : { kind: kinds[kind?.$case ?? 'any'] };
  return {
    streamId: message.streamId,
    events: message.events.map((each) => ({ ...each, data: hex(each.data), metadata: hex(each.metadata) })),
    expectedVersion,
    ...(message.missedEvents === true ? { missedEvents: true } : {}),
    ...(message.store === undefined ? {} : { store: message.store }),
  };
}

function hex(value: Uint8Array): string {
  return Buffer.from(value).toString('hex');
}

/** A decoded append in a form that can be compared with {@link expectedAppend}. */
export function plainAppend(append: AppendParts): object[] {
  return append.streams.map((stream) => ({
    ...stream,
    events: stream.events.map(({ id, type, data, contentType, metadata, tags }) => {
      return { id, type, data: hex(data), contentType, metadata: hex(metadata), tags };
    }),
  }));
}
