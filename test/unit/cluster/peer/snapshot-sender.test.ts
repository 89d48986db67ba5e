// When the sender of a snapshot gives up, without a network.
import type { Socket } from 'node:net';
import { duplexPair } from 'node:stream';
import { expect, it } from 'vitest';
import type { SnapshotChunk } from '../../../../src/cluster/transport.ts';
import { ByteBudget } from '../../../../src/lib/flow/byte-budget.ts';
import { FrameConnection } from '../../../../src/cluster/peer/frames/frame-connection.ts';
import { FrameKind } from '../../../../src/cluster/peer/frames/frame.ts';
import {
  RECORDS_PAYLOAD_MAX,
  SNAPSHOT_CHUNK_MEMORY,
  SNAPSHOT_STALL_MILLIS,
} from '../../../../src/cluster/peer/limits.ts';
import { SnapshotSender } from '../../../../src/cluster/peer/snapshot-sender.ts';
import { MessageType } from '../../../../src/raft/messages.ts';
import { SnapshotProgress } from '../../../../src/wire/gen/graveyar/raft/v1/peer.ts';
import { messageOf } from '../../../support/cluster/peer-transports.ts';
import { eventually } from '../../../support/eventually.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

/**
 * A transfer of two chunks. The first one is sent and not confirmed, and the second one waits for
 * memory behind another transfer.
 */
async function waitingForMemory() {
  const clock = new ManualClock();
  // The connection has its own clock: it does not notice the silence of the other side.
  const sides = duplexPair().map(
    (side) => new FrameConnection(side as unknown as Socket, new ManualClock(), RECORDS_PAYLOAD_MAX),
  );
  const [own, other] = sides;
  if (own === undefined || other === undefined) throw new Error('a pair has two sides');
  const memory = new ByteBudget('snapshots', 2 * SNAPSHOT_CHUNK_MEMORY);
  memory.charge(SNAPSHOT_CHUNK_MEMORY);
  const source = {
    async *chunksFrom(position: number): AsyncGenerator<SnapshotChunk> {
      memory.wait(SNAPSHOT_CHUNK_MEMORY, () => undefined);
      for (const at of [position, position + 1]) {
        await Promise.resolve();
        const bytes = new Uint8Array(SNAPSHOT_CHUNK_MEMORY);
        yield { firstPosition: at, endPosition: at + 1, bytes, crc: 0, consistentFrom: 0 };
      }
    },
  };
  const answer = (nextPosition: number, done = false): void => {
    other.send(FrameKind.SnapshotProgress, SnapshotProgress.encode({ nextPosition, done }).finish());
  };
  other.receive(() => undefined);
  const snap = messageOf(1, 2, { type: MessageType.MsgSnap });
  const sent = new SnapshotSender(own, clock, memory).send(snap, source, new AbortController().signal);
  answer(0);
  await eventually('it to wait', () => memory.waiting === 2);
  return { clock, memory, answer, sent };
}

it('does not give up while it waits for memory, and the receiver has confirmed everything', async () => {
  const { clock, memory, answer, sent } = await waitingForMemory();
  answer(1);
  await eventually('the other transfer to get the memory', () => memory.waiting === 1);
  clock.advance(2 * SNAPSHOT_STALL_MILLIS);
  memory.release(SNAPSHOT_CHUNK_MEMORY);
  answer(2, true);
  await sent;
});

it('gives up when the receiver stalls, even while it waits for memory', async () => {
  const { clock, memory, sent } = await waitingForMemory();
  clock.advance(2 * SNAPSHOT_STALL_MILLIS);
  await expect(sent).rejects.toThrow(/no progress/);
  expect(memory.waiting).toBe(0);
});
