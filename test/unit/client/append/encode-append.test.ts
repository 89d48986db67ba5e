// The SDK encodes appends by hand. The result must match the generated code for all fields.
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { encodeAppend } from '../../../../src/client/append/encode-append.ts';
import { AppendEventRequest } from '../../../../src/wire/gen/graveyar/v1/event_store.ts';

const text = fc.oneof(
  fc.string({ unit: 'grapheme', maxLength: 10 }),
  fc.constantFrom(
    '',
    'x'.repeat(63),
    'x'.repeat(64),
    'x'.repeat(65),
    'x'.repeat(127),
    'x'.repeat(128),
    '🎉'.repeat(40),
  ),
);
const bytes = fc
  .oneof(fc.integer({ min: 0, max: 20 }), fc.constantFrom(127, 128, 16_383, 16_384))
  .map((length) => Buffer.alloc(length, 'data'));
const event = fc.record({
  id: text,
  type: text,
  data: bytes,
  contentType: text,
  metadata: bytes,
  tags: fc.array(text, { maxLength: 3 }),
});
const expectedVersion = fc.constantFrom(
  undefined,
  { kind: { $case: 'any' as const, any: {} } },
  { kind: { $case: 'noStream' as const, noStream: {} } },
  { kind: { $case: 'streamExists' as const, streamExists: {} } },
  { kind: { $case: 'revision' as const, revision: 0 } },
  { kind: { $case: 'revision' as const, revision: Number.MAX_SAFE_INTEGER } },
);

const time = fc.option(fc.maxSafeNat(), { nil: undefined });

it('writes the same bytes as the generated code', async () => {
  await fc.assert(
    fc.property(text, fc.array(event, { maxLength: 4 }), expectedVersion, time, (streamId, events, expected, at) => {
      const message = { streamId, events, expectedVersion: expected, createdAt: at };
      const encoded = encodeAppend(message);
      expect(Buffer.from(encoded).equals(AppendEventRequest.encode(message).finish())).toBe(true);
    }),
  );
});
