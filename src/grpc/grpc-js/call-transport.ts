/**
 * Turns sockets into calls: TLS, HTTP/2 and grpc-js, with the guards that belong to them. It runs
 * on the main thread, or else in each worker. It gets its sockets from our own listener, because
 * grpc-js neither limits connections nor reports the bound address.
 */
import type { Socket } from 'node:net';
import { Server } from '@grpc/grpc-js';
import type { MethodDefinition, ServerOptions } from '@grpc/grpc-js';
import { limits } from '../../domain/limits.ts';
import { InvariantViolation } from '../../lib/assert.ts';
import type { Clock } from '../../lib/clock.ts';
import type { ClosedConnection } from '../../runtime/net/connection-gate.ts';
import type { FailedHandshake } from '../../runtime/net/tls/failed-handshake.ts';
import { tlsServer } from '../../runtime/net/tls/optional-tls.ts';
import { speaksTls } from '../../runtime/net/tls/speaks-tls.ts';
import type { TlsSource } from '../../runtime/net/tls/tls-source.ts';
import type { CallTurns } from '../calls/limits/call-turns.ts';
import { RapidResets } from '../calls/limits/rapid-resets.ts';
import type { MethodShape } from '../calls/call.ts';
import { kurrentHttpAnswers } from './http-answers.ts';
import { HttpRequests } from './http-requests.ts';
import { serveSessions } from './http2-sessions.ts';
import { interceptWith } from './library-call.ts';
import type { CallReceiver } from './library-call.ts';
import { receiveCalls } from './new-calls.ts';
import { UploadWindows } from './upload-windows.ts';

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
  readonly closed: ClosedConnection;
}

export interface CallTransport {
  /** Serves a connection whose first bytes can be read. */
  readonly accept: (socket: Socket) => void;
  /** Lets the health check over HTTP pass from now on. */
  readonly goLive: () => void;
  /** Tells clients to start no more calls. A connection closes with its last call. */
  readonly shutDown: () => void;
}

/** Creates a transport, which has no listening socket. */
export function openTransport(options: TransportOptions): CallTransport {
  const { turns, clock, closed } = options;
  let isLive = false;
  const answers = kurrentHttpAnswers(() => isLive);
  const http = new HttpRequests(answers, clock, closed);
  const server = new Server({ ...channelOptions(options), interceptors: [interceptWith(options.receive)] });
  registerMethods(server, options.methods);
  const resets = new RapidResets(clock);
  receiveCalls(server, { turns, resets, http, windows: new UploadWindows(clock, options.uploadWindowBytes) });
  const http2 = serveSessions(server, options.streamsPerConnectionMax, clock, closed);
  const serve = (socket: Socket, isHttp2: boolean): void => {
    const refusal = isHttp2 ? resets.refusal(peek(socket)) : null;
    if (refusal !== null) {
      closed(socket.remoteAddress ?? '', refusal);
      socket.destroy();
    } else if (isHttp2) http2(socket);
    else http.accept(socket);
  };
  const secure = options.tls === null ? null : handshakes(options.tls, options, serve);
  return {
    accept: (socket) => {
      // The library reads at once what has already arrived, which may be hundreds of calls.
      turns.run(socket.remoteAddress ?? '', () => {
        if (socket.destroyed) return;
        if (secure !== null && (!options.tlsOptional || speaksTls(socket))) secure(socket);
        else serve(socket, speaksHttp2(socket));
      });
    },
    goLive: () => {
      isLive = true;
    },
    shutDown: () => {
      // The callback is useless: it can run while calls are still live. forceShutdown
      // misses some connections, so the connection gate closes them instead.
      server.tryShutdown(() => undefined);
    },
  };
}

/** Returns the function that begins TLS on a socket. The client chooses the version of HTTP. */
function handshakes(
  tls: TlsSource,
  { handshakeRefused, closed }: TransportOptions,
  serve: (socket: Socket, isHttp2: boolean) => void,
): (socket: Socket) => void {
  const failed = ({ address, reason, isCertificate, hasLeft }: FailedHandshake): void => {
    if (isCertificate) handshakeRefused(address, reason);
    if (!hasLeft) closed(address, `the TLS handshake has failed: ${reason}`);
  };
  const server = tlsServer(tls, failed, { ALPNProtocols: ['h2', 'http/1.1', 'http/1.0'] });
  server.on('secureConnection', (socket) => {
    // An error without a listener ends the process, and a session that has closed has none.
    socket.on('error', () => undefined);
    serve(socket, socket.alpnProtocol === 'h2');
  });
  return (socket) => server.emit('connection', socket);
}

/** Whether the first bytes begin the preface of HTTP/2. */
function speaksHttp2(socket: Socket): boolean {
  return 'PRI '.startsWith(peek(socket).toString('latin1', 0, 4));
}

/** Returns the bytes that have arrived. They stay in the socket. */
function peek(socket: Socket): Buffer {
  if (socket.readableLength === 0) return Buffer.alloc(0);
  // Without a size, `read` returns only the first chunk.
  const first = socket.read(socket.readableLength) as Buffer;
  socket.unshift(first);
  return first;
}

function channelOptions({ requestBytesMax }: TransportSettings): ServerOptions {
  return {
    'grpc.max_receive_message_length': requestBytesMax,
    'grpc.max_send_message_length': limits.requestBytes,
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
