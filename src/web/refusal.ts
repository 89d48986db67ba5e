/**
 * The body of every error of the HTTP API, and how JSON is sent.
 */
import type { ServerResponse } from 'node:http';

export const JSON_HEADERS = { 'content-type': 'application/json', 'cache-control': 'no-store' };

/** Why a request has failed. */
export interface Refusal {
  readonly status: number;
  /** One of the store's error codes, or a canonical code of gRPC if the store has none. */
  readonly code: string;
  readonly message: string;
  /** Default: false. */
  readonly retryable?: boolean;
  readonly details?: Readonly<Record<string, unknown>> | undefined;
  readonly headers?: Readonly<Record<string, string>>;
}

/** The body for a refusal. */
export function refusalJson({ code, message, retryable = false, details }: Refusal): string {
  return JSON.stringify({ error: { code, message, retryable, details } });
}

/** Answers with the refusal. */
export function refuse(response: ServerResponse, refusal: Refusal): void {
  for (const [name, value] of Object.entries(refusal.headers ?? {})) response.setHeader(name, value);
  response.statusCode = refusal.status;
  sendJson(response, refusalJson(refusal));
}

/** Ends the response with the JSON text, and a newline for terminals. */
export function sendJson(response: ServerResponse, json: string, flushed?: () => void): void {
  const body = Buffer.from(`${json}\n`);
  response.writeHead(response.statusCode, { ...JSON_HEADERS, 'content-length': body.length }).end(body, flushed);
}
