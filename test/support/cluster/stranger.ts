/**
 * An attacker who can reach the peer port and knows everything except the cluster's key. Speaks the
 * peer protocol by hand.
 */
import { createConnection } from 'node:net';
import type { Socket } from 'node:net';
import { systemClock } from '../../../src/lib/clock.ts';
import { parseHostPort } from '../../../src/runtime/net/host-port.ts';
import { FrameConnection } from '../../../src/cluster/peer/frames/frame-connection.ts';
import type { Frame } from '../../../src/cluster/peer/frames/frame.ts';
import { FrameKind } from '../../../src/cluster/peer/frames/frame.ts';
import { PROTOCOL_VERSION } from '../../../src/cluster/peer/limits.ts';
import { Failure, Hello, Purpose } from '../../../src/wire/gen/graveyar/raft/v1/peer.ts';

const ANSWER_MAX = 1024 * 1024;

/** Opens a connection without sending anything. Rejects with the system's error. */
export function connectTo(address: string): Promise<Socket> {
  const place = parseHostPort(address);
  if (place === null) throw new Error(`not an address: ${address}`);
  return new Promise((resolve, reject) => {
    const socket = createConnection(place, () => {
      socket.off('error', reject).on('error', () => undefined);
      resolve(socket);
    });
    socket.once('error', reject);
  });
}

/** Opens a connection that can send frames. */
export async function connectFrames(address: string): Promise<FrameConnection> {
  return new FrameConnection(await connectTo(address), systemClock, ANSWER_MAX);
}

/** The Hello of member 1 of cluster `c` to member 2. */
export function helloOf(changes: Partial<Hello> = {}): Uint8Array {
  return Hello.encode({
    protocolVersion: PROTOCOL_VERSION,
    newestVersion: 0,
    purpose: Purpose.PURPOSE_CONTROL,
    clusterId: 'c',
    from: 1,
    to: 2,
    startId: 'forged',
    peerAddress: 'one:1',
    nonce: Buffer.alloc(32, 7),
    ...changes,
  }).finish();
}

/** The message of a Failure; for other frames, their kind. */
export function answerOf({ kind, payload }: Frame): string {
  return kind === FrameKind.Failure ? Failure.decode(payload).message : `a frame of kind ${kind}`;
}
