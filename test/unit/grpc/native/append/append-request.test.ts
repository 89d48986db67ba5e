// Decoding append requests: it agrees with the generated code, and is strict where that is not.
import { randomUUID } from 'node:crypto';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { StoreError } from '../../../../../src/domain/errors.ts';
import {
  decodeAppendEvent,
  readAppendEvent,
  readAppendTransaction,
} from '../../../../../src/grpc/native/append/append-request.ts';
import { EVENT_PATHS, prepareEvents } from '../../../../../src/grpc/native/append/prepared-events.ts';
import { AppendEventRequest, AppendTransactionRequest } from '../../../../../src/wire/gen/graveyar/v1/event_store.ts';
import { appendRequest, expectedAppend, plainAppend } from '../../../../support/grpc/append-requests.ts';

function rejection(run: () => unknown): StoreError<'INVALID_ARGUMENT'> {
  try {
    run();
  } catch (error) {
    if (error instanceof StoreError && error.is('INVALID_ARGUMENT')) return error;
    throw error;
  }
  throw new Error('it was accepted');
}

const good = {
  id: randomUUID(),
  type: 't',
  data: Buffer.alloc(0),
  contentType: '',
  metadata: Buffer.alloc(0),
  tags: [],
};

describe('append requests', () => {
  it('have a time only outside of a transaction', () => {
    const timed = { streamId: 's', events: [good], expectedVersion: undefined, createdAt: 7 };
    expect(readAppendEvent(AppendEventRequest.encode(timed).finish()).streams[0]?.createdAt).toBe(7);
    const transaction = { appends: [timed], condition: undefined, imports: [], deletions: [] };
    const error = rejection(() => readAppendTransaction(AppendTransactionRequest.encode(transaction).finish()));
    expect(error.details.field).toBe('appends[0].created_at');
  });

  it.each([
    { condition: { all: true, query: undefined } },
    { deletions: [{ streamId: 'other', id: randomUUID(), tombstone: false, expectedVersion: undefined }] },
  ])('are refused as a sequence with %j', (more) => {
    const appends = [{ streamId: 's', events: [good], expectedVersion: undefined }];
    const sequence = { appends, sequence: true, imports: [], deletions: [], condition: undefined, ...more };
    const error = rejection(() => readAppendTransaction(AppendTransactionRequest.encode(sequence).finish()));
    expect(error.details.field).toBe('sequence');
  });

  it('are decoded like by the generated code', async () => {
    await fc.assert(
      fc.property(appendRequest, fc.option(fc.maxSafeNat(), { nil: undefined }), (message, createdAt) => {
        const decoded = plainAppend(readAppendEvent(AppendEventRequest.encode({ ...message, createdAt }).finish()));
        expect(decoded).toEqual([{ ...expectedAppend(message), createdAt }]);
      }),
      { numRuns: 300 },
    );
  });

  it('are decoded the same way in a transaction', async () => {
    await fc.assert(
      fc.property(appendRequest, (single) => {
        const message = { ...single, missedEvents: undefined };
        const other = { ...message, streamId: `${message.streamId}2` };
        const both = AppendTransactionRequest.encode({
          appends: [message, other],
          condition: undefined,
          imports: [],
          deletions: [],
        }).finish();
        expect(plainAppend(readAppendTransaction(both))).toEqual([expectedAppend(message), expectedAppend(other)]);
      }),
      { numRuns: 100 },
    );
  });

  it('accept fields of later versions', () => {
    const known = AppendEventRequest.encode({ streamId: 's', events: [good], expectedVersion: undefined }).finish();
    const unknown = Buffer.from([0xc2, 0x3e, 0x02, 0x68, 0x69, 0xc8, 0x3e, 0x05]);
    expect(readAppendEvent(Buffer.concat([unknown, known, unknown])).streams[0]?.streamId).toBe('s');
  });

  it('are rejected at every truncation, never decoded in part', () => {
    const whole = AppendEventRequest.encode({
      streamId: 'stream',
      events: [good],
      expectedVersion: undefined,
    }).finish();
    for (let length = 0; length < whole.length; length++) {
      expect(() => readAppendEvent(whole.subarray(0, length)), `first ${length} bytes`).toThrow(StoreError);
    }
    expect(readAppendEvent(whole).streams).toHaveLength(1);
  });

  it('are rejected when a text field is not UTF-8, short or long', () => {
    const fields = (value: Buffer): Record<string, Buffer> => ({
      stream_id: Buffer.concat([Buffer.of(10, value.length), value]),
      id: nested(Buffer.concat([Buffer.of(10, value.length), value])),
      type: nested(Buffer.concat([Buffer.of(18, value.length), value])),
      content_type: nested(Buffer.concat([Buffer.of(34, value.length), value])),
      tags: nested(Buffer.concat([Buffer.of(50, value.length), value])),
    });
    for (const bad of [
      Buffer.of(0xff),
      Buffer.of(0xed, 0xa0, 0x80),
      Buffer.concat([Buffer.alloc(60, 97), Buffer.of(0xc3)]),
    ]) {
      for (const [field, message] of Object.entries(fields(bad))) {
        expect(rejection(() => readAppendEvent(message)).message, field).toContain('is not valid UTF-8');
      }
    }
    const replacement = Buffer.from('\ufffd'.repeat(20));
    const streamId = Buffer.concat([Buffer.of(10, replacement.length), replacement]);
    const events = nested(Buffer.concat([Buffer.of(10, 36), Buffer.from(good.id), Buffer.of(18, 1, 97)]));
    expect(readAppendEvent(Buffer.concat([streamId, events])).streams[0]?.streamId).toBe('\ufffd'.repeat(20));
  });

  it('are rejected with the field path when a oneof is not set or a number is too large', () => {
    const empty = { streamId: 's', events: [good], expectedVersion: { kind: undefined } };
    expect(rejection(() => readAppendEvent(AppendEventRequest.encode(empty).finish())).details.field).toBe(
      'expected_version',
    );
    const huge = Buffer.from([26, 11, 32, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0xff, 0x01]);
    expect(rejection(() => readAppendEvent(huge)).message).toContain('above 9007199254740991');
  });

  it('are rejected when a nested message exceeds its parent', () => {
    const inner = Buffer.of(18, 4, 10, 36, 1, 1);
    expect(rejection(() => readAppendEvent(inner)).message).toContain('not a valid protobuf message');
    const event = Buffer.of(18, 3, 10, 2, 97, 98, 10, 1, 115);
    expect(rejection(() => readAppendEvent(event)).message).toContain('extends beyond its message');
  });
});

