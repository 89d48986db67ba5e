/**
 * The Call port over a call of grpc-js. It uses the interface that the library gives to
 * interceptors (gRPC proposal L112): its streams around that would cost more than the call's own
 * work, and would read ahead without a configurable limit. The library has no public interface for
 * a call's HTTP/2 stream and decoder.
 */
import type { ServerHttp2Stream } from 'node:http2';
import type { PeerCertificate } from 'node:tls';
import { Metadata, ServerInterceptingCall } from '@grpc/grpc-js';
import type { ServerInterceptingCallInterface, ServerInterceptor } from '@grpc/grpc-js';
import { defined } from '../../lib/assert.ts';
import type { RemoteEnd } from '../../runtime/net/connection-gate.ts';
import { asBuffer } from '../../wire/request-reader.ts';
import type { CallStatus } from '../../wire/status.ts';
import type { Call, CallListener, MessageDecoder, MethodShape } from '../calls/call.ts';

interface PrivateParts {
  readonly stream?: ServerHttp2Stream;
  decoder?: MessageDecoder;
}

export class LibraryCall implements Call {
  readonly stream: ServerHttp2Stream;
  readonly #base: ServerInterceptingCallInterface & PrivateParts;

  constructor(base: ServerInterceptingCallInterface) {
    this.#base = base;
    this.stream = defined(this.#base.stream, "the stream of grpc-js's call");
  }

  get deadline(): number {
    return Number(this.#base.getDeadline());
  }

  get host(): string {
    return this.#base.getHost();
  }

  get peer(): string {
    return this.#base.getPeer();
  }

  get remoteEnd(): RemoteEnd {
    const { remoteAddress, remotePort } = this.#base.getConnectionInfo();
    return { remoteAddress, remotePort };
  }

  get certificate(): PeerCertificate | undefined {
    return this.#base.getAuthContext().sslPeerCertificate;
  }

  start(listener: CallListener): void {
    this.#base.start(listener);
  }

  startRead(): void {
    this.#base.startRead();
  }

  sendMessage(message: Uint8Array, flushed: () => void): void {
    this.#base.sendMessage(asBuffer(message), flushed);
  }

  sendFramed(messages: Uint8Array, flushed: () => void): void {
    const { stream } = this;
    if (stream.closed || stream.destroyed || stream.writableEnded) return;
    if (!stream.headersSent) this.#base.sendMetadata(new Metadata());
    stream.write(messages, (error) => {
      if (!(error instanceof Error)) flushed();
    });
  }

  sendStatus(status: CallStatus): void {
    this.#base.sendStatus(status);
  }

  decodeWith(decoder: MessageDecoder): void {
    defined(this.#base.decoder, "the decoder of grpc-js's call");
    this.#base.decoder = decoder;
  }
}

/** Takes a new call, and must answer it. */
export type CallReceiver = (call: LibraryCall, method: MethodShape) => void;

/** Keeps a call from the library's own listener. */
class InterceptedCall extends ServerInterceptingCall {
  override start(): void {
    // The receiver has started the call.
  }
}

/** The interceptor that gives every call to `receive`, instead of the library's handlers. */
export function interceptWith(receive: CallReceiver): ServerInterceptor {
  return (method, base) => {
    receive(new LibraryCall(base), method);
    return new InterceptedCall(base);
  };
}
