/**
 * Turns sockets into calls: TLS, HTTP/2 and grpc-js, with the guards that belong to them. It runs
 * on the main thread, or else in each worker. Must not know what calls do. It gets its sockets from
 * our own listener, because grpc-js neither limits connections nor reports the bound address.
 */
import type { Socket } from 'node:net';
import { Server } from '@grpc/grpc-js';
import type { MethodDefinition, ServerOptions } from '@grpc/grpc-js';
import { limits } from '../../domain/limits.ts';
import { InvariantViolation } from '../../lib/assert.ts';
import type { Clock } from '../../lib/clock.ts';
import { speaksTls } from '../../net/tls/speaks-tls.ts';
import type { TlsSource } from '../../net/tls/tls-source.ts';
import { followClientCertificates } from './client-certificates.ts';
import type { CallTurns } from '../calls/limits/call-turns.ts';
import type { MethodShape } from '../calls/call.ts';
import { interceptWith } from './library-call.ts';
import type { CallReceiver } from './library-call.ts';
import { receiveCalls } from './new-calls.ts';
import { UploadWindows } from './upload-windows.ts';
import { serverCredentials } from './tls-credentials.ts';

/** See `GrpcServerOptions`. */
export interface TransportSettings {
  readonly tlsOptional: boolean;
  readonly streamsPerConnectionMax: number;
  readonly requestBytesMax: number;
  readonly uploadWindowBytes: number;
}

export interface TransportOptions extends TransportSettings {
  readonly methods: readonly MethodShape[];
  readonly receive: CallReceiver;
  readonly tls: TlsSource | null;
  readonly clock: Clock;
  readonly turns: CallTurns;
  /** Called for each client whose certificate is missing or refused. */
  readonly handshakeRefused: (address: string, reason: string) => void;
}

export interface CallTransport {
  /** Serves a connection whose first bytes can be read. */
  readonly accept: (socket: Socket) => void;
  /** Tells clients to start no more calls. A connection closes with its last call. */
  readonly shutDown: () => void;
}

/** The calls of a client that does not answer a ping are cancelled. */
const KEEPALIVE_MILLIS = 30_000;
const KEEPALIVE_TIMEOUT_MILLIS = 20_000;

/** Creates a transport, which has no listening socket. */
export function openTransport(options: TransportOptions): CallTransport {
  const { turns } = options;
  const server = new Server({ ...channelOptions(options), interceptors: [interceptWith(options.receive)] });
  registerMethods(server, options.methods);
  receiveCalls(server, turns, new UploadWindows(options.clock, options.uploadWindowBytes));
  const injector = server.createConnectionInjector(serverCredentials(options.tls));
  followClientCertificates(server, options.clock, options.handshakeRefused);
  const plain = options.tlsOptional ? server.createConnectionInjector(serverCredentials(null)) : null;
  return {
    accept: (socket) => {
      // The library reads at once what has already arrived, which may be hundreds of calls.
      turns.run(socket.remoteAddress ?? '', () => {
        if (socket.destroyed) return;
        const isPlain = plain !== null && !speaksTls(socket);
        (isPlain ? plain : injector).injectConnection(socket);
      });
    },
    shutDown: () => {
      // The callback is useless: on Node 24 it runs while calls are still live. forceShutdown
      // misses some connections, so the connection gate closes them instead.
      server.tryShutdown(() => undefined);
    },
  };
}

function channelOptions({ streamsPerConnectionMax, requestBytesMax }: TransportSettings): ServerOptions {
  return {
    'grpc.max_receive_message_length': requestBytesMax,
    'grpc.max_send_message_length': limits.requestBytes,
    'grpc.max_concurrent_streams': streamsPerConnectionMax,
    'grpc.keepalive_time_ms': KEEPALIVE_MILLIS,
    'grpc.keepalive_timeout_ms': KEEPALIVE_TIMEOUT_MILLIS,
    // Nothing uses the library's introspection, and it costs time in every call.
    'grpc.enable_channelz': 0,
  };
}

const identity = (bytes: Buffer): Buffer => bytes;

function registerMethods(server: Server, methods: readonly MethodShape[]): void {
  const definition: Record<string, MethodDefinition<Buffer, Buffer>> = {};
  const handlers: Record<string, () => never> = {};
  for (const { path, requestStream, responseStream } of methods) {
    definition[path] = {
      path,
      requestStream,
      responseStream,
      requestSerialize: identity,
      requestDeserialize: identity,
      responseSerialize: identity,
      responseDeserialize: identity,
    };
    handlers[path] = () => {
      throw new InvariantViolation(`${path} has not been intercepted`);
    };
  }
  server.addService(definition, handlers);
}
