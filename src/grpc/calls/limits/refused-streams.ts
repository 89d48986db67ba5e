/**
 * Bounds the streams of calls that were refused. Node creates the streams of all connections that
 * it reads in one turn of the event loop, 5 KiB for 15 bytes of headers, and frees none of them
 * before that turn is over. Closing a connection is the only way to stop it.
 */
import type { Http2Session, ServerHttp2Stream } from 'node:http2';
import { yieldToEventLoop } from '../../../lib/clock.ts';
import { dropStream } from '../call-stream.ts';

/** While this many streams are refused and not yet freed, `REFUSED_EACH_MAX` applies. */
const REFUSED_MAX = 2_000;
/** A connection that has this many refused streams is closed at its next refusal. */
const REFUSED_EACH_MAX = 4;

export class RefusedStreams {
  #count = 0;
  readonly #bySession = new WeakMap<Http2Session, { count: number }>();

  /** Resets the stream (RESOURCE_EXHAUSTED), or closes its connection. */
  refuse(stream: ServerHttp2Stream): void {
    const { session } = stream;
    if (session === undefined) return;
    const own = this.#bySession.getOrInsertComputed(session, () => ({ count: 0 }));
    if (this.#count >= REFUSED_MAX && own.count >= REFUSED_EACH_MAX) {
      session.destroy(new Error('the server is overloaded, and the client keeps beginning calls that are refused'));
      return;
    }
    this.#count += 1;
    own.count += 1;
    const freed = (): void => {
      this.#count -= 1;
      own.count -= 1;
    };
    stream.once('close', () => void yieldToEventLoop().then(freed));
    dropStream(stream);
  }
}
