/**
 * Sends all messages to one member: chooses the stream for each message, and limits how often the
 * member is reported as unreachable. Each stream has its own connection, because on a shared one a
 * large append would delay the heartbeats behind it.
 */
import type { Peer } from '../transport.ts';
import type { Clock } from '../../lib/clock.ts';
import { MiB } from '../../lib/sizes.ts';
import type { Message } from '../../raft/messages.ts';
import { MessageType } from '../../raft/messages.ts';
import type { Logger } from '../../runtime/telemetry/logger.ts';
import { Purpose } from '../../wire/gen/graveyar/raft/v1/peer.ts';
import type { FrameConnection } from './frames/frame-connection.ts';
import type { QueueBounds } from './outgoing-queue.ts';
import type { LossKind } from './peer-stream.ts';
import { PeerStream } from './peer-stream.ts';

export interface PeerLinkOptions {
  readonly peer: Peer;
  /** Opens a connection to the peer, which has accepted the greeting. */
  readonly connect: (purpose: Purpose, signal: AbortSignal) => Promise<FrameConnection>;
  readonly clock: Clock;
  readonly logger: Logger;
  readonly onUnreachable: () => void;
  /** A stream is ready. */
  readonly onConnected: () => void;
  /** A stream that was ready broke. */
  readonly onDisconnected: () => void;
}

/** More than the core's in-flight window allows. */
const APPEND_BOUNDS: QueueBounds = { count: 4096, bytes: 256 * MiB };
const CONTROL_BOUNDS: QueueBounds = { count: 4096, bytes: 16 * MiB };
/** Messages that wait while the connection is being established. Above all, these are votes. */
const CONTROL_KEPT_WHILE_AWAY = 64;
/** Minimum time between two reports that a member is unreachable. */
const UNREACHABLE_MILLIS = 1_000;
/** A member may be away for this long without a warning, so that it can start or restart. */
export const RESTART_MILLIS = 30_000;

export class PeerLink {
  readonly peer: Peer;
  readonly #options: PeerLinkOptions;
  readonly #control: PeerStream;
  readonly #appends: PeerStream;
  #reportedAt = -Infinity;
  /** The state that was last logged: each change is logged once. */
  #state = '';
  /** When each disconnected stream lost its connection. */
  readonly #lostAt = new Map<Purpose, number>();

  /** Starts to connect. */
  constructor(options: PeerLinkOptions) {
    this.#options = options;
    this.peer = options.peer;
    this.#control = this.#stream(Purpose.PURPOSE_CONTROL, CONTROL_BOUNDS, CONTROL_KEPT_WHILE_AWAY);
    this.#appends = this.#stream(Purpose.PURPOSE_APPENDS, APPEND_BOUNDS, 0);
  }

  /** Queues a message for this member. The next {@link flush} sends it. */
  push(message: Message): void {
    (message.type === MessageType.MsgApp ? this.#appends : this.#control).push(message);
  }

  flush(): void {
    this.#control.flush();
    this.#appends.flush();
  }

  /** Reconnects now, where the next attempt is still waiting. */
  retry(): void {
    this.#control.retry();
    this.#appends.retry();
  }

  close(): void {
    this.#control.close();
    this.#appends.close();
  }

  #stream(purpose: Purpose, bounds: QueueBounds, keptWhileAway: number): PeerStream {
    const { clock, connect, logger, onConnected } = this.#options;
    const { id: memberId, address } = this.peer;
    return new PeerStream({
      connect: (signal) => connect(purpose, signal),
      clock,
      bounds,
      keptWhileAway,
      onReady: () => {
        this.#lostAt.delete(purpose);
        this.#log('connected', () => {
          logger.info('connected to a member', { memberId, address });
        });
        onConnected();
      },
      onLost: (reason, how) => {
        this.#lost(purpose, reason, how);
      },
      onDropped: () => {
        this.#unreachable();
      },
    });
  }

  #lost(purpose: Purpose, reason: string, how: LossKind): void {
    const { clock, logger, onDisconnected } = this.#options;
    const { id: memberId, address } = this.peer;
    const now = clock.monotonicMillis();
    if (!this.#lostAt.has(purpose)) this.#lostAt.set(purpose, now);
    const level = how === 'refused' || now - Math.min(...this.#lostAt.values()) >= RESTART_MILLIS ? 'warn' : 'info';
    // The error of a broken connection varies between attempts, but means the same to the reader.
    this.#log(how === 'refused' ? reason : level, () => {
      logger[level]('cannot reach a member', { memberId, address, reason });
    });
    this.#unreachable();
    if (how === 'broken') onDisconnected();
  }

  #log(state: string, write: () => void): void {
    if (state === this.#state) return;
    this.#state = state;
    write();
  }

  #unreachable(): void {
    const now = this.#options.clock.monotonicMillis();
    if (now - this.#reportedAt < UNREACHABLE_MILLIS) return;
    this.#reportedAt = now;
    this.#options.onUnreachable();
  }
}
