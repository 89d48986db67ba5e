/**
 * A session on a member that does not lead. It relays messages to the leader and back, undecoded
 * and in order. Only one message is in flight in each direction, so back-pressure is relayed too.
 * When the leader is lost, the session ends with UNAVAILABLE and its client starts a new one. Event
 * ids make the retry safe.
 */
import { notServing } from '../../../domain/errors.ts';
import { limits } from '../../../domain/limits.ts';
import { forEachArriving } from '../../../lib/flow/for-each-arriving.ts';
import type { CallContext } from '../../calls/call-context.ts';
import { asFailure } from '../../calls/forwarder.ts';
import type { Forwarder } from '../../calls/forwarder.ts';
import type { RawDuplex } from '../../calls/leader-connections.ts';
import { asBuffer } from '../../../wire/request-reader.ts';
import { stopReadingAhead } from '../../grpc-js/read-ahead.ts';
import { ServerCall } from '../../calls/server-call.ts';
import type { Call } from '../../calls/call.ts';

/** One relayed session. */
export class SessionRelay extends ServerCall {
  override readonly expiresAt: number | null;
  readonly #forwarder: Forwarder;
  readonly #path: string;
  #upstream: RawDuplex | null = null;
  #draining = false;
  #halfClosed = false;
  /** The client is gone. The call may end later, see `CallTurns`. */
  #cancelled = false;

  constructor(
    base: Call,
    context: CallContext,
    method: string,
    path: string,
    forwarder: Forwarder,
    hasOneResponse = false,
  ) {
    const now = context.clock.monotonicMillis();
    super(base, context, method, now);
    this.expiresAt = hasOneResponse ? now + context.unaryMillisMax : null;
    this.#path = path;
    this.#forwarder = forwarder;
    context.add(this);
  }

  protected override begin(): void {
    this.#forwarder.duplex(this.#path, this, this.signal).then(
      (upstream) => {
        this.#begin(upstream);
      },
      (error: unknown) => {
        this.fail(error);
      },
    );
  }

  onReceiveMessage(message: Uint8Array): void {
    const upstream = this.#upstream;
    // The leader gets nothing more once this member has told it to finish.
    if (this.ended || upstream === null || this.#draining) return;
    this.requests.hold(message);
    upstream.write(asBuffer(message), () => {
      this.requests.letGo(message.length);
      if (!this.ended && !this.#halfClosed) this.readMore();
    });
  }

  onReceiveHalfClose(): void {
    this.#halfClosed = true;
    if (!this.ended) this.context.stalled.remove(this);
    this.#upstream?.end();
  }

  override onCancel(): void {
    this.#cancelled = true;
    super.onCancel();
    this.#upstream?.cancel();
  }

  drain(): void {
    // A call with one response finishes within its time limit.
    if (this.expiresAt !== null) return;
    this.#draining = true;
    if (this.#upstream === null) this.#endDrained();
    else this.#upstream.end();
  }

  /** The error for the client when the call to the leader has failed with `error`. */
  protected failureOf(error: unknown): unknown {
    return asFailure(error);
  }

  #begin(upstream: RawDuplex): void {
    // `#answer` gets the error after the responses that the leader has sent before it.
    upstream.on('error', () => undefined);
    if (this.ended || this.#cancelled) {
      upstream.cancel();
      return;
    }
    if (this.readAheadBytes > 0) stopReadingAhead(upstream);
    this.#upstream = upstream;
    if (this.#halfClosed) upstream.end();
    void this.#answer(upstream);
    this.readMore();
  }

  /** Relays the leader's responses. Never rejects. */
  async #answer(upstream: RawDuplex): Promise<void> {
    try {
      await forEachArriving<Buffer>(upstream, (message) => {
        const flushed = this.sendFlushed(message);
        // With one response, the call ends at once, and then gives way if its client stalls.
        return this.expiresAt === null ? flushed : Promise.resolve();
      });
    } catch (error) {
      this.fail(this.failureOf(error));
      return;
    }
    if (this.#draining) this.#endDrained();
    else this.succeed();
  }

  #endDrained(): void {
    this.fail(notServing('the server is stopping'));
  }
}

/** A relayed call whose responses carry events. */
export class EventRelay extends SessionRelay {
  /** The library receives the next message, and fills its window. */
  override readonly readAheadBytes = limits.eventBytes + 2 * limits.responseBytes;
}
