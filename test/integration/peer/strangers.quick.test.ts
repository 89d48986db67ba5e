// What any process may send to the peer port: none of it ends a member, keeps members apart, or
// gets past the handshake.
import { once } from 'node:events';
import type { Socket } from 'node:net';
import * as fc from 'fast-check';
import { describe, expect, it, onTestFinished } from 'vitest';
import { MessageType } from '../../../src/raft/messages.ts';
import { encodeFrame, FrameKind, sealFrame } from '../../../src/cluster/peer/frames/frame.ts';
import { GUEST_PAYLOAD_MAX, PROTOCOL_VERSION } from '../../../src/cluster/peer/limits.ts';
import { encodeMessages, messageSize } from '../../../src/cluster/peer/frames/message-writer.ts';
import { GuestRequest, Proof, Purpose, SnapshotStep } from '../../../src/wire/gen/graveyar/raft/v1/peer.ts';
import { peerCertificates } from '../../support/cluster/peer-certificates.ts';
import { messageOf, startMember, untilConnected } from '../../support/cluster/peer-transports.ts';
import type { RecordedMember } from '../../support/cluster/peer-transports.ts';
import { answerOf, connectFrames, connectTo, helloOf } from '../../support/cluster/stranger.ts';
import { eventually } from '../../support/eventually.ts';
import { TEST_SEED } from '../../support/runs.ts';

/** Asserts that nothing has reached the receivers. */
function expectUntouched({ received, connected, transfers, chunks, adopted, described, fatal }: RecordedMember): void {
  expect({ received, connected, transfers, chunks, adopted, described, fatal }).toEqual({
    received: [],
    connected: [],
    transfers: [],
    chunks: [],
    adopted: [],
    described: [],
    fatal: [],
  });
}

describe('a stranger', () => {
  const heartbeat = messageOf(1, 2, { term: 9, commit: 1_000_000_000 });
  const messages = encodeMessages([{ message: heartbeat, size: messageSize(heartbeat) }]);

  it.each(Object.entries(Purpose).filter(([, purpose]) => purpose !== Purpose.PURPOSE_UNSPECIFIED))(
    'that claims to be a member but does not know the key is refused (%s)',
    async (_, purpose) => {
      const b = await startMember({ id: 2 });
      const connection = await connectFrames(b.peer.address);
      connection.send(FrameKind.Hello, helloOf({ purpose }));
      expect((await connection.next()).kind).toBe(FrameKind.Welcome);
      connection.send(FrameKind.Proof, Proof.encode({ proof: Buffer.alloc(32) }).finish());
      connection.send(FrameKind.Messages, messages);
      expect(answerOf(await connection.next())).toBe('the caller does not know the key of the cluster');
      await eventually('the end', () => connection.end !== null);
      expectUntouched(b);
      expect(b.refused).toEqual(['membership']);
    },
  );

  it('cannot replay the proof of a member', async () => {
    const b = await startMember({ id: 2 });
    const proofs: Buffer[] = [];
    for (let i = 0; i < 2; i += 1) {
      const connection = await connectFrames(b.peer.address);
      connection.send(FrameKind.Hello, helloOf());
      // The same greeting gets a new nonce each time, which the proof must cover.
      proofs.push((await connection.next()).payload);
      connection.close(new Error('seen'));
    }
    expect(proofs[0]).not.toEqual(proofs[1]);
    expectUntouched(b);
  });

  it('that sends records, messages or requests without a greeting is refused', async () => {
    const b = await startMember({ id: 2 });
    const message = { ...messageOf(1, 2, { type: MessageType.MsgSnap }), snapshot: undefined, entries: [] };
    const begin = SnapshotStep.encode({
      step: { $case: 'begin', begin: { message: { ...message, context: Buffer.alloc(0) } } },
    }).finish();
    for (const [kind, payload] of [
      [FrameKind.Messages, messages],
      [FrameKind.SnapshotStep, begin],
      [FrameKind.MemberRequest, Buffer.alloc(0)],
    ] as const) {
      const connection = await connectFrames(b.peer.address);
      connection.send(kind, payload);
      expect(answerOf(await connection.next())).toBe(`the connection began with a frame of kind ${kind}`);
    }
    expectUntouched(b);
    expect(new Set(b.refused)).toEqual(new Set(['protocol']));
  });

  it('may announce no more than a small frame', async () => {
    const b = await startMember({ id: 2 });
    const hello = Buffer.alloc(9 + GUEST_PAYLOAD_MAX + 1);
    const socket = await connectTo(b.peer.address);
    socket.write(sealFrame(FrameKind.Hello, hello).subarray(0, 100));
    await once(socket, 'close');
    expectUntouched(b);
  });

  it('with other protocol versions is told those of both sides, whatever it requests', async () => {
    const b = await startMember({ id: 2 });
    const [older, newer] = [PROTOCOL_VERSION - 1, PROTOCOL_VERSION + 1];
    for (const [protocolVersion, newestVersion, versions] of [
      [older, 0, `version ${older}`],
      [newer, 0, `version ${newer}`],
      [newer, newer + 1, `versions ${newer} to ${newer + 1}`],
    ] as const) {
      const words = `the caller speaks ${versions} of the peer protocol, this member version ${PROTOCOL_VERSION}: update the older one`;
      expect(await answersTo(b.peer.address, { protocolVersion, newestVersion })).toEqual([words, words]);
    }
    expectUntouched(b);
  });

  it('of a later release is understood when it still speaks a version of this one', async () => {
    const b = await startMember({ id: 2 });
    const window = { protocolVersion: PROTOCOL_VERSION, newestVersion: PROTOCOL_VERSION + 3 };
    expect(await answersTo(b.peer.address, window)).toEqual([
      `a frame of kind ${FrameKind.Welcome}`,
      `a frame of kind ${FrameKind.GuestResponse}`,
    ]);
    expectUntouched(b);
  });

  it('that sends random bytes ends only its own connection', async () => {
    const [a, b] = [await startMember({ id: 1 }), await startMember({ id: 2 })];
    a.transport.setPeers([b.peer]);
    await untilConnected(a, b);
    const seed = TEST_SEED;
    const kinds = Object.values(FrameKind);
    const noise = await fc.sample(fc.uint8Array({ maxLength: 300 }), { numRuns: 120, seed });
    await Promise.all(
      noise.map(async (bytes, at) => {
        const socket = await connectTo(b.peer.address);
        socket.resume();
        const kind = kinds[at % kinds.length] ?? FrameKind.Hello;
        if (at % 3 === 1) socket.write(encodeFrame(FrameKind.Hello, helloOf()));
        socket.end(at % 4 === 0 ? bytes : encodeFrame(kind, bytes));
        await once(socket, 'close');
      }),
    );
    expect(b.fatal, `seed ${seed}`).toEqual([]);
    expect(b.received.every(({ from }) => from === 1)).toBe(true);
    await untilConnected(a, b);
  });
});

