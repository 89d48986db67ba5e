/**
 * Sends one snapshot to one member: asks where to begin, streams the records from there, and waits
 * until it has completed. A window limits the unconfirmed bytes, and a transfer without progress is
 * aborted.
 *
 * Invariant: `held` is what this transfer has taken from the memory for snapshots. It takes memory
 * before it asks for a chunk, so only the part of a chunk above the usual size can exceed the
 * limit.
 */
import type { SnapshotChunk, SnapshotSource } from '../transport.ts';
import { StoreError } from '../../domain/errors.ts';
import type { ByteBudget } from '../../lib/flow/byte-budget.ts';
import type { CancelTimer, Clock } from '../../lib/clock.ts';
import { onAbort } from '../../lib/flow/abort.ts';
import { describeDuration } from '../../lib/text/quantities.ts';
import type { Message } from '../../raft/messages.ts';
import { RaftMessage } from '../../wire/gen/graveyar/raft/v1/message.ts';
import { SnapshotProgress, SnapshotStep } from '../../wire/gen/graveyar/raft/v1/peer.ts';
import { asBuffer, decodeRequest } from '../../wire/request-reader.ts';
import type { FrameConnection } from './frames/frame-connection.ts';
import type { Frame } from './frames/frame.ts';
import { FrameKind } from './frames/frame.ts';
import { expect } from './handshake/greeting.ts';
import { SNAPSHOT_CHUNK_MEMORY, SNAPSHOT_STALL_MILLIS, snapshotWindow } from './limits.ts';
import { encodeMessages, messageSize } from './frames/message-writer.ts';

/** A chunk that was sent but not yet confirmed. */
interface OnTheWay {
  readonly end: number;
  readonly bytes: number;
}

/** One transfer. Use it once. */
export class SnapshotSender {
  readonly #connection: FrameConnection;
  readonly #clock: Clock;
  readonly #memory: ByteBudget;
  readonly #onTheWay: OnTheWay[] = [];
  #bytes = 0;
  #held = 0;
  /** The next position that the receiver needs. Null: it has not answered yet. */
  #next: number | null = null;
  #done = false;
  #isWaitingForMemory = false;
  #failure: Error | null = null;
  #wake: () => void = () => undefined;
  #cancelTimer: CancelTimer = () => undefined;

  /**
   * On `connection`, the receiver has accepted a greeting for a snapshot. The caller closes it. All
   * transfers of a member share `memory`.
   */
  constructor(connection: FrameConnection, clock: Clock, memory: ByteBudget) {
    this.#connection = connection;
    this.#clock = clock;
    this.#memory = memory;
  }

  /**
   * Resolves when the receiver has completed. Rejects with a StoreError, the source's error, or the
   * signal's reason.
   */
  async send(message: Message, source: SnapshotSource, signal: AbortSignal): Promise<void> {
    signal.throwIfAborted();
    const forget = onAbort(signal, () => this.#fail(signal.reason as Error));
    this.#connection.keepAlive();
    this.#connection.receive((frame) => {
      this.#answered(frame);
    });
    this.#connection.onClosed((error) => {
      this.#fail(error);
    });
    try {
      this.#watchProgress();
      this.#write({ $case: 'begin', begin: { message: wireMessage(message) } });
      await this.#until(() => this.#next !== null);
      await this.#makeRoom();
      for await (const chunk of source.chunksFrom(this.#next ?? 0)) {
        this.#sendChunk(chunk);
        await this.#until(() => this.#bytes < snapshotWindow(this.#memory.limit));
        await this.#makeRoom();
      }
      this.#write({ $case: 'end', end: {} });
      await this.#until(() => this.#done);
    } finally {
      forget();
      this.#cancelTimer();
      this.#memory.release(this.#held);
      this.#held = 0;
    }
  }

  /** Takes memory for one more chunk, which may have to wait for other transfers. */
  async #makeRoom(): Promise<void> {
    if (!this.#memory.take(SNAPSHOT_CHUNK_MEMORY)) {
      const turn = { granted: false };
      this.#isWaitingForMemory = true;
      this.#watchProgress();
      const cancel = this.#memory.wait(SNAPSHOT_CHUNK_MEMORY, () => {
        turn.granted = true;
        this.#wake();
      });
      try {
        await this.#until(() => turn.granted);
      } catch (error) {
        cancel();
        if (turn.granted) this.#memory.release(SNAPSHOT_CHUNK_MEMORY);
        throw error;
      }
      this.#isWaitingForMemory = false;
      this.#watchProgress();
    }
    this.#held += SNAPSHOT_CHUNK_MEMORY;
  }

  #sendChunk({ bytes, ...chunk }: SnapshotChunk): void {
    this.#onTheWay.push({ end: chunk.endPosition, bytes: bytes.length });
    this.#bytes += bytes.length;
    // Replaces the memory that was taken before the size was known.
    this.#memory.charge(bytes.length);
    this.#memory.release(SNAPSHOT_CHUNK_MEMORY);
    this.#held += bytes.length - SNAPSHOT_CHUNK_MEMORY;
    this.#write({ $case: 'chunk', chunk: { ...chunk, group: asBuffer(bytes) } });
  }

  #write(step: NonNullable<SnapshotStep['step']>): void {
    this.#connection.send(FrameKind.SnapshotStep, SnapshotStep.encode({ step }).finish());
  }

  #answered(frame: Frame): void {
    try {
      const { payload } = expect(frame, FrameKind.SnapshotProgress);
      const { nextPosition, done } = decodeRequest(SnapshotProgress, payload);
      this.#next = nextPosition;
      this.#done = done;
      for (let first = this.#onTheWay[0]; first !== undefined && first.end <= nextPosition; first = this.#onTheWay[0]) {
        this.#bytes -= first.bytes;
        this.#held -= first.bytes;
        this.#memory.release(first.bytes);
        this.#onTheWay.shift();
      }
      this.#watchProgress();
      this.#wake();
    } catch (error) {
      this.#fail(error as Error);
    }
  }

  /** Restarts the time after which the transfer counts as stalled. */
  #watchProgress(): void {
    this.#cancelTimer();
    // Nothing is expected from the receiver: other transfers make progress meanwhile, or fail.
    if (this.#isWaitingForMemory && this.#onTheWay.length === 0) return;
    this.#cancelTimer = this.#clock.setTimer(SNAPSHOT_STALL_MILLIS, () => {
      const reason = `the transfer made no progress for ${describeDuration(SNAPSHOT_STALL_MILLIS)}`;
      this.#fail(new StoreError('NOT_SERVING', reason, { reason }));
    });
  }

  #fail(error: Error): void {
    this.#failure ??= error;
    this.#wake();
  }

  async #until(condition: () => boolean): Promise<void> {
    for (;;) {
      if (this.#failure !== null) throw this.#failure;
      if (condition()) return;
      await new Promise<void>((resolve) => {
        this.#wake = resolve;
      });
    }
  }
}

/**
 * Converts a message to its generated type, by encoding and decoding it. Snapshots are rare, so the
 * cost does not matter.
 */
function wireMessage(message: Message): RaftMessage {
  const size = messageSize(message);
  const batch = encodeMessages([{ message, size }]);
  return RaftMessage.decode(batch.subarray(batch.length - size));
}
