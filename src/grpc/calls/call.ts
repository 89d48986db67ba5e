/**
 * The Call port: one call of a method, whatever carries it. Authentication, limits, audit and
 * forwarding work on this port alone. `grpc-js/library-call.ts` implements it on the thread of the
 * connection, and `workers/relayed-call.ts` for a connection in a worker.
 */
import type { PeerCertificate } from 'node:tls';
import type { Metadata } from '@grpc/grpc-js';
import type { Polling } from '../../security/audit/polled-reads.ts';
import type { CallStatus } from '../../wire/status.ts';
import type { CallStream } from './call-stream.ts';

/** A method, as the generated code describes it. */
export interface MethodShape {
  /** For example "/graveyar.v1.EventStore/AppendEvent". */
  readonly path: string;
  readonly requestStream: boolean;
  readonly responseStream: boolean;
}

/** Gets the events of a call. */
export interface CallListener {
  onReceiveMetadata(metadata: Metadata): void;
  onReceiveMessage(message: Uint8Array): void;
  onReceiveHalfClose(): void;
  /** The call is over, with or without a status. Called exactly once. */
  onCancel(): void;
}

/** Gets each chunk of a request, and returns the messages that are complete. */
export interface MessageDecoder {
  write(chunk: Buffer): Buffer[];
}

export interface Call {
  readonly stream: CallStream;
  /** The deadline in milliseconds since the epoch, or Infinity if the call has none. */
  readonly deadline: number;
  /** The `host:port` that the client has called, as it wrote it. */
  readonly host: string;
  /** The client's address, for logs. */
  readonly peer: string;
  /** The client's certificate, if a trusted authority has signed it. */
  readonly certificate: PeerCertificate | undefined;
  /**
   * Whether the transport counts the memory of arriving requests. By default, the request intake
   * counts it.
   */
  readonly countsRequests?: boolean;
  /** What the client says that it keeps repeating, as the web page does. */
  readonly polls?: Polling | undefined;
  /** The listener gets the headers at once, and each message only after {@link startRead}. */
  start(listener: CallListener): void;
  startRead(): void;
  /**
   * Calls `flushed` when the transport has accepted the message. It is never called if the call has
   * closed.
   */
  sendMessage(message: Uint8Array, flushed: () => void): void;
  /**
   * Like {@link sendMessage}, but sends several messages that have their gRPC prefixes already, in
   * one write.
   */
  sendFramed(messages: Uint8Array, flushed: () => void): void;
  sendStatus(status: CallStatus): void;
  /** Replaces the decoder, between two messages. */
  decodeWith(decoder: MessageDecoder): void;
}

/** Returns the connection of a call while that is open, and the call itself afterwards. */
export function callerOf(call: Call): object {
  return call.stream.session ?? call;
}
