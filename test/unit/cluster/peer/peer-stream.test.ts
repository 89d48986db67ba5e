// A stream to one member, without a network.
import type { Socket } from 'node:net';
import { duplexPair } from 'node:stream';
import { expect, it } from 'vitest';
import { FrameConnection } from '../../../../src/cluster/peer/frames/frame-connection.ts';
import { FrameKind } from '../../../../src/cluster/peer/frames/frame.ts';
import { PeerStream } from '../../../../src/cluster/peer/peer-stream.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

it('survives an invalid frame that arrived before it was ready', async () => {
  const clock = new ManualClock();
  const [own, other] = duplexPair().map((side) => new FrameConnection(side as unknown as Socket, clock, 100));
  if (own === undefined || other === undefined) throw new Error('a pair has two sides');
  other.send(FrameKind.Accepted, Buffer.alloc(0));
  other.send(FrameKind.Failure, Buffer.from([0xff]));
  await own.next();
  // The second frame waits in the connection.
  await new Promise(setImmediate);
  const lost = Promise.withResolvers<string>();
  const stream = new PeerStream({
    connect: () => Promise.resolve(own),
    clock,
    bounds: { count: 1, bytes: 1 },
    keptWhileAway: 0,
    onReady: () => undefined,
    onLost: (_, how) => {
      lost.resolve(how);
    },
    onDropped: () => undefined,
  });
  expect(await lost.promise).toBe('broken');
  stream.close();
});
