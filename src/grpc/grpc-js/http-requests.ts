/**
 * Answers the requests on a client port that are not gRPC calls. They arrive over HTTP/1.1, or over
 * HTTP/2 from programs such as curl, which prefer it with TLS.
 *
 * Invariant: an HTTP/1.1 connection gets one answer, and lasts at most {@link HTTP_MILLIS}.
 */
import { createServer } from 'node:http';
import type { ServerHttp2Stream } from 'node:http2';
import { Socket } from 'node:net';
import type { Clock } from '../../lib/clock.ts';
import type { ClosedConnection } from '../../runtime/net/connection-gate.ts';

/** How long a client may take to send its request and to read the answer. */
export const HTTP_MILLIS = 10_000;
/** Beyond this many answers that HTTP/2 clients have not read, answers have no text. */
export const UNREAD_ANSWERS_MAX = 100;

const BAD_REQUEST = 'HTTP/1.1 400 Bad Request\r\nconnection: close\r\n\r\n';
const TEXT = { 'content-type': 'text/plain; charset=utf-8' };
/** A proxy may send the whole URL in place of the path (RFC 9112, section 3.2.2). */
const ORIGIN = /^https?:\/\/[^/?]*/iu;

/** Returns the answer to a request. `target` is the path with the query. */
export type HttpAnswers = (method: string, target: string) => { readonly status: number; readonly text: string };

export class HttpRequests {
  readonly #answer: HttpAnswers;
  readonly #clock: Clock;
  readonly #closed: ClosedConnection;
  readonly #http1 = createServer({ requireHostHeader: false });
  #unread = 0;

  constructor(answer: HttpAnswers, clock: Clock, closed: ClosedConnection) {
    this.#answer = answer;
    this.#clock = clock;
    this.#closed = closed;
    this.#http1.on('request', ({ method = '', url = '', socket }, response) => {
      // One packet may have thousands of requests, whose responses would wait in memory.
      if (response.socket === null) {
        this.#close(socket, 'the client pipelines HTTP requests');
        return;
      }
      const { status, text } = answer(method, url.replace(ORIGIN, ''));
      response.writeHead(status, { ...TEXT, connection: 'close' }).end(text);
    });
    this.#http1.on('clientError', (error: NodeJS.ErrnoException, socket) => {
      if (error.syscall !== undefined || !(socket instanceof Socket)) socket.destroy();
      else if (socket.writable) {
        closed(socket.remoteAddress ?? '', `the client sent no valid HTTP: ${error.message}`);
        // By this answer, a member or a TLS client can tell that it has called the wrong port.
        socket.end(BAD_REQUEST);
      }
    });
  }

  /** Serves a connection that speaks HTTP/1.1. */
  accept(socket: Socket): void {
    const cancel = this.#clock.setTimer(HTTP_MILLIS, () => {
      this.#close(socket, `an HTTP request took more than ${HTTP_MILLIS / 1000} s`);
    });
    socket.once('close', cancel);
    this.#http1.emit('connection', socket);
  }

  /** Answers an open stream of HTTP/2. */
  respond(stream: ServerHttp2Stream, method: string, target: string): void {
    const { status, text } = this.#answer(method, target);
    const endStream = text === '' || method === 'HEAD' || this.#unread >= UNREAD_ANSWERS_MAX;
    stream.respond({ ':status': status, ...TEXT }, { endStream });
    if (endStream) return;
    this.#unread += 1;
    const cancel = this.#clock.setTimer(HTTP_MILLIS, () => stream.destroy());
    stream.once('close', () => {
      this.#unread -= 1;
      cancel();
    });
    stream.end(text);
  }

  #close(socket: Socket, reason: string): void {
    if (!socket.destroyed) this.#closed(socket.remoteAddress ?? '', reason);
    socket.destroy();
  }
}
