/**
 * Gives a wide HTTP/2 window to connections that upload a lot. With the default of 64 KiB, a client
 * waits for the server after every 200 small appends, so groups stay small. Source: RFC 9113, 6.9.
 *
 * Node can only set one window for all streams of a connection, and buffers a whole window for each
 * stream that is not read. So the window shrinks again when too many streams have unread data.
 *
 * Invariant: a wide connection buffers at most {@link WIDE_CONNECTION_BYTES} more than a narrow
 * one, and keeps its slot until that memory is free.
 */
import { constants } from 'node:http2';
import type { Http2Session, ServerHttp2Stream } from 'node:http2';
import type { Clock } from '../../lib/clock.ts';
import { KiB } from '../../lib/sizes.ts';
import { pushCompactly } from './unread-data.ts';

/** The default of HTTP/2. */
const NARROW_WINDOW = 65_535;
/** For each stream, and for the whole connection. */
export const WIDE_WINDOW = 1024 * KiB;
/** How many streams of a wide connection may have a backlog. */
const BACKLOGS_MAX = 2;
/** The backlogs, and the data in flight when the connection is narrowed. */
export const WIDE_CONNECTION_BYTES = (BACKLOGS_MAX + 1) * WIDE_WINDOW;
/** A stream has a backlog beyond this. A narrow one can buffer as much. */
export const BACKLOG_BYTES = NARROW_WINDOW;

/** Clients that send smaller chunks are not limited by flow control. A full packet is larger. */
const BULK_CHUNK_BYTES = KiB;
/** A connection is wide while it sends this much in large chunks in each period. */
export const BULK_BYTES = 256 * KiB;
export const PERIOD_MILLIS = 5_000;

/** A connection that holds one of the slots for wide windows. */
interface WideConnection {
  /** `narrowing`: the client has not acknowledged the narrow window yet. */
  state: 'wide' | 'narrowing' | 'narrow';
  readonly backlogs: Set<ServerHttp2Stream>;
  /** Added to backlogs while narrowing. */
  lateBytes: number;
}

export class UploadWindows {
  readonly #clock: Clock;
  readonly #slots: number;
  readonly #wide = new Map<Http2Session, WideConnection>();
  /** The bytes that each connection has sent in large chunks in this period. */
  #bulk = new WeakMap<Http2Session, number>();
  #isPeriodRunning = false;
  readonly #push: ServerHttp2Stream['push'];

  /** `bytes`: the memory for all wide connections together. */
  constructor(clock: Clock, bytes: number) {
    this.#clock = clock;
    this.#slots = Math.floor(bytes / WIDE_CONNECTION_BYTES);
    const arrived = this.#arrived.bind(this);
    this.#push = function (this: ServerHttp2Stream, chunk: Buffer | null) {
      const wantsMore = pushCompactly(this, chunk);
      if (chunk !== null) arrived(this, chunk.length);
      return wantsMore;
    };
  }

  /** Watches and compacts the data of a new stream. Node emits no event for buffered data. */
  follow(stream: ServerHttp2Stream): void {
    stream.push = this.#push;
  }

  #arrived(stream: ServerHttp2Stream, bytes: number): void {
    const isBulk = bytes >= BULK_CHUNK_BYTES;
    const hasBacklog = stream.readableLength > BACKLOG_BYTES;
    const session = isBulk || hasBacklog ? stream.session : undefined;
    if (session === undefined || session.destroyed) return;
    if (isBulk) this.#countBulk(session, bytes);
    const connection = hasBacklog ? this.#wide.get(session) : undefined;
    if (connection === undefined) return;
    if (!connection.backlogs.has(stream)) {
      connection.backlogs.add(stream);
      // In every state: the set must not keep the buffers of closed streams alive.
      pruneBacklogs(connection);
    }
    if (connection.state === 'wide') {
      if (connection.backlogs.size > BACKLOGS_MAX) narrow(session, connection);
    } else if (connection.state === 'narrowing') {
      // The window of the connection limits what was sent before the client got the new setting.
      connection.lateBytes += bytes;
      if (connection.lateBytes <= WIDE_WINDOW) return;
      session.destroy(new Error('the client ignores the flow control window'), constants.NGHTTP2_FLOW_CONTROL_ERROR);
    }
  }

  #countBulk(session: Http2Session, bytes: number): void {
    const sum = (this.#bulk.get(session) ?? 0) + bytes;
    this.#bulk.set(session, sum);
    if (!this.#isPeriodRunning) this.#beginPeriod();
    if (sum < BULK_BYTES || this.#wide.size >= this.#slots || this.#wide.has(session)) return;
    this.#wide.set(session, { state: 'wide', backlogs: new Set(), lateBytes: 0 });
    session.settings({ initialWindowSize: WIDE_WINDOW });
    session.setLocalWindowSize(WIDE_WINDOW);
  }

  #beginPeriod(): void {
    this.#isPeriodRunning = true;
    this.#clock.setTimer(PERIOD_MILLIS, () => {
      for (const [session, connection] of this.#wide) {
        if (session.destroyed || (connection.state === 'narrow' && pruneBacklogs(connection) === 0)) {
          this.#wide.delete(session);
        } else if (connection.state === 'wide' && (this.#bulk.get(session) ?? 0) < BULK_BYTES) {
          narrow(session, connection);
        }
      }
      this.#bulk = new WeakMap();
      this.#isPeriodRunning = false;
      if (this.#wide.size > 0) this.#beginPeriod();
    });
  }
}

/** Forgets the streams that have caught up or closed. Returns how many are left. */
function pruneBacklogs({ backlogs }: WideConnection): number {
  for (const stream of backlogs)
    if (stream.destroyed || stream.readableLength <= BACKLOG_BYTES) backlogs.delete(stream);
  return backlogs.size;
}

/** Once the client has acknowledged the narrow window, Node enforces it. */
function narrow(session: Http2Session, connection: WideConnection): void {
  connection.state = 'narrowing';
  session.settings({ initialWindowSize: NARROW_WINDOW }, (error) => {
    if (error === null) connection.state = 'narrow';
  });
}
