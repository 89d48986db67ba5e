/**
 * Sends requests to one receiver, over connections that it keeps open. It follows no redirect.
 *
 * Invariant: each request ends within its time limit, and only the start of an answer is read.
 */
import { setMaxListeners } from 'node:events';
import { Agent, request } from 'node:http';
import type { IncomingHttpHeaders } from 'node:http';
import type { Duplex } from 'node:stream';
import { createSecureContext, TLSSocket } from 'node:tls';
import type { Clock } from '../../lib/clock.ts';
import { withDeadline } from '../../lib/flow/deadline.ts';
import { describeDuration } from '../../lib/text/quantities.ts';
import { dialFailure } from '../../runtime/net/dial-failure.ts';
import { trustAnchors } from '../../runtime/net/tls/trust-anchors.ts';
import { basicOf, connect, MustForward } from './connect.ts';
import type { Network } from './connect.ts';
import type { Secrets } from './secrets.ts';
import { PART_BYTES, sendBody } from './send-body.ts';

export interface ReceiverResponse {
  /** The status is 408 if the receiver was too slow, and 0 if the connection failed. */
  readonly status: number;
  /** What happened, for people. It has nothing of the body. */
  readonly summary: string;
  readonly headers?: IncomingHttpHeaders;
  readonly body?: readonly Buffer[];
  /** The receiver has probably closed an idle connection just when the request was sent. */
  readonly isStale?: boolean;
}

/** A way to the receiver. Its connections are never used for another route. */
interface Route {
  readonly agent: Agent;
  readonly path: string;
}

/**
 * At most this many bytes of a response body are read, because the status alone decides the
 * outcome.
 */
const BODY_BYTES = 16 * 1024;
const BODY_MILLIS = 1_000;
/** Idle connections are closed before a firewall forgets them. */
const IDLE_MILLIS = 30_000;

export class Receiver {
  /** This route has no proxy, or a tunnel. */
  readonly #direct: Route;
  readonly #forwarded: Route;
  readonly #headers: readonly string[];
  readonly #clock: Clock;
  readonly #timeoutMillis: number;
  readonly #closed = new AbortController();
  /** The headers for a proxy that forwards the requests, or null while the route is direct. */
  #proxyHeaders: readonly string[] | null = null;
  /** A connection broke with a body of this size, and no such body was accepted since. */
  #brokenBytes = Infinity;

  constructor(authority: string, secrets: Secrets, timeoutMillis: number, network: Network) {
    const url = new URL(secrets.url);
    const trust = authority === '' ? null : createSecureContext({ ca: trustAnchors(Buffer.from(authority)) });
    const basic = basicOf(url);
    const own = { host: url.host, 'user-agent': 'graveyar_db', ...(basic !== null && { authorization: basic }) };
    this.#headers = [...new Map([...Object.entries(own), ...secrets.headers])].flat();
    this.#clock = network.clock;
    this.#timeoutMillis = timeoutMillis;
    setMaxListeners(0, this.#closed.signal);
    const late = (): Error => new Error('the connection attempt timed out');
    const route = (isForwarded: boolean): Route => {
      const agent = new Agent({ keepAlive: true, timeout: IDLE_MILLIS });
      agent.createConnection = (_, callback): undefined => {
        const done = callback as (error: unknown, socket?: Duplex) => void;
        const open = (signal: AbortSignal): Promise<Duplex> => connect(url, trust, network, signal, isForwarded);
        withDeadline(this.#clock, timeoutMillis, this.#closed.signal, late, open).then(
          (made) => done(null, made),
          done,
        );
      };
      return { agent, path: (isForwarded ? url.origin : '') + url.pathname + url.search };
    };
    this.#direct = route(false);
    this.#forwarded = route(true);
  }

  /** Posts a body. `headers` has names and values in turn. A failure is an answer too. */
  async post(body: Buffer, headers: readonly string[]): Promise<ReceiverResponse> {
    if (this.#proxyHeaders === null) return this.#post(this.#direct, body, headers);
    const answer = await this.#post(this.#forwarded, body, [...this.#proxyHeaders, ...headers]);
    // The proxy may refuse both routes, until its operator allows one of them.
    if (answer.status === 403) this.#proxyHeaders = null;
    return { ...answer, summary: `${answer.summary} through the proxy` };
  }

  #post(route: Route, body: Buffer, headers: readonly string[]): Promise<ReceiverResponse> {
    return new Promise((resolve) => {
      const all = [...this.#headers, ...headers, 'content-length', String(body.length)];
      const sent = request({ ...route, method: 'POST', headers: all });
      let answer: ReceiverResponse | null = null;
      let cancel = this.#clock.setTimer(this.#timeoutMillis, () => {
        // Without a socket, the attempt to connect reports its own timeout.
        if (sent.socket === null) return;
        // Before the end of the handshake, the receiver has seen no event that could be at fault.
        const isUnsent = sent.socket instanceof TLSSocket && !sent.socket.authorized;
        const summary = `no ${isUnsent ? 'TLS handshake' : 'answer'} within ${describeDuration(this.#timeoutMillis)}`;
        answer ??= { status: isUnsent ? 0 : 408, summary };
        sent.destroy();
      });
      sent.on('response', (response) => {
        const { statusCode: status = 0 } = response;
        const chunks: Buffer[] = [];
        let bytes = 0;
        const summary = `HTTP ${status}${status >= 300 && status < 400 ? ', and redirects are not followed' : ''}`;
        answer = { status, summary, headers: response.headers, body: chunks };
        if (status < 300 && body.length >= this.#brokenBytes) this.#brokenBytes = Infinity;
        const endSoon = (): void => {
          cancel();
          cancel = this.#clock.setTimer(BODY_MILLIS, () => sent.destroy());
        };
        // An event that is accepted early has the whole time limit to arrive.
        if (status < 300 && !sent.writableFinished) sent.on('finish', endSoon);
        else endSoon();
        response.on('data', (chunk: Buffer) => {
          chunks.push(chunk);
          bytes += chunk.length;
          if (bytes > BODY_BYTES) sent.destroy();
        });
      });
      sent.on('error', (error) => {
        if (error instanceof MustForward) {
          this.#proxyHeaders = error.headers;
          resolve(this.post(body, headers));
        } else if (answer === null && sent.socket !== null && body.length > PART_BYTES) {
          this.#brokenBytes = Math.min(this.#brokenBytes, body.length);
        }
        answer ??= { status: 0, summary: dialFailure(error), isStale: sent.reusedSocket };
      });
      sent.on('close', () => {
        cancel();
        resolve(answer ?? { status: 0, summary: 'the connection was closed' });
      });
      sendBody(sent, body, body.length >= this.#brokenBytes, this.#clock);
    });
  }

  /** Ends all requests and connections. */
  close(): void {
    this.#closed.abort(new Error('the webhook has stopped'));
    this.#direct.agent.destroy();
    this.#forwarded.agent.destroy();
  }
}