function nested(event: Buffer): Buffer {
  return Buffer.concat([Buffer.of(18, event.length), event]);
}

describe('events that were prepared', () => {
  const outcome = (read: () => unknown): unknown => {
    try {
      return read();
    } catch (error) {
      return (error as Error).message;
    }
  };

  it('make no difference to the result, or to the error of a damaged request', async () => {
    const damage = fc.option(fc.record({ at: fc.nat(), to: fc.nat(255) }), { nil: null });
    let prepared = 0;
    await fc.assert(
      fc.property(appendRequest, appendRequest, damage, async (first, second, damaged) => {
        const wires = [
          { read: decodeAppendEvent, path: EVENT_PATHS.append, wire: AppendEventRequest.encode(first).finish() },
          {
            read: readAppendTransaction,
            path: EVENT_PATHS.transaction,
            wire: AppendTransactionRequest.encode({
              appends: [first, second],
              condition: undefined,
              imports: [],
              deletions: [],
            }).finish(),
          },
        ];
        for (const { read, path, wire } of wires) {
          if (damaged !== null) wire[damaged.at % wire.length] = damaged.to;
          const events = await prepareEvents(wire, path);
          prepared += events.checked.size;
          expect(outcome(() => read(wire, events))).toEqual(outcome(() => read(wire)));
        }
      }),
    );
    expect(prepared).toBeGreaterThan(100);
  });
});
