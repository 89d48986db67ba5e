/**
 * gRPC calls written frame by frame on HTTP/2, for messages that are incomplete, compressed or
 * slow.
 */
import { once } from 'node:events';
import http2 from 'node:http2';
import type { ClientHttp2Session, ClientHttp2Stream, IncomingHttpHeaders } from 'node:http2';

/** How a call ended: its gRPC code and message; -1 without a gRPC status. */
export interface RawStatus {
  readonly code: number;
  readonly message: string;
}

/** One call. */
export class RawStream {
  readonly stream: ClientHttp2Stream;
  readonly status: Promise<RawStatus>;

  constructor(session: ClientHttp2Session, method: string, headers: Record<string, string> = {}) {
    this.stream = session.request({
      ':method': 'POST',
      ':path': method.includes('/') ? `/${method}` : `/graveyar.v1.EventStore/${method}`,
      'content-type': 'application/grpc',
      te: 'trailers',
      ...headers,
    });
    const found: IncomingHttpHeaders = {};
    this.stream.on('response', (response) => void Object.assign(found, response));
    this.stream.on('trailers', (trailers) => void Object.assign(found, trailers));
    this.stream.on('error', () => undefined);
    this.status = new Promise((resolve) => {
      this.stream.once('close', () => {
        const message = decodeURIComponent(String(found['grpc-message'] ?? ''));
        // Node is still handling the reset. It would abort if the test destroyed the session now.
        setImmediate(resolve, { code: Number(found['grpc-status'] ?? -1), message });
      });
    });
    this.stream.resume();
  }
}

/** Opens an unencrypted connection to `host:port`. */
export async function connectRaw(address: string, settings: http2.Settings = {}): Promise<ClientHttp2Session> {
  // In megabytes. With the default, ten pending requests prevent the client from sending another.
  const session = http2.connect(`http://${address}`, { settings, maxSessionMemory: 4_000 });
  session.on('error', () => undefined);
  await once(session, 'connect');
  return session;
}