describe('a thousand silent connections', () => {
  it.each([
    ['without TLS', undefined],
    ['with TLS', peerCertificates.member],
  ])('do not keep members from each other, %s', async (_, tls) => {
    const options = tls === undefined ? {} : { tls };
    const b = await startMember({ id: 2, connectionsMax: 200, ...options });
    const a = await startMember({ id: 1, ...options });
    a.transport.setPeers([b.peer]);
    await untilConnected(a, b);
    const sockets: Socket[] = [];
    onTestFinished(() => {
      for (const socket of sockets) socket.destroy();
    });
    for (let i = 0; i < 1_000; i += 50) {
      sockets.push(...(await Promise.all(Array.from({ length: 50 }, () => connectTo(b.peer.address)))));
    }
    // Both the member that was connected before and a new one from the address of the silent
    // connections get through.
    await untilConnected(a, b);
    const c = await startMember({ id: 3, ...options });
    c.transport.setPeers([b.peer]);
    await untilConnected(c, b);
    expect(a.connections).toEqual(['reached 2', 'reached 2']);
    await eventually('most of them to be closed', () => b.refused.length > 700);
  });
});

/** The answers to a greeting and to a guest's request with these versions. */
async function answersTo(
  address: string,
  window: { readonly protocolVersion: number; readonly newestVersion: number },
): Promise<readonly string[]> {
  const introduce = { $case: 'introduce', introduce: { nonce: Buffer.alloc(32) } } as const;
  const answers: string[] = [];
  for (const frame of [
    encodeFrame(FrameKind.Hello, helloOf(window)),
    encodeFrame(FrameKind.GuestRequest, GuestRequest.encode({ ...window, request: introduce }).finish()),
  ]) {
    const connection = await connectFrames(address);
    connection.sendInPlace(frame[8] as FrameKind, frame);
    answers.push(answerOf(await connection.next()));
  }
  return answers;
}
