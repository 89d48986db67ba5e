// The copier of events against the generated encoder.
import fc from 'fast-check';
import { expect, it } from 'vitest';
import { MessageBuffer } from '../../../../src/grpc/kurrent/message-buffer.ts';
import { EventCopier } from '../../../../src/grpc/kurrent/read/event-copier.ts';
import { Positions } from '../../../../src/grpc/kurrent/values/position.ts';
import { eventMessage } from '../../../../src/grpc/kurrent/read/recorded-event.ts';
import { eventLength, writeEvent } from '../../../../src/record/write-event.ts';
import { ReadResp } from '../../../../src/wire/gen/bigint/kurrent/v1/streams.ts';

const name = fc
  .string({ minLength: 1, maxLength: 60, size: 'max', unit: 'binary' })
  .filter((text) => !text.startsWith('$'));
const bytes = fc.uint8Array({ maxLength: 200, size: 'max' });
const number = fc.oneof(fc.nat(200), fc.integer({ min: 0, max: 2 ** 52 }));
const events = fc.record({
  ...{
    streamId: name,
    type: name,
    data: bytes,
    metadata: bytes,
    revision: number,
    position: number,
    createdAt: number,
  },
  id: fc.oneof(
    fc.uuid(),
    fc.constantFrom('00000000-0000-0000-0000-000000000080', 'ffffffff-ffff-ffff-0000-000080000000'),
  ),
  contentType: fc.constantFrom('', 'application/json', 'application/jsom'),
  sourcePosition: fc.option(fc.record({ commit: number, prepare: number }), { nil: undefined }),
  tags: fc.array(name, { maxLength: 2 }),
});

const positions = new Positions([{ parent: { clusterId: 'c', lineage: 'l' }, position: 1000, at: 1001 }]);

it.each([true, false])('a copied event equals a converted one (ids as numbers: %s)', (structured) => {
  const copier = new EventCopier({ structured, positions });
  fc.assert(
    fc.property(events, (event) => {
      const place = { ...event, streamIdLength: Buffer.byteLength(event.streamId) };
      const wire = Buffer.alloc(3 + eventLength(event, place));
      const out = new MessageBuffer();
      expect(copier.copy(wire, 3, writeEvent(wire, 3, event, place), out)).toBe(true);
      const { length } = out;
      const framed = Buffer.from(out.take());
      expect(framed.readUInt32BE(1)).toBe(length - 5);
      const position = { $case: 'commitPosition', commitPosition: BigInt(positions.ofEvent(event).commit) };
      expect(ReadResp.decode(framed.subarray(5)).content).toEqual({
        $case: 'event',
        event: { event: eventMessage(event, structured, positions), position },
      });
    }),
  );
});
