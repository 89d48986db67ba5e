// Canonical requests skip decoding and the validators, so both paths must give identical results.
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import type { Append } from '../../../../../../src/domain/append.ts';
import { appendMemory } from '../../../../../../src/domain/append-size.ts';
import { limits } from '../../../../../../src/domain/limits.ts';
import { decodeAppendEvent } from '../../../../../../src/grpc/native/append/append-request.ts';
import {
  CANONICAL_BYTES_MAX,
  isCanonicalAppend,
} from '../../../../../../src/grpc/native/append/canonical/check-append.ts';
import { markChecked, MESSAGE_CHECKS } from '../../../../../../src/grpc/native/append/canonical/checked-messages.ts';
import { readCanonicalAppend } from '../../../../../../src/grpc/native/append/canonical/read-append.ts';
import { SessionRequest } from '../../../../../../src/grpc/native/append/session-request.ts';
import { defined } from '../../../../../../src/lib/assert.ts';
import { hashIdOf } from '../../../../../../src/storage/record/event-id-hash.ts';
import { encodeGroup } from '../../../../../../src/storage/record/group.ts';
import type { Event } from '../../../../../../src/wire/gen/graveyar/v1/event_store.ts';
import {
  AppendEventRequest,
  AppendSessionRequest,
  EventStoreService,
} from '../../../../../../src/wire/gen/graveyar/v1/event_store.ts';
import { eventId } from '../../../../../support/events.ts';
import { asciiAppendRequest, plainAppend } from '../../../../../support/grpc/append-requests.ts';
import { runs } from '../../../../../support/runs.ts';

const encode = (message: AppendEventRequest): Buffer => Buffer.from(AppendEventRequest.encode(message).finish());
const isCanonical = (wire: Uint8Array): boolean => isCanonicalAppend(wire, 0, wire.length);

/** Everything that the pipeline and the store make of an append. */
function effects(append: Append): unknown {
  const { streamId, events } = defined(append.streams[0], 'a stream');
  const lookedUp = { high: 0, low: 0 };
  // A lookup under another stream number must not leave its hash behind.
  hashIdOf(7, defined(events[0], 'an event'), lookedUp);
  const place = { streamNumber: 2 ** 40, firstRevision: 127, firstPosition: 2 ** 40, createdAt: 1 };
  const { bytes, appends } = encodeGroup([{ streamId, events, ...place }]);
  return [
    plainAppend(append),
    appendMemory(append),
    Buffer.from(bytes).toString('hex'),
    lookedUp,
    appends[0]?.idHashes,
  ];
}

/** Returns whether the request is canonical. Throws if it is, although it is invalid. */
function expectSameEffects(wire: Buffer): boolean {
  // Bytes that would continue the request must not be read.
  const padded = Buffer.concat([Buffer.of(0x12), wire, Buffer.of(0x12, 0x01, 0x61)]);
  const verdict = isCanonicalAppend(padded, 1, 1 + wire.length);
  expect(verdict).toBe(isCanonical(wire));
  if (verdict)
    expect(effects(readCanonicalAppend(padded, 1, 1 + wire.length))).toEqual(effects(decodeAppendEvent(wire)));
  return verdict;
}

const byte = fc.oneof(fc.nat(255), fc.constantFrom(0, 1, 0x0a, 0x12, 0x1a, 0x20, 0x22, 0x24, 0x2a, 0x32, 0x7f, 0x80));
const damages = fc.array(fc.record({ at: fc.nat(), removed: fc.nat(2), added: fc.array(byte, { maxLength: 2 }) }), {
  minLength: 1,
  maxLength: 2,
});

function damaged(wire: Uint8Array, changes: readonly { at: number; removed: number; added: number[] }[]): Buffer {
  const bytes = [...wire];
  for (const { at, removed, added } of changes) bytes.splice(at % bytes.length, removed, ...added);
  return Buffer.from(bytes);
}

const NO_BYTES = Buffer.alloc(0);
const event = (parts: Partial<Event> = {}): Event => {
  return { id: eventId(1), type: 't', data: NO_BYTES, contentType: '', metadata: NO_BYTES, tags: [], ...parts };
};
const request = (events: Event[], streamId = 's'): Buffer => encode({ streamId, events, expectedVersion: undefined });
const numbered = (count: number): string[] => Array.from({ length: count }, (_, at) => eventId(at));

