/**
 * The HTTP server for monitoring: /metrics (Prometheus), /livez (the process is alive), /readyz (it
 * serves). It passes other paths on. Connections, request durations and sizes are limited.
 *
 * A connection that pipelines requests is closed, because one packet could ask for the metrics a
 * thousand times.
 *
 * Invariant: a new connection is always accepted, so that probes are answered however many
 * connections are open. At the limit, the longest idle connection is closed.
 */
import { createServer } from 'node:http';
import type { IncomingMessage, ServerResponse } from 'node:http';
import { createServer as createListener } from 'node:net';
import type { Server, Socket } from 'node:net';
import { defined } from '../../lib/assert.ts';
import { systemClock } from '../../lib/clock.ts';
import type { CancelTimer } from '../../lib/clock.ts';
import { ConnectionSlots } from '../net/connection-slots.ts';
import { listen } from '../net/listen.ts';
import type { BoundAddress } from '../net/listen.ts';
import type { Upgrade } from '../net/tls/optional-tls.ts';
import type { Logger } from './logger.ts';

export interface HttpServerOptions {
  readonly host: string;
  /** 0 chooses a free port. */
  readonly port: number;
  /** The response of /metrics. Null means that the port has only the probes and the other paths. */
  readonly metrics: { readonly contentType: string; readonly print: () => Promise<string> } | null;
  /** Returns null when the store serves, else a short reason why it does not. */
  readonly notReady: () => string | null;
  /** A short remark for the answer of a store that serves, such as a full disk. Default: none. */
  readonly limitation?: () => string | null;
  /**
   * Answers requests for all other paths, and limits their time. By default, there are no other
   * paths.
   */
  readonly others?: (request: IncomingMessage, response: ServerResponse) => Promise<void>;
  /** By default, no connection has TLS. */
  readonly upgrade?: Upgrade;
  readonly logger: Logger;
  /** The maximum number of connections at once, default {@link DEFAULT_CONNECTIONS}. */
  readonly connectionsMax?: number;
}

export interface HttpServer {
  /** Starts to listen. Rejects with the error of node:net, for example EADDRINUSE. */
  start(): Promise<BoundAddress>;
  /**
   * Stops accepting connections, gives responses in flight one second, and resolves when all
   * connections are closed.
   */
  stop(): Promise<void>;
}

interface HttpConnection {
  /** The socket below TLS, if there is any. */
  readonly accepted: Socket;
  /** The response to the newest request, until that response closes. */
  newest: ServerResponse | null;
  stopWaiting: CancelTimer | null;
}

const DEFAULT_CONNECTIONS = 256;
/**
 * A load balancer answers 502 if we close a connection while it reuses it, so it must close first.
 * Most do after 60 seconds, and some after 10 minutes.
 */
const KEEP_ALIVE_MILLIS = 620_000;
/** How long a connection may take to send the headers of its next request. */
const IDLE_MILLIS = KEEP_ALIVE_MILLIS + 1_000;
const STOP_MILLIS = 1000;

/** Creates the server, which does not listen yet. */
export function createHttpServer(options: HttpServerOptions): HttpServer {
  const upgrade: Upgrade = options.upgrade ?? ((socket, use) => use(socket));
  const slots = new ConnectionSlots(options.connectionsMax ?? DEFAULT_CONNECTIONS);
  const connections = new WeakMap<Socket, HttpConnection>();
  const metrics = options.metrics && { ...options.metrics, print: shared(options.metrics.print) };
  const wait = (connection: HttpConnection): void => {
    if (connection.accepted.destroyed) return;
    slots.idle(connection.accepted);
    connection.stopWaiting = systemClock.setTimer(IDLE_MILLIS, () => connection.accepted.destroy());
  };
  const serve = (connection: HttpConnection, request: IncomingMessage, response: ServerResponse): void => {
    // A response that has not got the connection by now might never report that it has closed.
    if (response.socket?.destroyed !== false) {
      request.socket.destroy();
      return;
    }
    connection.stopWaiting?.();
    slots.busy(connection.accepted);
    response.once('close', () => {
      if (connection.newest === response) connection.newest = null;
      wait(connection);
    });
    answer(request, response, { ...options, metrics }).catch((error: unknown) => {
      options.logger.error('an HTTP request failed', { path: request.url, error });
      response.destroy();
    });
  };
  const http = createServer({ keepAliveTimeout: KEEP_ALIVE_MILLIS }, (request, response) => {
    const connection = defined(connections.get(request.socket), 'the connection of a request');
    const previous = connection.newest;
    connection.newest = response;
    if (previous === null) serve(connection, request, response);
    // With TLS, a response closes one turn after it was sent, and the client may be quicker.
    else if (previous.writableEnded) previous.once('close', () => serve(connection, request, response));
    else request.socket.destroy();
  });
  // The library's server cannot listen itself, because a connection may begin with TLS.
  const server = createListener({ allowHalfOpen: true, noDelay: true }, (accepted) => {
    if (!slots.take(accepted.on('error', () => undefined))) return;
    const connection: HttpConnection = { accepted, newest: null, stopWaiting: null };
    wait(connection);
    accepted.once('close', () => connection.stopWaiting?.());
    upgrade(accepted, (socket) => {
      connections.set(socket, connection);
      http.emit('connection', socket);
    });
  });
  return { start: () => listen(server, options.host, options.port), stop: () => close(server, slots) };
}

/** Callers that arrive while `print` runs get its result. */
function shared(print: () => Promise<string>): () => Promise<string> {
  let running: Promise<string> | null = null;
  return () =>
    (running ??= print().finally(() => {
      running = null;
    }));
}

async function answer(request: IncomingMessage, response: ServerResponse, options: HttpServerOptions): Promise<void> {
  const path = (request.url ?? '/').split('?', 1)[0] ?? '';
  const metrics = path === '/metrics' ? options.metrics : null;
  const isOwn = metrics !== null || path === '/livez' || path === '/readyz';
  if (options.others !== undefined && !isOwn) return options.others(request, response);
  // Closing the connection avoids reading the body.
  if (request.method !== 'GET' && request.method !== 'HEAD') {
    respond(response.setHeader('allow', 'GET, HEAD').setHeader('connection', 'close'), 405, 'only GET and HEAD\n');
    return;
  }
  if (path === '/livez') {
    respond(response, 200, 'ok\n');
  } else if (path === '/readyz') {
    const reason = options.notReady();
    const limitation = options.limitation?.() ?? null;
    const ready = limitation === null ? 'ok\n' : `ok; ${limitation}\n`;
    respond(response, reason === null ? 200 : 503, reason === null ? ready : `${reason}\n`);
  } else if (metrics !== null) {
    respond(response, 200, await metrics.print(), metrics.contentType);
  } else {
    respond(response, 404, 'not found: use /metrics, /livez or /readyz\n');
  }
}

function respond(response: ServerResponse, status: number, body: string, type = 'text/plain; charset=utf-8'): void {
  response.writeHead(status, { 'content-type': type, 'content-length': Buffer.byteLength(body) }).end(body);
}

function close(server: Server, slots: ConnectionSlots): Promise<void> {
  return new Promise((resolve) => {
    const cancel = systemClock.setTimer(STOP_MILLIS, () => {
      for (const socket of [...slots.sockets]) socket.destroy();
    });
    server.close(() => {
      cancel();
      resolve();
    });
    slots.closeIdle(() => true);
  });
}
