/**
 * One stream of messages to one member: connects, sends messages in order and in batches, and
 * reconnects when the connection breaks.
 *
 * Invariants: nothing is sent before the intended member has accepted the greeting. Never throws,
 * never blocks. At most `WRITES_IN_FLIGHT` batches are handed to the operating system at a time;
 * everything else waits in the bounded queue.
 */
import { isStoreError } from '../../domain/errors.ts';
import { Backoff } from '../../lib/flow/backoff.ts';
import type { CancelTimer, Clock } from '../../lib/clock.ts';
import { errorMessage } from '../../lib/error-message.ts';
import type { Message } from '../../raft/messages.ts';
import type { FrameConnection } from './frames/frame-connection.ts';
import { FRAME_HEAD, FrameKind } from './frames/frame.ts';
import { decodeFailure } from './frames/failure-codec.ts';
import { WithoutCluster } from './handshake/greeting.ts';
import { BATCH_BYTES } from './limits.ts';
import { encodeMessages } from './frames/message-writer.ts';
import { OutgoingQueue } from './outgoing-queue.ts';
import type { QueueBounds } from './outgoing-queue.ts';

export interface PeerStreamOptions {
  /** Opens a connection to the member, which has accepted the greeting. */
  readonly connect: (signal: AbortSignal) => Promise<FrameConnection>;
  readonly clock: Clock;
  readonly bounds: QueueBounds;
  /** How many messages are kept while there is no connection. */
  readonly keptWhileAway: number;
  readonly onReady: () => void;
  /**
   * The connection could not be established, broke, or was refused. `reason` is for people to read.
   * The stream reconnects by itself.
   */
  readonly onLost: (reason: string, how: LossKind) => void;
  readonly onDropped: () => void;
}

/**
 * How a connection was lost: never established (`away`), established and then broken, or refused by
 * the process that answered.
 */
export type LossKind = 'away' | 'broken' | 'refused';

const WRITES_IN_FLIGHT = 2;
const BACKOFF = { first: 50, longest: 500 };

export class PeerStream {
  readonly #options: PeerStreamOptions;
  readonly #queue: OutgoingQueue;
  readonly #away: OutgoingQueue;
  readonly #backoff = new Backoff(BACKOFF);
  /**
   * Ends the current attempt to connect. Each attempt has its own controller, which identifies late
   * events of earlier ones.
   */
  #attempt = new AbortController();
  /** The connection, when it is ready. */
  #connection: FrameConnection | null = null;
  #closed = false;
  #writing = 0;
  #cancelRetry: CancelTimer | null = null;

  /** Starts to connect. */
  constructor(options: PeerStreamOptions) {
    this.#options = options;
    this.#queue = new OutgoingQueue(options.bounds);
    this.#away = new OutgoingQueue({ ...options.bounds, count: Math.max(1, options.keptWhileAway) });
    this.#connect();
  }

  /** Queues a message. The next {@link flush} sends it. */
  push(message: Message): void {
    if (this.#closed) return;
    if (this.#connection !== null) {
      if (this.#queue.push(message) > 0) this.#options.onDropped();
      return;
    }
    if (this.#options.keptWhileAway === 0 || this.#away.push(message) > 0) this.#options.onDropped();
  }

  /** Sends the waiting messages, as far as the connection accepts them. */
  flush(): void {
    const connection = this.#connection;
    while (connection !== null && this.#writing < WRITES_IN_FLIGHT && this.#queue.size > 0) {
      this.#writing += 1;
      connection.sendInPlace(FrameKind.Messages, encodeMessages(this.#queue.take(BATCH_BYTES), FRAME_HEAD), () => {
        if (connection !== this.#connection) return;
        this.#writing -= 1;
        this.flush();
      });
    }
  }

  /** Reconnects now if the next attempt is still waiting: the obstacle may be gone. */
  retry(): void {
    if (this.#cancelRetry === null) return;
    this.#cancelRetry();
    this.#connect();
  }

  /** Closes the connection and drops all waiting messages. */
  close(): void {
    this.#closed = true;
    this.#forget();
  }

  /**
   * Opens a new connection for each attempt: after a network failure, the operating system
   * retransmits on the old one only at intervals of many seconds.
   */
  #connect(): void {
    this.#cancelRetry = null;
    if (this.#closed) return;
    const attempt = new AbortController();
    this.#attempt = attempt;
    this.#options.connect(attempt.signal).then(
      (connection) => {
        if (attempt === this.#attempt) this.#ready(connection, attempt);
        else connection.close(new Error('given up'));
      },
      (error: unknown) => {
        this.#lost(attempt, error);
      },
    );
  }

  #ready(connection: FrameConnection, attempt: AbortController): void {
    connection.keepAlive();
    connection.receive(({ kind, payload }) => {
      if (kind === FrameKind.Failure) connection.close(decodeFailure(payload));
    });
    this.#connection = connection;
    this.#backoff.reset();
    for (const { message } of this.#away.take(Infinity)) this.#queue.push(message);
    this.#options.onReady();
    connection.onClosed((error) => {
      this.#lost(attempt, error);
    });
    this.flush();
  }

  #lost(attempt: AbortController, error: unknown): void {
    if (attempt !== this.#attempt || this.#closed) return;
    const how = isRefusal(error) ? 'refused' : this.#connection === null ? 'away' : 'broken';
    this.#forget();
    this.#cancelRetry = this.#options.clock.setTimer(this.#backoff.next(), () => {
      this.#connect();
    });
    this.#options.onLost(errorMessage(error), how);
  }

  #forget(): void {
    const connection = this.#connection;
    this.#connection = null;
    this.#writing = 0;
    this.#queue.clear();
    this.#away.clear();
    this.#cancelRetry?.();
    this.#cancelRetry = null;
    const attempt = this.#attempt;
    this.#attempt = new AbortController();
    attempt.abort(new Error('given up'));
    connection?.close(new Error('given up'));
  }
}

function isRefusal(error: unknown): boolean {
  if (!isStoreError(error)) return error instanceof WithoutCluster;
  // A member that stops in the middle of a TLS handshake has refused nothing.
  const hasLeft = (error.cause as NodeJS.ErrnoException | undefined)?.code === 'ECONNRESET';
  return !hasLeft && (error.is('MEMBERSHIP_REFUSED') || error.is('IDENTITY_CONFLICT'));
}
