// Deliveries are encoded by hand: the generated code must read the same, and so must the SDK.
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { decodeDeliveries } from '../../../../src/client/consumer-groups/delivery.ts';
import type { Settler } from '../../../../src/client/consumer-groups/delivery.ts';
import { encodeDeliveries, readConsume } from '../../../../src/grpc/native/consumer-groups/consume-messages.ts';
import { ConsumeRequest, ConsumeResponse } from '../../../../src/wire/gen/graveyar/v1/consumer_groups.ts';
import { RecordedEvent } from '../../../../src/wire/gen/graveyar/v1/event_store.ts';
import { eventId } from '../../../support/events.ts';

const settler: Settler = {
  acknowledge: () => undefined,
  refuse: () => undefined,
};

const eventMessage = fc.record({
  id: fc.nat().map(eventId),
  type: fc.string({ minLength: 1 }).map((text) => text.toWellFormed()),
  data: fc.uint8Array({ maxLength: 300 }).map((bytes) => Buffer.from(bytes)),
  contentType: fc.constant('application/json'),
  metadata: fc.constant(Buffer.alloc(0)),
  tags: fc.constant<string[]>(['tag']),
  streamId: fc.constant('s'),
  revision: fc.nat(),
  position: fc.nat(),
  createdAt: fc.nat(),
  erased: fc.boolean(),
});
const dispatched = fc.record({
  consumer: fc.constant(1),
  delivery: fc.integer({ min: 1, max: 2 ** 40 }),
  attempt: fc.integer({ min: 1, max: 70_000 }),
  streamId: fc.constant('orders'),
  dueAt: fc.integer({ min: 0, max: 3_600_000 }),
  event: eventMessage,
});

describe('deliveries', () => {
  it('are the same for the generated code and for the SDK', async () => {
    await fc.assert(
      fc.property(fc.array(dispatched, { minLength: 1, maxLength: 5 }), (list) => {
        const now = 1000;
        const parts = list.map((one) => ({
          ...one,
          wasAwaited: false,
          content: RecordedEvent.encode(one.event).finish(),
        }));
        const message = encodeDeliveries(parts, now);
        const { kind } = ConsumeResponse.decode(message);
        const deliveries = list.map(({ event, delivery, attempt, dueAt }) => {
          return { event, id: delivery, attempt, deadlineMillis: Math.max(0, dueAt - now) };
        });
        expect(kind).toEqual({ $case: 'deliveries', deliveries: { deliveries } });
        const read = decodeDeliveries(message, settler)?.map(({ event, id, attempt }) => [event.position, id, attempt]);
        expect(read).toEqual(list.map(({ event, delivery, attempt }) => [event.position, delivery, attempt]));
      }),
    );
  });
});

describe('a request of a consumer', () => {
  const empty: ConsumeRequest = { group: '', consumer: '', credits: 0, acknowledged: [], refused: [], extended: [] };
  const read = (request: Partial<ConsumeRequest>, isFirst = false): unknown =>
    readConsume(ConsumeRequest.encode({ ...empty, ...request }).finish(), isFirst);
  const refusal = (reason: string, retryAfterMillis: number): Partial<ConsumeRequest> => ({
    refused: [{ delivery: 1, reason, action: { $case: 'retryAfterMillis', retryAfterMillis } }],
  });

  it.each([
    ['group', () => read({ group: 'g'.repeat(256) }, true), () => read({ group: 'g'.repeat(257) }, true)],
    ['group', () => read({}), () => read({ group: 'g' })],
    ['group', () => read({ group: 'parked' }, true), () => read({ group: 'g-parked' }, true)],
    ['consumer', () => read({ consumer: 'c'.repeat(256) }), () => read({ consumer: 'c'.repeat(257) })],
    ['consumer_id', () => read({ consumerId: 'c'.repeat(256) }), () => read({ consumerId: 'c'.repeat(257) })],
    ['credits', () => read({ credits: 1_000_000 }), () => read({ credits: 1_000_001 })],
    ['refused[0].reason', () => read(refusal('r'.repeat(1024), 0)), () => read(refusal('r'.repeat(1025), 0))],
  ])('has a limit for %s', (field, allowed, refused) => {
    expect(allowed).not.toThrow();
    expect(refused).toThrow(expect.objectContaining({ details: expect.objectContaining({ field }) as unknown }));
  });

  it('parks an event whose retry would wait more than an hour', () => {
    expect(read(refusal('', 3_600_000))).toMatchObject({ refused: [{ refusal: { kind: 'retry' } }] });
    const reason = expect.stringMatching(/dueAt.*not yet/) as unknown;
    expect(read(refusal('not yet', 3_600_001))).toMatchObject({ refused: [{ refusal: { kind: 'park' }, reason }] });
  });
});

describe('a large request of a consumer', () => {
  const read = (request: Partial<ConsumeRequest>) => () => {
    const empty = { group: '', consumer: '', credits: 0, acknowledged: [], refused: [], extended: [] };
    return readConsume(ConsumeRequest.encode({ ...empty, ...request }).finish(), false);
  };

  it('may refuse all events that it can hold, with the longest reasons', () => {
    const refused = Array.from({ length: 1_000 }, (_, delivery) => ({
      delivery,
      action: undefined,
      reason: 'x'.repeat(1024),
    }));
    expect(read({ refused })().refused).toHaveLength(1_000);
  });

  it('is not decoded beyond a limit', () => {
    expect(read({ acknowledged: new Array<number>(100_000).fill(1) })).toThrow('too many fields');
    const emptyRefusals = Buffer.alloc(100_002, Uint8Array.of(0x2a, 0));
    expect(() => readConsume(emptyRefusals, false)).toThrow('too many fields');
  });
});