describe('a canonical request', () => {
  it('has the same events, size, record and hashes as when it is decoded', async () => {
    await fc.assert(
      fc.property(asciiAppendRequest, (message) => {
        const { kind } = message.expectedVersion ?? {};
        expect(expectSameEffects(encode(message))).toBe(kind?.$case !== 'revision' || kind.revision < 2 ** 49);
      }),
      { numRuns: runs(200) },
    );
  });

  it('is accepted after a one-byte mutation only if it is still valid', () => {
    const full = event({ data: Buffer.of(1), contentType: 'c', metadata: Buffer.of(2), tags: ['a', 'b'] });
    const expectedVersion = { kind: { $case: 'revision', revision: 300 } } as const;
    const wire = encode({ streamId: 's', events: [full, event({ id: eventId(2) })], expectedVersion });
    let accepted = 0;
    for (let at = 0; at < wire.length; at++) {
      for (let value = 0; value < 256; value++) {
        const changed = damaged(wire, [{ at, removed: 1, added: [value] }]);
        if (isCanonical(changed)) accepted += Number(expectSameEffects(changed));
      }
      expectSameEffects(wire.subarray(0, at));
    }
    expect(accepted).toBeGreaterThan(1_000);
  });

  it('is accepted after random mutations only if it is still valid', async () => {
    await fc.assert(
      fc.property(asciiAppendRequest, damages, (message, changes) => {
        expectSameEffects(damaged(encode({ ...message, events: message.events.slice(0, 2) }), changes));
      }),
      { numRuns: runs(1_000) },
    );
  });

  it.each<[string, number, (size: number) => Buffer]>([
    ['stream id', limits.streamIdBytes, (size) => request([event()], 's'.repeat(size))],
    ['type', limits.eventTypeBytes, (size) => request([event({ type: 't'.repeat(size) })])],
    ['content type', limits.contentTypeBytes, (size) => request([event({ contentType: 'c'.repeat(size) })])],
    ['metadata', limits.metadataBytes, (size) => request([event({ metadata: Buffer.alloc(size) })])],
    ['tag', limits.tagBytes, (size) => request([event({ tags: ['t'.repeat(size)] })])],
    ['number of tags', limits.tagsPerEvent, (size) => request([event({ tags: numbered(size) })])],
    ['size', CANONICAL_BYTES_MAX - 52, (size) => request([event({ data: Buffer.alloc(size) })])],
  ])('keeps to the limit of the %s', (_, limit, make) => {
    expect([expectSameEffects(make(limit)), expectSameEffects(make(limit + 1))]).toEqual([true, false]);
  });

  it.each([2, 16, 17, 32])('falls back on a duplicate id or tag among %i', (count) => {
    const repeating = [...numbered(count - 1), eventId(0)];
    expect(isCanonical(request(numbered(count).map((id) => event({ id }))))).toBe(true);
    expect(isCanonical(request(repeating.map((id) => event({ id }))))).toBe(false);
    expect(isCanonical(request([event({ tags: repeating })]))).toBe(false);
  });

  it('has every length in its shortest form, because records do', () => {
    const wire = request([event()]);
    const longer = Buffer.concat([Buffer.of(0x0a, 1, 0x73, 0x12, 42), wire.subarray(5, -2), Buffer.of(0x81, 0, 0x74)]);
    expect(plainAppend(decodeAppendEvent(longer))).toEqual(plainAppend(decodeAppendEvent(wire)));
    expect(isCanonical(longer)).toBe(false);
  });
});

describe('a message of a session that a worker has checked', () => {
  const check = defined(MESSAGE_CHECKS.get(EventStoreService.appendSession.path), 'a check');

  function read(wire: Buffer): unknown[] {
    const session = new SessionRequest(wire, '');
    const appends: unknown[] = [];
    while (session.next()) {
      const { correlationId, append } = session.read();
      appends.push([correlationId, append instanceof Error ? append : plainAppend(append)]);
    }
    return appends;
  }

  it('is decoded as by the generated code, even after mutations', async () => {
    const listed = fc.record({ correlationId: fc.nat(), append: asciiAppendRequest });
    const messages = fc.array(listed, { minLength: 1, maxLength: 2 }).chain((appends) => {
      const short = appends.map((one) => ({ ...one, append: { ...one.append, events: [event()] } }));
      return fc.constantFrom<AppendSessionRequest>(
        { correlationId: 0, append: undefined, appends: short },
        { ...defined(short[0], 'an append'), appends: [] },
      );
    });
    let checked = 0;
    await fc.assert(
      fc.property(messages, fc.option(damages, { freq: 4 }), (message, changes) => {
        const wire = damaged(AppendSessionRequest.encode(message).finish(), changes ?? []);
        if (!check(wire)) return;
        checked += 1;
        markChecked(wire);
        const { appends, ...single } = AppendSessionRequest.decode(wire);
        const expected = (appends.length > 0 ? appends : [single]).map(({ correlationId, append }) => {
          return [correlationId, plainAppend(decodeAppendEvent(encode(defined(append, 'an append'))))];
        });
        expect(read(wire)).toEqual(expected);
      }),
      { numRuns: 500 },
    );
    expect(checked).toBeGreaterThan(30);
  });
});
