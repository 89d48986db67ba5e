/**
 * Bounds the streams of calls that were refused. Node creates the streams of all connections that
 * it reads in one turn of the event loop, 5 KiB for 15 bytes of headers, and frees none of them
 * before that turn is over. Closing a connection is the only way to stop it.
 */
import { constants } from 'node:http2';
import type { Http2Session, ServerHttp2Stream } from 'node:http2';
import { yieldToEventLoop } from '../../lib/clock.ts';

/** While more streams than this are refused and not yet freed ... */
export const REFUSED_MAX = 2_000;
/** ... a connection that has more than this many of them is closed. */
const REFUSED_EACH_MAX = 4;

export class RefusedStreams {
  #count = 0;
  readonly #bySession = new WeakMap<Http2Session, { count: number }>();

  /** Resets the stream (RESOURCE_EXHAUSTED), or closes its connection. */
  refuse(stream: ServerHttp2Stream): void {
    const { session } = stream;
    if (session === undefined) return;
    const own = this.#bySession.get(session) ?? { count: 0 };
    this.#bySession.set(session, own);
    if (this.#count >= REFUSED_MAX && own.count >= REFUSED_EACH_MAX) {
      session.destroy();
      return;
    }
    this.#count += 1;
    own.count += 1;
    const freed = (): void => {
      this.#count -= 1;
      own.count -= 1;
    };
    stream.once('close', () => void yieldToEventLoop().then(freed));
    stream.close(constants.NGHTTP2_ENHANCE_YOUR_CALM);
    // Without this, it would wait for a client that reads nothing.
    stream.destroy();
  }
}
