/**
 * A socket that carries frames in both directions, and detects when the other side is gone.
 *
 * Invariants: frames are delivered one at a time and in order, and never while the connection is
 * paused or after it has ended. Listeners learn of the end exactly once. Frames that cannot be
 * delivered yet are buffered here, because a socket that is not read does not report its end. When
 * the buffer is full, TCP's flow control holds the sender back.
 */
import type { Socket } from 'node:net';
import type { CancelTimer, Clock } from '../../../lib/clock.ts';
import { onAbort } from '../../../lib/flow/abort.ts';
import { describeDuration } from '../../../lib/text/quantities.ts';
import { encodeFrame, FrameKind, FrameReader, sealFrame } from './frame.ts';
import type { Frame } from './frame.ts';

/** An idle side sends a ping at this interval. */
const PING_MILLIS = 1_000;
/**
 * After this long without a byte, the other side or the network has failed. A long election timeout
 * raises this limit.
 */
const SILENCE_MILLIS = 3_000;
/**
 * The limit on silence while a large frame is in transit. It is longer, because a saturated link
 * loses packets, and a new connection would have to send the whole frame again.
 */
const BULK_SILENCE_MILLIS = 8_000;

/**
 * Limit of the buffer: as many bytes as this number of frames of maximum length. One frame may
 * exceed it.
 */
const WAITING_FRAMES = 4;
/** The default of {@link FrameConnection.waitingMax}. */
const WAITING_BYTES = 16 * 1024 * 1024;

const PING = encodeFrame(FrameKind.Ping, new Uint8Array(0));
const nothing = (): void => undefined;

export class FrameConnection {
  /** Limit on the bytes of frames that wait to be delivered. One frame may exceed it. */
  waitingMax = WAITING_BYTES;
  /** Called when bytes have arrived that leave a frame incomplete. It must not throw. */
  onPartial: () => void = nothing;
  readonly #socket: Socket;
  readonly #clock: Clock;
  readonly #reader: FrameReader;
  readonly #silenceMillis: number;
  #waiting: Frame[] = [];
  #waitingBytes = 0;
  #receive: ((frame: Frame) => void) | null = null;
  readonly #closed = new Set<(error: Error) => void>();
  #end: Error | null = null;
  #cancelWatch: CancelTimer = nothing;
  #heardAt: number;
  #sentAt: number;

  /**
   * Takes ownership of a connected socket. Delivers nothing before {@link receive} is called. A
   * broken connection starts an election, so no silence within `electionMillis` ends it.
   */
  constructor(socket: Socket, clock: Clock, payloadMax: number, electionMillis = 0) {
    this.#socket = socket;
    this.#clock = clock;
    this.#reader = new FrameReader(payloadMax);
    // The last ping can be an interval older than the other side's failure.
    this.#silenceMillis = Math.max(SILENCE_MILLIS, electionMillis + PING_MILLIS);
    this.#heardAt = clock.monotonicMillis();
    this.#sentAt = this.#heardAt;
    socket.on('data', (chunk: Buffer) => {
      this.#arrived(chunk);
    });
    socket.on('error', (error) => {
      this.close(error);
    });
    socket.on('close', () => {
      this.close(new Error('the other side closed the connection'));
    });
  }

  /** Limit on the payload of received frames, in bytes. Applies from the next frame on. */
  set payloadMax(bytes: number) {
    this.#reader.payloadMax = bytes;
  }

  get remoteAddress(): string {
    return this.#socket.remoteAddress ?? '';
  }

  /** How long this side has sent nothing. */
  get quietMillis(): number {
    return this.#clock.monotonicMillis() - this.#sentAt;
  }

  /** Why the connection ended. Null while it is open. */
  get end(): Error | null {
    return this.#end;
  }

  /**
   * Delivers frames to `take` until the next call of this method; null pauses. Pings are not
   * delivered. An error that `take` throws ends the connection.
   */
  receive(take: ((frame: Frame) => void) | null): void {
    this.#receive = take;
    if (take === null) return;
    try {
      this.#deliver();
    } catch (error) {
      this.close(error as Error);
    }
  }

