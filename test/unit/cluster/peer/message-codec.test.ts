// Raft messages on the wire: compares the hand-written codec with the generated one, and tests what
// it rejects.
import * as fc from 'fast-check';
import { describe, expect, it } from 'vitest';
import { MessageType } from '../../../../src/raft/messages.ts';
import type { Entry, Message } from '../../../../src/raft/messages.ts';
import { isStoreError } from '../../../../src/domain/errors.ts';
import { RaftMessages } from '../../../../src/wire/gen/graveyar/raft/v1/peer.ts';
import { readMessages } from '../../../../src/cluster/peer/frames/message-reader.ts';
import { encodeMessages, messageSize } from '../../../../src/cluster/peer/frames/message-writer.ts';

const number = fc.oneof(fc.constantFrom(0, 127, 128, 16_383, 16_384, Number.MAX_SAFE_INTEGER), fc.maxSafeNat());
const bytes = fc.uint8Array({ maxLength: 300 });

const ids = fc.array(fc.integer({ min: 1, max: 2 ** 48 }), { maxLength: 4 });
const snapshot = fc.record({
  index: number,
  term: number,
  data: bytes,
  confState: fc.record({
    voters: ids,
    learners: ids,
    votersOutgoing: ids,
    learnersNext: ids,
    autoLeave: fc.boolean(),
  }),
});
const remoteTypes = [
  MessageType.MsgAppResp,
  MessageType.MsgVote,
  MessageType.MsgHeartbeat,
  MessageType.MsgReadIndexResp,
  MessageType.MsgPreVoteResp,
];

/** Any valid message from member 7 to member 9. */
const message: fc.Arbitrary<Message> = fc
  .record({
    term: fc.nat({ max: 1000 }).map((term) => term + 10),
    index: fc.nat({ max: 2 ** 40 }),
    datas: fc.array(bytes, { maxLength: 5 }),
    type: fc.constantFrom(...remoteTypes, MessageType.MsgApp, MessageType.MsgSnap),
    commit: number,
    reject: fc.boolean(),
    rejectHint: number,
    context: bytes,
    snapshot,
  })
  .map(({ datas, snapshot: taken, ...rest }) => ({
    ...rest,
    to: 9,
    from: 7,
    logTerm: 3,
    entries:
      rest.type === MessageType.MsgApp
        ? datas.map((data, at): Entry => ({ type: 0, term: 5 + at, index: rest.index + 1 + at, data }))
        : [],
    snapshot: rest.type === MessageType.MsgSnap ? taken : null,
  }));

function encode(messages: readonly Message[]): Buffer {
  return encodeMessages(messages.map((each) => ({ message: each, size: messageSize(each) })));
}

/** Makes buffers and byte arrays comparable. */
function plain(value: unknown): unknown {
  if (value instanceof Uint8Array) return Buffer.from(value).toString('hex');
  if (Array.isArray(value)) return value.map(plain);
  if (typeof value !== 'object' || value === null) return value;
  return Object.fromEntries(Object.entries(value).map(([key, part]) => [key, plain(part)]));
}

function sample(changes: Partial<Message> = {}): Message {
  return {
    type: MessageType.MsgApp,
    to: 9,
    from: 7,
    term: 4,
    logTerm: 2,
    index: 10,
    entries: [
      { type: 0, term: 3, index: 11, data: Uint8Array.of(1, 2, 3) },
      { type: 1, term: 4, index: 12, data: Uint8Array.of(4) },
    ],
    commit: 8,
    snapshot: null,
    reject: false,
    rejectHint: 0,
    context: new Uint8Array(0),
    ...changes,
  };
}

describe('the codec of Raft messages', () => {
  it('round-trips every message', async () => {
    await fc.assert(
      fc.property(fc.array(message, { maxLength: 4 }), (messages) => {
        expect(plain(readMessages(encode(messages)))).toEqual(plain(messages));
      }),
    );
  });

  it('reads the output of the generated code, and the reverse', async () => {
    await fc.assert(
      fc.property(fc.array(message, { minLength: 1, maxLength: 3 }), (messages) => {
        const decoded = RaftMessages.decode(encode(messages));
        expect(plain(decoded.messages.map((each) => ({ ...each, snapshot: each.snapshot ?? null })))).toEqual(
          plain(messages),
        );
        const again = RaftMessages.encode(decoded).finish();
        expect(plain(readMessages(again))).toEqual(plain(messages));
      }),
    );
  });

  it('returns entry data as a view into the received bytes', () => {
    const wire = encode([sample()]);
    const data = readMessages(wire)[0]?.entries[0]?.data;
    expect(data?.buffer).toBe(wire.buffer);
  });

  it('ignores fields of a later version', () => {
    const later = Buffer.concat([encode([sample()]), Buffer.from([0xa2, 0x06, 2, 1, 2])]);
    expect(plain(readMessages(later))).toEqual(plain([sample()]));
  });

  it('rejects truncated and invalid messages, and has no other failure', async () => {
    const whole = encode([sample(), sample({ context: Uint8Array.of(9, 9) })]);
    let refused = 0;
    for (let length = 1; length < whole.length; length++) {
      try {
        readMessages(whole.subarray(0, length));
      } catch (error) {
        expect(isStoreError(error)).toBe(true);
        refused++;
      }
    }
    expect(refused).toBeGreaterThan(whole.length / 2);
    await fc.assert(
      fc.property(fc.uint8Array({ maxLength: 200 }), fc.nat(), fc.nat({ max: 255 }), (noise, place, byte) => {
        const mutated = Buffer.from(whole);
        mutated[place % mutated.length] = byte;
        for (const input of [noise, mutated]) {
          try {
            readMessages(input);
          } catch (error) {
            expect(isStoreError(error)).toBe(true);
          }
        }
      }),
      { numRuns: 2000 },
    );
  });
});
