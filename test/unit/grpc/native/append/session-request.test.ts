// The messages of sessions: single appends and lists, read one by one.
import { randomUUID } from 'node:crypto';
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { StoreError } from '../../../../../src/domain/errors.ts';
import { LARGE_REQUEST_BYTES } from '../../../../../src/grpc/native/append/prepared-events.ts';
import { SessionRequest } from '../../../../../src/grpc/native/append/session-request.ts';
import type { SessionAppend } from '../../../../../src/grpc/native/append/session-request.ts';
import { AppendSessionRequest, AppendTransactionRequest } from '../../../../../src/wire/gen/graveyar/v1/event_store.ts';
import { appendRequest, expectedAppend, plainAppend } from '../../../../support/grpc/append-requests.ts';

const single = (fields: Partial<AppendSessionRequest>): Buffer =>
  Buffer.from(AppendSessionRequest.encode({ correlationId: 0, append: undefined, appends: [], ...fields }).finish());

async function readAll(message: Uint8Array, prefix = ''): Promise<SessionAppend[]> {
  const request = new SessionRequest(message, prefix);
  const appends: SessionAppend[] = [];
  while (request.next()) appends.push(request.isLarge ? await request.readLarge() : request.read());
  return appends;
}

function plain({ correlationId, append }: SessionAppend): unknown {
  if (append instanceof Error) throw append;
  return { correlationId, append: plainAppend(append) };
}

const event = { id: randomUUID(), type: 't', contentType: '', metadata: Buffer.alloc(0), tags: [] };
const append = { streamId: 's', events: [{ ...event, data: Buffer.alloc(0) }], expectedVersion: undefined };

describe('a message of a session', () => {
  it('is decoded as by the generated code, single or as a list', async () => {
    const listed = fc.record({ correlationId: fc.maxSafeNat(), append: appendRequest });
    await fc.assert(
      fc.property(fc.array(listed, { minLength: 1, maxLength: 5 }), async (appends) => {
        const expected = appends.map(({ correlationId, append: message }) => {
          return { correlationId, append: [expectedAppend(message)] };
        });
        const [first] = appends;
        expect((await readAll(single({ ...first }))).map(plain)).toEqual(expected.slice(0, 1));
        expect((await readAll(single({ appends }))).map(plain)).toEqual(expected);
      }),
    );
  });

  it('may have large appends among small ones', async () => {
    const large = { ...append, events: [{ ...event, data: Buffer.alloc(LARGE_REQUEST_BYTES, 7) }] };
    const appends = [append, large, append].map((each, correlationId) => ({ correlationId, append: each }));
    const read = await readAll(single({ appends }));
    expect(read.map(plain)).toEqual(
      appends.map((each) => ({ ...each, append: [expectedAppend({ ...each.append, createdAt: undefined })] })),
    );
    expect((await readAll(single({ correlationId: 4, append: large }))).map(plain)).toHaveLength(1);
  });

  it('may have fields of later versions in any place', async () => {
    const later = Buffer.from([0xc2, 0x3e, 0x02, 0x68, 0x69, 0xc8, 0x3e, 0x05]);
    for (const message of [single({ correlationId: 3, append }), single({ appends: [{ correlationId: 3, append }] })]) {
      const read = await readAll(Buffer.concat([later, message, later]));
      expect(read.map(({ correlationId }) => correlationId)).toEqual([3]);
    }
  });

  it('returns the error of an append that breaks a rule, and then the next append', async () => {
    const noKind = { ...append, expectedVersion: { kind: undefined } };
    const broken = [undefined, { ...append, streamId: '' }, noKind, append];
    const appends = broken.map((each, correlationId) => ({ correlationId, append: each }));
    const fields = (read: SessionAppend[]): unknown[] =>
      read.map(({ append: each }) => (each instanceof StoreError ? (each.details as { field: string }).field : null));
    expect(fields(await readAll(single({ appends })))).toEqual(['append', 'stream_id', 'expected_version', null]);
    for (const [at, field] of ['append', 'append.stream_id', 'append.expected_version', null].entries()) {
      expect(fields(await readAll(single({ correlationId: 1, append: broken[at] }), 'append.'))).toEqual([field]);
    }
    expect(fields(await readAll(Buffer.alloc(0)))).toEqual(['append']);
  });

  it('is rejected when it has both forms, or ends too early', async () => {
    const list = single({ appends: [{ correlationId: 1, append }] });
    const one = single({ correlationId: 1, append });
    for (const both of [Buffer.concat([list, one]), Buffer.concat([one, list])]) {
      await expect(readAll(both)).rejects.toMatchObject({ details: { field: 'appends' } });
    }
    for (let length = 1; length < list.length; length++) {
      await expect(readAll(list.subarray(0, length)), `first ${length} bytes`).rejects.toThrow(StoreError);
    }
  });
});

describe('a transaction in a list', () => {
  function ofBytes(bytes: number): AppendTransactionRequest {
    const withData = (length: number): AppendTransactionRequest => ({
      appends: [{ ...append, events: [{ ...event, data: Buffer.alloc(length) }] }],
      condition: undefined,
      imports: [],
      deletions: [],
    });
    return withData(2 * bytes - AppendTransactionRequest.encode(withData(bytes)).finish().length);
  }

  it('is taken below 64 KiB, and refused from there on without harm to its neighbours', async () => {
    const sizes = [LARGE_REQUEST_BYTES, LARGE_REQUEST_BYTES - 1];
    const appends = sizes.map((bytes, at) => ({ correlationId: at, append: undefined, transaction: ofBytes(bytes) }));
    expect(await readAll(single({ appends }))).toMatchObject([
      {
        append: {
          message:
            'transaction: has 65,536 bytes; allowed: 65,535 bytes in an append session; send a larger transaction with AppendTransaction',
        },
      },
      { correlationId: 1, isTransaction: true, append: { streams: [{ streamId: 's' }] } },
    ]);
  });

  it('is refused together with an append', async () => {
    const [read] = await readAll(single({ appends: [{ correlationId: 1, append, transaction: ofBytes(1000) }] }));
    expect(read?.append).toMatchObject({ code: 'INVALID_ARGUMENT', details: { field: 'transaction' } });
  });
});
