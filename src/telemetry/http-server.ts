/**
 * The HTTP server for monitoring: /metrics (Prometheus), /livez (the process is alive), /readyz (it
 * serves) and a status page. Connections, request durations and sizes are limited. Must not
 * know what is measured.
 *
 * A connection that pipelines requests is closed, because one packet could ask for the metrics a
 * thousand times.
 *
 * Invariant: a new connection is always accepted, so that probes are answered however many
 * connections are open. At the limit, the longest idle connection is closed.
 */
import { createServer } from 'node:http';
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import { systemClock } from '../lib/clock.ts';
import { ConnectionSlots } from '../net/connection-slots.ts';
import { listen } from '../net/listen.ts';
import type { BoundAddress } from '../net/listen.ts';
import type { Logger } from './logger.ts';

export interface HttpServerOptions {
  readonly host: string;
  /** 0 chooses a free port. */
  readonly port: number;
  /** The response of /metrics. */
  readonly metrics: { readonly contentType: string; readonly print: () => Promise<string> };
  /** Returns null when the store serves, else a short reason why it does not. */
  readonly notReady: () => string | null;
  /** A short remark for the answer of a store that serves, such as a full disk. Default: none. */
  readonly limitation?: () => string | null;
  /** The HTML of `/`. Default: there is no such page. */
  readonly page?: () => string;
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

const DEFAULT_CONNECTIONS = 256;
const TIMEOUT_MILLIS = 10_000;
/** How often the library checks for connections that have timed out. */
const CHECK_MILLIS = 1_000;
const STOP_MILLIS = 1000;

/** Creates the server, which does not listen yet. */
export function createHttpServer(options: HttpServerOptions): HttpServer {
  const slots = new ConnectionSlots(options.connectionsMax ?? DEFAULT_CONNECTIONS);
  const answering = new WeakSet<Socket>();
  const metrics = { ...options.metrics, print: shared(options.metrics.print) };
  const server = createServer(
    {
      headersTimeout: TIMEOUT_MILLIS,
      requestTimeout: TIMEOUT_MILLIS,
      keepAliveTimeout: TIMEOUT_MILLIS,
      connectionsCheckingInterval: CHECK_MILLIS,
    },
    (request, response) => {
      // With pipelining, one packet could ask for the metrics a thousand times.
      if (answering.has(request.socket)) {
        request.socket.destroy();
        return;
      }
      answering.add(request.socket);
      slots.busy(request.socket);
      response.once('close', () => {
        answering.delete(request.socket);
        slots.idle(request.socket);
      });
      answer(request, response, { ...options, metrics }).catch((error: unknown) => {
        options.logger.error('an HTTP request failed', { path: request.url, error });
        response.destroy();
      });
    },
  );
  server.on('connection', (socket: Socket) => {
    slots.take(socket);
  });
  return { start: () => listen(server, options.host, options.port), stop: () => close(server) };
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
  // Closing the connection avoids reading the body.
  if (request.method !== 'GET' && request.method !== 'HEAD') {
    respond(response.setHeader('allow', 'GET, HEAD').setHeader('connection', 'close'), 405, 'only GET and HEAD\n');
    return;
  }
  const path = (request.url ?? '/').split('?', 1)[0];
  if (path === '/livez') {
    respond(response, 200, 'ok\n');
  } else if (path === '/readyz') {
    const reason = options.notReady();
    const limitation = options.limitation?.() ?? null;
    const ready = limitation === null ? 'ok\n' : `ok; ${limitation}\n`;
    respond(response, reason === null ? 200 : 503, reason === null ? ready : `${reason}\n`);
  } else if (path === '/metrics') {
    const text = await options.metrics.print();
    respond(response, 200, text, options.metrics.contentType);
  } else if (path === '/' && options.page !== undefined) {
    response.setHeader('content-security-policy', "default-src 'none'; style-src 'unsafe-inline'");
    respond(response, 200, options.page(), 'text/html; charset=utf-8');
  } else {
    respond(response, 404, 'not found: use /metrics, /livez or /readyz\n');
  }
}

function respond(response: ServerResponse, status: number, body: string, type = 'text/plain; charset=utf-8'): void {
  response.writeHead(status, { 'content-type': type, 'content-length': Buffer.byteLength(body) }).end(body);
}

function close(server: Server): Promise<void> {
  return new Promise((resolve) => {
    const cancel = systemClock.setTimer(STOP_MILLIS, () => {
      server.closeAllConnections();
    });
    server.close(() => {
      cancel();
      resolve();
    });
    server.closeIdleConnections();
  });
}
