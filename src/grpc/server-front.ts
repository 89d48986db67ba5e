/**
 * Chooses what serves the connections of a server: its own thread, or workers.
 */
import { defined } from '../lib/assert.ts';
import type { InvariantViolation } from '../lib/assert.ts';
import type { Clock } from '../lib/clock.ts';
import type { ClosedConnection, ConnectionGateOptions } from '../runtime/net/connection-gate.ts';
import type { TlsSource } from '../runtime/net/tls/tls-source.ts';
import type { AccessControl } from '../security/access-control.ts';
import type { Logger } from '../runtime/telemetry/logger.ts';
import { RepeatedWarnings } from '../runtime/telemetry/repeated-warnings.ts';
import { openTransport } from './grpc-js/call-transport.ts';
import type { TransportSettings } from './grpc-js/call-transport.ts';
import { startCall } from './calls/start-call.ts';
import type { CallHandlers } from './calls/start-call.ts';
import type { CallReceiver } from './grpc-js/library-call.ts';
import type { ServerMemory } from './calls/limits/server-memory.ts';
import { WorkerPool } from './workers/worker-pool.ts';
import type { WorkerPlan } from './workers/worker-pool.ts';

/** See `GrpcServerOptions`. */
interface FrontOptions extends Partial<Pick<TransportSettings, 'tlsOptional' | 'streamsPerConnectionMax'>> {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly tls?: TlsSource;
  readonly access?: AccessControl;
  readonly workers?: WorkerPlan | null;
  readonly onFatal: (error: InvariantViolation) => void;
}

/** What lies between the sockets and the calls of a server. */
export interface ServerFront {
  /** Where the connection gate passes connections. */
  readonly connections: Pick<ConnectionGateOptions, 'accepted' | 'closed' | 'assignToWorker'>;
  /** Calls `listen` when connections can be served. Leaves nothing running if it rejects. */
  start<T>(listen: () => Promise<T>): Promise<T>;
  /** Lets the health check over HTTP pass from now on. */
  goLive(): void;
  /** Tells clients to start no more calls. A connection closes with its last call. */
  shutDown(): void;
  /** To be called when all connections have closed. */
  stop(): Promise<void>;
}

/** Creates the front, which does not run yet. */
export function openFront(
  { clock, logger, tls: source, access, workers = null, onFatal, ...limits }: FrontOptions,
  { requestBytesMax, uploadWindowBytes = 0 }: ServerMemory,
  handlers: CallHandlers,
): ServerFront {
  const { tlsOptional = false, streamsPerConnectionMax = 10_000 } = limits;
  const settings = { tlsOptional, streamsPerConnectionMax, requestBytesMax, uploadWindowBytes };
  const handshakeRefused = (address: string, target: string): void => {
    access?.audit.refused({ caller: null, address, method: 'TLS handshake', target, forwarded: false, client: null });
  };
  const warnings = new RepeatedWarnings(logger, clock);
  const closed: ClosedConnection = (address, reason, holder) => {
    warnings.warn(reason, 'closed the connection of a client', { address, reason, ...holder });
  };
  const shared = { clock, tls: source ?? null, handshakeRefused, closed, ...handlers };
  if (workers === null) {
    const byPath = new Map(handlers.methods.map((method) => [method.path, method]));
    const receive: CallReceiver = (call, { path }) => startCall(call, defined(byPath.get(path), 'a method'), handlers);
    const { accept, ...transport } = openTransport({ ...settings, ...shared, receive, turns: handlers.context.turns });
    return {
      ...transport,
      connections: { accepted: accept, closed },
      start: (listen) => listen(),
      stop: () => Promise.resolve(),
    };
  }
  const pool = new WorkerPool(workers, { ...shared, settings, onFatal });
  return {
    connections: { accepted: () => undefined, closed, assignToWorker: pool.assignToWorker },
    start: (listen) =>
      pool
        .start()
        .then(listen)
        .catch(async (error: unknown) => {
          await pool.stop();
          throw error;
        }),
    goLive: () => pool.goLive(),
    shutDown: () => pool.shutDown(),
    stop: () => pool.stop(),
  };
}
