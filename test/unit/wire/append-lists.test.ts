// The lists of sessions, written by hand, agree with the generated code.
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { decodeAnswers, encodeAnswers } from '../../../src/wire/lists/append-answers.ts';
import { encodeList } from '../../../src/wire/lists/requests.ts';
import {
  AppendEventRequest,
  AppendSessionRequest,
  AppendSessionResponse,
} from '../../../src/wire/gen/graveyar/v1/event_store.ts';
import type { SessionAnswer } from '../../../src/wire/gen/graveyar/v1/event_store.ts';
import { appendRequest } from '../../support/grpc/append-requests.ts';

const number = fc.oneof(fc.constant(0), fc.maxSafeNat(), fc.nat(300));
const success = fc.record({
  firstRevision: number,
  lastRevision: number,
  firstPosition: number,
  lastPosition: number,
  duplicate: fc.boolean(),
});
const status = fc.uint8Array({ maxLength: 300 }).map((bytes) => Buffer.from(bytes));
const failure = fc.record({ code: fc.nat(16), message: fc.string({ unit: 'grapheme' }), status });
const singleAnswer = fc.record({
  correlationId: number,
  result: fc.oneof(
    success.map((value) => ({ $case: 'success', success: value }) as const),
    failure.map((value) => ({ $case: 'failure', failure: value }) as const),
  ),
});
const deletions = fc.array(fc.record({ position: number }));
const transaction = fc.record({ appends: fc.array(success), deletions });
const answer: fc.Arbitrary<SessionAnswer> = fc.oneof(
  singleAnswer,
  fc.record({
    correlationId: number,
    result: transaction.map((value) => ({ $case: 'transaction', transaction: value }) as const),
  }),
);
const plain = (answers: readonly SessionAnswer[]): unknown => JSON.parse(JSON.stringify(answers));

describe('the lists of a session', () => {
  it('of appends are encoded as by the generated code', async () => {
    await fc.assert(
      fc.property(fc.array(fc.record({ correlationId: number, append: appendRequest })), (appends) => {
        const listed = appends.map(({ correlationId, append }) => {
          return { correlationId, request: AppendEventRequest.encode(append).finish() };
        });
        const decoded = AppendSessionRequest.decode(encodeList(listed));
        expect(decoded).toMatchObject({ correlationId: 0, append: undefined });
        expect(JSON.stringify(decoded.appends)).toBe(JSON.stringify(appends));
      }),
    );
  });

  it('of answers are encoded and decoded as by the generated code', async () => {
    await fc.assert(
      fc.property(fc.array(answer, { minLength: 1 }), (answers) => {
        const bytes = encodeAnswers(answers);
        expect(plain(AppendSessionResponse.decode(bytes).answers)).toEqual(plain(answers));
        expect(plain(decodeAnswers(bytes))).toEqual(plain(answers));
      }),
    );
  });

  it('of answers may have fields of later versions, and fail when they are cut off', () => {
    const result = { firstRevision: 1, lastRevision: 2, firstPosition: 300, lastPosition: 301, duplicate: true };
    const one = { correlationId: 5, result: { $case: 'success', success: result } } as const;
    const bytes = encodeAnswers([one, one]);
    const later = Buffer.from([0xc2, 0x3e, 0x02, 0x68, 0x69, 0xc8, 0x3e, 0x05]);
    expect(decodeAnswers(Buffer.concat([bytes, later]))).toEqual([one, one]);
    const half = bytes.length / 2;
    for (let length = 1; length < bytes.length; length++) {
      if (length === half) continue;
      expect(() => decodeAnswers(bytes.subarray(0, length)), `first ${length} bytes`).toThrow(RangeError);
    }
  });
});
