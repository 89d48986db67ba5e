// The copier of events against the generated decoders.
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import type { RecordedEvent } from '../../../../src/domain/event.ts';
import { EventMessages } from '../../../../src/grpc/kurrent/read/event-messages.ts';
import { Positions, wirePosition } from '../../../../src/grpc/kurrent/values/position.ts';
import { writeUuid } from '../../../../src/wire/kurrent/uuid.ts';
import type { CallerPipeline } from '../../../../src/pipeline/event-pipeline.ts';
import { eventLength, writeEvent } from '../../../../src/storage/record/write-event.ts';
import { ReadResp as Delivery } from '../../../../src/wire/gen/bigint/kurrent/v1/persistentsubscriptions.ts';
import { ReadResp } from '../../../../src/wire/gen/bigint/kurrent/v1/streams.ts';

// ASCII has the characters that JSON escapes.
const name = fc
  .constantFrom('binary', 'binary-ascii')
  .chain((unit) => fc.string({ minLength: 1, maxLength: 60, size: 'max', unit }))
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

const forms = fc.record({
  structured: fc.boolean(),
  resolveLinks: fc.boolean(),
  derived: fc.constantFrom(null, '$ce-a', '$et-ä'),
});

function expected(event: RecordedEvent, structured: boolean) {
  return {
    id: structured ? writeUuid(event.id) : { value: { $case: 'string', string: event.id } },
    streamIdentifier: { streamName: Buffer.from(event.streamId) },
    streamRevision: BigInt(event.revision),
    ...wirePosition(positions.ofEvent(event)),
    metadata: {
      type: event.type,
      'content-type': event.contentType === 'application/json' ? event.contentType : 'application/octet-stream',
      created: String(BigInt(event.createdAt) * 10n),
    },
    customMetadata: Buffer.from(event.metadata),
    data: Buffer.from(event.data),
  };
}

function linkTo(event: RecordedEvent, streamId: string): RecordedEvent {
  const data = Buffer.from(`${event.revision}@${event.streamId}`);
  const revision = positions.write(event.position);
  const $o = streamId.startsWith('$ce-') ? event.streamId : undefined;
  const metadata = Buffer.from(JSON.stringify({ $o, $causedBy: event.id }));
  return { ...event, streamId, revision, type: '$>', contentType: '', data, metadata };
}

it('the generated decoders read a copied event, its link in a view, and its retries', async () => {
  await fc.assert(
    fc.property(events, forms, fc.option(fc.nat(300), { nil: undefined }), (event, form, retries) => {
      const place = { ...event, streamIdLength: Buffer.byteLength(event.streamId) };
      const wire = Buffer.alloc(3 + eventLength(event, place));
      const { signal } = new AbortController();
      const out = new EventMessages({ pipeline: {} as CallerPipeline, form: { ...form, positions }, signal });
      expect(out.addStored(wire, 3, writeEvent(wire, 3, event, place), retries)).toBeNull();
      const framed = Buffer.from(out.take());
      expect(framed.readUInt32BE(1)).toBe(framed.length - 5);
      const plain = expected(event, form.structured);
      const link = form.derived === null ? undefined : expected(linkTo(event, form.derived), form.structured);
      expect((retries === undefined ? ReadResp : Delivery).decode(framed.subarray(5)).content).toEqual({
        $case: 'event',
        event: {
          ...(form.resolveLinks ? { event: plain, link } : { event: link ?? plain }),
          position: { $case: 'commitPosition', commitPosition: BigInt(positions.ofEvent(event).commit) },
          count: retries === undefined ? undefined : { $case: 'retryCount', retryCount: retries },
        },
      });
    }),
  );
});
