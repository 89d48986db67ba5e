/**
 * The body of every error of the HTTP API, how each kind of client gets it, and how JSON is sent.
 */
import type { IncomingMessage, ServerResponse } from 'node:http';

export const JSON_HEADERS = { 'content-type': 'application/json', 'cache-control': 'no-store' };
export const LIVE_HEADERS = {
  'content-type': 'text/event-stream',
  'cache-control': 'no-store',
  'x-accel-buffering': 'no',
};
/** Matches the URLs of live events. */
export const LIVE_URL = /^[^?]*\/(events|streams\/[^/?]+)\/live(\?|$)/;
const TRANSIENT_STATUSES = new Set([429, 503, 504]);

/** Why a request has failed. */
export interface HttpRefusal {
  readonly status: number;
  /** One of the store's error codes, or a canonical code of gRPC if the store has none. */
  readonly code: string;
  readonly message: string;
  /** Default: false. */
  readonly retryable?: boolean;
  readonly details?: Readonly<Record<string, unknown>> | undefined;
  readonly headers?: Readonly<Record<string, string>>;
}

/** Returns the body for a refusal. */
function refusalJson({ code, message, retryable = false, details }: HttpRefusal): string {
  return JSON.stringify({ error: { code, message, retryable, details } });
}

/** Answers with the refusal, or ends live events with it. */
export function refuse(response: ServerResponse, refusal: HttpRefusal): void {
  const { req: request } = response;
  const json = refusalJson(refusal);
  if (!response.headersSent) {
    for (const [name, value] of Object.entries(refusal.headers ?? {})) response.setHeader(name, value);
    if (refusal.status === 401) response.setHeader('www-authenticate', challengesFor(request));
    if (!TRANSIENT_STATUSES.has(refusal.status) || !isEventSource(request)) {
      response.statusCode = refusal.status;
      sendJson(response, json);
      return;
    }
    // An EventSource connects again when its response ends, but never after another status.
    response.writeHead(200, LIVE_HEADERS);
    // By the standard, the first message of a response resets the last id unless it has one.
    const lastId = request.headers['last-event-id'];
    if (typeof lastId === 'string') response.write(`id: ${lastId}\n`, 'latin1');
  }
  if (!response.writableEnded) response.end(`event: failure\ndata: ${json}\n\n`);
}

function isEventSource({ method, url = '', headers: { accept = '' } }: IncomingMessage): boolean {
  return method === 'GET' && accept.includes('text/event-stream') && LIVE_URL.test(url);
}

/**
 * Some programs send a password only after a Basic challenge. A browser would answer it with a
 * dialog of its own, and then add the password to requests by itself. Browsers send Sec-Fetch-Site
 * only with TLS or on loopback, but all of them name Gecko in their User-Agent.
 */
function challengesFor({ headers }: IncomingMessage): string[] {
  const isBrowser = 'sec-fetch-site' in headers || headers['user-agent']?.includes('Gecko') === true;
  return isBrowser ? ['Bearer'] : ['Basic realm="graveyar_db", charset="UTF-8"', 'Bearer'];
}

/** Ends the response with the JSON text, and a newline for terminals. */
export function sendJson(response: ServerResponse, json: string, flushed?: () => void): void {
  const body = Buffer.from(`${json}\n`);
  response.writeHead(response.statusCode, { ...JSON_HEADERS, 'content-length': body.length }).end(body, flushed);
}
