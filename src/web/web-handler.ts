/**
 * Answers the requests for the page and the API: guards them, sets the security headers, and bounds
 * their number. The API is loaded at its first request, so a server without any pays nothing.
 *
 * Invariant: these requests take at most half of the port's connections, so probes are always
 * answered.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Clock } from '../lib/clock.ts';
import { errorMessage } from '../lib/error-message.ts';
import type { ApiParts, HttpApi } from './api/http-api.ts';
import { pageFile } from './page-files.ts';
import { STORE_NAME } from '../lib/page-headers.ts';
import { LIVE_URL, refuse } from './refusal.ts';
import type { HttpRefusal } from './refusal.ts';
import { guardRequest } from './request-guard.ts';
import type { WebPolicy } from './request-guard.ts';

export interface WebOptions {
  readonly policy: WebPolicy;
  /** The connections of the port. */
  readonly connectionsMax: number;
  readonly clock: Clock;
  /** What the page calls the store. By default, the page shows its own address. */
  readonly storeName?: string | null;
}

const SECURITY_HEADERS = new Map([
  [
    'content-security-policy',
    "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self' data:; connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'",
  ],
  ['cross-origin-opener-policy', 'same-origin'],
  ['cross-origin-resource-policy', 'same-origin'],
  ['referrer-policy', 'same-origin'],
  ['x-content-type-options', 'nosniff'],
]);
/** A client that takes nothing for this long is disconnected. This is longer than any deadline. */
const STALLED_MILLIS = 75_000;
/** How long a stop waits for clients to take the end of their live events. */
const LINGER_MILLIS = 1000;

export class WebHandler {
  /** Applies to the requests that arrive from now on. */
  policy: WebPolicy;
  readonly #options: WebOptions;
  readonly #open = new Map<ServerResponse, { readonly isLive: boolean; readonly closed: Promise<unknown> }>();
  /** The parts of the API, or the reason why the API is not available. */
  #parts: ApiParts | string = 'the server is starting';
  #api: Promise<HttpApi> | null = null;

  constructor(options: WebOptions) {
    this.#options = options;
    this.policy = options.policy;
  }

  /** Makes the API available. Until then it answers NOT_SERVING. */
  serve(parts: ApiParts): void {
    this.#parts = parts;
  }

  /** Refuses new requests of the API. Resolves when the others have ended, or were cut. */
  async stop(graceMillis: number): Promise<void> {
    this.#parts = 'the server is stopping';
    const ending = [...this.#open].map(([response, { isLive, closed }]) => {
      const millis = isLive ? Math.min(LINGER_MILLIS, graceMillis) : graceMillis;
      return closed.then(this.#options.clock.setTimer(millis, () => response.destroy()));
    });
    await Promise.all(ending);
  }

  readonly answer = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    const [, path = '', query = ''] = /^([^?]*)\??(.*)$/s.exec(request.url ?? '') ?? [];
    const isApi = path.startsWith('/api/');
    const isLive = LIVE_URL.test(path);
    response.setHeaders(SECURITY_HEADERS).setTimeout(STALLED_MILLIS);
    const refusal = guardRequest(request, isApi, this.policy) ?? this.#overload(isLive);
    if (refusal !== null) {
      // Health checks may ask for `/`, so it succeeds like the probes, and only says why not.
      refuse(response, path === '/' ? { ...refusal, status: 200 } : refusal);
      return;
    }
    const closed = new Promise((resolve) => response.once('close', resolve));
    this.#open.set(response, { isLive, closed: closed.then(() => this.#open.delete(response)) });
    const { storeName } = this.#options;
    if (storeName) response.setHeader(STORE_NAME, encodeURIComponent(shortName(storeName)));
    const parts = this.#parts;
    if (!isApi) await answerFile(request, response, path);
    else if (typeof parts === 'string')
      refuse(response, { status: 503, code: 'NOT_SERVING', message: parts, retryable: true });
    else {
      this.#api ??= import('./api/http-api.ts').then((loaded) => new loaded.HttpApi(parts));
      await (await this.#api).answer(request, response, path, query);
    }
  };

  /** Live events have no end, so they leave a share to other requests. */
  #overload(isLive: boolean): HttpRefusal | null {
    const limit = Math.floor(this.#options.connectionsMax * (isLive ? 3 / 8 : 1 / 2));
    if (this.#open.size < limit) return null;
    const message = `the server takes ${limit} such HTTP requests at once; nothing was done, try again later`;
    const details = { queue: 'HTTP requests', limit, retryAfterMillis: 0 };
    return { status: 429, code: 'OVERLOADED', message, retryable: true, details };
  }
}

/** Proxies refuse large headers, and the page has no room for more than 100 characters. */
function shortName(name: string): string {
  return name.toWellFormed().replace(/^(.{99}).{2,}$/su, '$1…');
}

async function answerFile({ method, headers }: IncomingMessage, response: ServerResponse, path: string): Promise<void> {
  const say = (status: number, text: string): void => {
    response.writeHead(status, { 'content-type': 'text/plain; charset=utf-8' }).end(`${text}\n`);
  };
  if (method !== 'GET' && method !== 'HEAD') {
    response.setHeader('allow', 'GET, HEAD');
    say(405, 'only GET and HEAD');
    return;
  }
  try {
    const file = await pageFile(path, headers);
    if (file === null)
      say(404, 'not found: use /, /api/v1/openapi.json, /livez, /readyz, or /metrics on the metrics port');
    else response.writeHead(file.status, file.headers).end(file.body);
  } catch (error) {
    say(500, errorMessage(error));
  }
}
