/**
 * Receives the HTTP/2 streams of new calls before grpc-js does, because most of the cost of a new
 * call is the library's own work. The library has no hook for this: its interceptors see a call
 * only after that work.
 */
import type { ServerHttp2Stream } from 'node:http2';
import { status as Code } from '@grpc/grpc-js';
import type { Server } from '@grpc/grpc-js';
import { beginInTurn } from '../calls/start-call.ts';
import type { CallTurns } from '../calls/limits/call-turns.ts';
import { dropLongTimeout } from '../calls/long-timeouts.ts';
import type { Headers } from '../calls/long-timeouts.ts';
import type { RapidResets } from '../calls/limits/rapid-resets.ts';
import { RefusedStreams } from '../calls/limits/refused-streams.ts';
import { cleanHeaders, HEADER_BYTES_MAX } from '../calls/limits/request-headers.ts';
import { streamBegun } from './connection-streams.ts';
import type { HttpRequests } from './http-requests.ts';
import type { UploadWindows } from './upload-windows.ts';

type StreamHandler = (interceptors: unknown, stream: ServerHttp2Stream, headers: Headers) => void;

const HEADERS_TOO_LARGE = {
  ':status': 200,
  'content-type': 'application/grpc',
  'grpc-status': Code.RESOURCE_EXHAUSTED,
  'grpc-message': `the headers of the call exceed ${HEADER_BYTES_MAX} bytes`,
};

interface ReceiverParts {
  readonly turns: CallTurns;
  readonly resets: RapidResets;
  readonly windows: UploadWindows;
  readonly http: HttpRequests;
}

/**
 * Makes callers take turns when their calls begin. Resets new calls of a connection on which too
 * many already wait (RESOURCE_EXHAUSTED). To be called before the server gets its credentials.
 */
export function receiveCalls(server: Server, { turns, resets, windows, http }: ReceiverParts): void {
  const handler = streamHandlerOf(server);
  // `missing-hooks.ts` reports the missing handler.
  if (handler === null) return;
  const refused = new RefusedStreams();
  const receive: StreamHandler = function (this: Server, interceptors, stream, headers) {
    // The library listens only to calls that begin. An error without a listener ends the process.
    stream.on('error', () => undefined);
    windows.follow(stream);
    if (stream.session !== undefined) streamBegun(stream.session);
    const begin = (): void => {
      // The client has reset the call already. The library would never report its end.
      if (stream.destroyed || stream.closed) return;
      dropLongTimeout(headers);
      if (isCall(headers)) handler.call(this, interceptors, stream, headers);
      else http.respond(stream, String(headers[':method']), String(headers[':path']));
    };
    if (!cleanHeaders(headers)) {
      if (!stream.destroyed && !stream.closed) stream.respond(HEADERS_TOO_LARGE, { endStream: true });
    } else if (!beginInTurn(stream, turns, begin)) {
      refused.refuse(stream);
      return;
    }
    resets.watch(stream);
  };
  Reflect.set(server, '_streamHandler', receive);
}

/** A call with a wrong content type is recognized by the dot in its service, and refused later. */
function isCall(headers: Headers): boolean {
  if (String(headers['content-type']).startsWith('application/grpc')) return true;
  return headers[':method'] === 'POST' && /^\/\w+\./u.test(String(headers[':path']));
}

/** Returns the method by which the library receives new streams; null if this version has none. */
export function streamHandlerOf(server: Server): StreamHandler | null {
  const handler: unknown = Reflect.get(server, '_streamHandler');
  return typeof handler === 'function' ? (handler as StreamHandler) : null;
}