  /**
   * Calls `closed` once with the reason when the connection ends, or at once if it has ended.
   * Returns a function that removes the listener.
   */
  onClosed(closed: (error: Error) => void): () => void {
    if (this.#end !== null) closed(this.#end);
    else this.#closed.add(closed);
    return () => {
      this.#closed.delete(closed);
    };
  }

  /**
   * Resolves with the next frame, and pauses the connection after it. Rejects when the connection
   * ends, or with the signal's reason.
   */
  next(signal?: AbortSignal): Promise<Frame> {
    const { promise, resolve, reject } = Promise.withResolvers<Frame>();
    const forget = this.onClosed(reject);
    const forgetAbort = onAbort(signal, () => reject(signal?.reason as Error));
    this.receive((frame) => {
      this.receive(null);
      resolve(frame);
    });
    return promise.finally(() => {
      forget();
      forgetAbort();
    });
  }

  /**
   * Sends a frame. Calls `taken` when the operating system has accepted it, and never if the
   * connection ends before.
   */
  send(kind: FrameKind, payload: Uint8Array, taken?: () => void): void {
    this.#write(encodeFrame(kind, payload), taken);
  }

  /**
   * Like {@link send}, but without a copy: `bytes` begins with room for the frame's head, followed
   * by the payload.
   */
  sendInPlace(kind: FrameKind, bytes: Buffer, taken?: () => void): void {
    this.#write(sealFrame(kind, bytes), taken);
  }

  /** Starts to send pings, and to close the connection when nothing arrives for some seconds. */
  keepAlive(): void {
    this.#watch(this.#clock.monotonicMillis());
  }

  /**
   * Sends a last frame, then closes the connection. Does not wait long for the frame to be sent.
   */
  finish(kind: FrameKind, payload: Uint8Array): void {
    if (this.#end !== null) return;
    this.#socket.end(encodeFrame(kind, payload));
    const cancel = this.#clock.setTimer(SILENCE_MILLIS, () => {
      this.#socket.destroy();
    });
    this.#socket.once('close', cancel);
    this.#stop(new Error('the connection was finished'));
    // Read and drop what still arrives: closing with unread bytes resets the connection, and could
    // lose the last frame.
    this.#socket.resume();
  }

  /** Closes the connection at once. */
  close(error: Error): void {
    if (this.#end === null) this.#stop(error);
    this.#socket.destroy();
  }

  #stop(error: Error): void {
    this.#end = error;
    this.#receive = null;
    this.#waiting = [];
    this.#waitingBytes = 0;
    this.#cancelWatch();
    for (const closed of [...this.#closed]) closed(error);
    this.#closed.clear();
  }

  #write(bytes: Buffer, taken: () => void = nothing): void {
    if (this.#end !== null) return;
    this.#sentAt = this.#clock.monotonicMillis();
    this.#socket.write(bytes, (error) => {
      if (error == null && this.#end === null) taken();
    });
  }

  #arrived(chunk: Buffer): void {
    this.#heardAt = this.#clock.monotonicMillis();
    if (this.#end !== null) return;
    try {
      this.#reader.push(chunk, (frame) => {
        if (frame.kind === FrameKind.Ping) return;
        this.#waiting.push(frame);
        this.#waitingBytes += frame.payload.length;
        this.#deliver();
      });
      if (this.#reader.isWithinFrame) this.onPartial();
    } catch (error) {
      this.close(error as Error);
    }
  }

  #deliver(): void {
    while (this.#receive !== null && this.#waiting.length > 0) {
      const frame = this.#waiting.shift();
      if (frame === undefined) break;
      this.#waitingBytes -= frame.payload.length;
      this.#receive(frame);
    }
    if (this.#end !== null) return;
    const isFull = this.#waitingBytes > Math.min(this.waitingMax, WAITING_FRAMES * this.#reader.payloadMax);
    if (isFull) this.#socket.pause();
    else if (this.#socket.isPaused()) this.#socket.resume();
  }

  /**
   * `expected` is when this check was due. After a pause of this process, bytes that arrived
   * meanwhile are still unread, so the silence does not count.
   */
  #watch(expected: number): void {
    const now = this.#clock.monotonicMillis();
    const paused = now - expected > PING_MILLIS || this.#socket.isPaused();
    if (paused) this.#heardAt = now;
    const isSending = this.#socket.writableLength > 0;
    const limit = Math.max(this.#silenceMillis, isSending || this.#reader.isWithinFrame ? BULK_SILENCE_MILLIS : 0);
    if (now - this.#heardAt > limit) {
      this.close(new Error(`nothing arrived for ${describeDuration(limit)}`));
      return;
    }
    if (!isSending && this.quietMillis >= PING_MILLIS / 2) this.#write(PING);
    this.#cancelWatch = this.#clock.setTimer(PING_MILLIS, () => {
      this.#watch(now + PING_MILLIS);
    });
  }
}
