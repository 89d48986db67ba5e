/**
 * Receives a snapshot: applies one chunk at a time, and confirms each with the next position that
 * this member lacks. Chunks that arrive meanwhile wait in the connection, whose flow control holds
 * the sender back. While a large chunk arrives, the same position is confirmed again and again, so
 * that the sender sees the progress.
 */
import type { SnapshotReceiver, TransportReceivers } from '../transport.ts';
import type { ByteBudget } from '../../lib/flow/byte-budget.ts';
import { errorMessage } from '../../lib/error-message.ts';
import { invalidArgument } from '../../domain/validate/validate-text.ts';
import { RaftMessage } from '../../wire/gen/graveyar/raft/v1/message.ts';
import { SnapshotProgress, SnapshotStep } from '../../wire/gen/graveyar/raft/v1/peer.ts';
import type { SnapshotBegin } from '../../wire/gen/graveyar/raft/v1/peer.ts';
import { decodeRequest } from '../../wire/request-reader.ts';
import type { FrameConnection } from './frames/frame-connection.ts';
import { FrameKind } from './frames/frame.ts';
import { expect } from './handshake/greeting.ts';
import { RECORDS_PAYLOAD_MAX, snapshotWindow } from './limits.ts';
import { readMessage } from './frames/message-reader.ts';

/** The pause between two confirmations of one position. It is shorter than that between pings. */
const CONFIRM_MILLIS = 250;

/**
 * Receives one snapshot from the member `from`. Resolves when it is complete, and rejects when the
 * transfer ends early. Counts the chunk that is being applied in `memory`; what waits behind it is
 * at most {@link snapshotWindow}, and one chunk.
 */
export async function receiveSnapshot(
  connection: FrameConnection,
  from: number,
  { snapshots, messages }: Pick<TransportReceivers, 'snapshots' | 'messages'>,
  memory: ByteBudget,
): Promise<void> {
  connection.payloadMax = RECORDS_PAYLOAD_MAX;
  connection.waitingMax = snapshotWindow(memory.limit);
  connection.keepAlive();
  const begin = await nextStep(connection);
  if (begin.$case !== 'begin') throw invalidArgument('begin', 'must come first');
  const receiver = await snapshots.begin(messageOf(begin.begin), from);
  // Abort even while a chunk is being applied.
  const forget = connection.onClosed(({ message }) => {
    receiver.abort(message);
  });
  let end: number;
  try {
    end = await takeAll(connection, receiver, memory, () => messages.receiving?.(from));
  } catch (error) {
    receiver.abort(errorMessage(error));
    throw error;
  } finally {
    forget();
  }
  connection.finish(FrameKind.SnapshotProgress, progress(end, true));
}

/** Resolves with the position after the last event, when the receiver has completed. */
async function takeAll(
  connection: FrameConnection,
  receiver: SnapshotReceiver,
  memory: ByteBudget,
  receiving: () => void,
): Promise<number> {
  let next = receiver.nextPosition;
  connection.send(FrameKind.SnapshotProgress, progress(next, false));
  connection.onPartial = () => {
    receiving();
    if (connection.quietMillis >= CONFIRM_MILLIS) connection.send(FrameKind.SnapshotProgress, progress(next, false));
  };
  for (;;) {
    const step = await nextStep(connection);
    switch (step.$case) {
      case 'begin':
        throw invalidArgument('begin', 'came twice');
      case 'chunk': {
        const { group, ...chunk } = step.chunk;
        memory.charge(group.length);
        try {
          next = await receiver.take({ ...chunk, bytes: group });
        } finally {
          memory.release(group.length);
        }
        connection.send(FrameKind.SnapshotProgress, progress(next, false));
        break;
      }
      case 'end':
        await receiver.complete();
        return next;
    }
  }
}

function progress(nextPosition: number, done: boolean): Uint8Array {
  return SnapshotProgress.encode({ nextPosition, done }).finish();
}

async function nextStep(connection: FrameConnection): Promise<NonNullable<SnapshotStep['step']>> {
  const { payload } = expect(await connection.next(), FrameKind.SnapshotStep);
  const { step } = decodeRequest(SnapshotStep, payload);
  if (step === undefined) throw invalidArgument('step', 'must be set', 'begin, chunk or end');
  return step;
}

function messageOf({ message }: SnapshotBegin): ReturnType<typeof readMessage> {
  if (message === undefined) throw invalidArgument('begin.message', 'must be set');
  return readMessage(RaftMessage.encode(message).finish());
}
