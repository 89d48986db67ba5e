/**
 * The parts of a call for which grpc-js has no public interface. Only this file knows where the
 * library keeps them.
 */
import { constants } from 'node:http2';
import type { ServerHttp2Stream } from 'node:http2';
import { Metadata } from '@grpc/grpc-js';
import type { ServerInterceptingCallInterface } from '@grpc/grpc-js';
import { defined } from '../../lib/assert.ts';
import type { RemoteEnd } from '../../net/connection-gate.ts';

/** What calls may use of their HTTP/2 session. */
export interface CallSession {
  readonly socket: RemoteEnd;
  once(event: 'close', listener: () => void): unknown;
}

type StreamFlag = 'closed' | 'destroyed' | 'aborted' | 'readableEnded' | 'writableEnded' | 'headersSent';

/** What calls may use of their HTTP/2 stream. With workers, a stand-in provides just this. */
export interface CallStream extends Readonly<Record<StreamFlag, boolean>> {
  readonly session: CallSession | undefined;
  readonly state: { readonly remoteClose?: number | undefined };
  write(bytes: Uint8Array, written: (error?: Error | null) => void): unknown;
  close(code: number): void;
  destroy(): unknown;
  once(event: 'close', listener: () => void): unknown;
}

/** The stream of a call that the library passed to an interceptor. */
export function streamOf(call: ServerInterceptingCallInterface): CallStream {
  return http2StreamOf(call);
}

/** Whether the client has reset the stream, or its connection has closed. */
export function isCallerGone({ closed, destroyed, aborted }: CallStream): boolean {
  return closed || destroyed || aborted;
}

/** Whether the client has not closed its side of the stream. */
export function isKeptOpen(stream: CallStream): boolean {
  return !stream.readableEnded && stream.state.remoteClose === 0;
}

/** Resets the stream because of overload, and frees it even if its client reads nothing. */
export function dropStream(stream: CallStream): void {
  stream.close(constants.NGHTTP2_ENHANCE_YOUR_CALM);
  stream.destroy();
}

/** The whole stream, for code that runs on the thread of the connection. */
export function http2StreamOf(call: ServerInterceptingCallInterface): ServerHttp2Stream {
  return defined((call as { readonly stream?: ServerHttp2Stream }).stream, "the stream of grpc-js's call");
}

/** The HTTP/2 session of a call while it is open; afterwards the call itself. */
export function callerOf(call: ServerInterceptingCallInterface): object {
  return streamOf(call).session ?? call;
}

/** The library calls it with each chunk of a request. It returns the messages that are complete. */
export interface MessageDecoder {
  write(chunk: Buffer): Buffer[];
}

/** Replaces the decoder of a call, between two messages. */
export function decodeWith(call: ServerInterceptingCallInterface, decoder: MessageDecoder): void {
  defined((call as { readonly decoder?: MessageDecoder }).decoder, "the decoder of grpc-js's call");
  Reflect.set(call, 'decoder', decoder);
}

/**
 * Sends messages that have their gRPC prefixes already, in one write. Calls `flushed` when the
 * transport has accepted them; never, if the stream has closed.
 */
export function writeFramed(call: ServerInterceptingCallInterface, messages: Uint8Array, flushed: () => void): void {
  const stream = streamOf(call);
  if (stream.closed || stream.destroyed || stream.writableEnded) return;
  if (!stream.headersSent) call.sendMetadata(new Metadata());
  stream.write(messages, (error) => {
    if (!(error instanceof Error)) flushed();
  });
}
