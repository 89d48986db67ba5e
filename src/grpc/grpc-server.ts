/**
 * The gRPC server: options, start and stop. Composes the other files of this folder, and defines
 * the order of the steps of a stop.
 */
import type { Backups } from '../storage/ports/backups.ts';
import type { ClusterAdmin } from '../storage/ports/cluster-admin.ts';
import type { ConsumerGroups } from '../jobs/consumer-groups/consumer-groups.ts';
import type { InvariantViolation } from '../lib/assert.ts';
import type { CancelTimer, Clock } from '../lib/clock.ts';
import { ConnectionGate } from '../runtime/net/connection-gate.ts';
import type { BoundAddress } from '../runtime/net/listen.ts';
import type { TlsSource } from '../runtime/net/tls/tls-source.ts';
import type { EventPipeline } from '../pipeline/event-pipeline.ts';
import type { AccessControl } from '../security/access-control.ts';
import type { CallObserver } from '../runtime/telemetry/call-observer.ts';
import { noCallObserver } from '../runtime/telemetry/call-observer.ts';
import type { Logger } from '../runtime/telemetry/logger.ts';
import { RepeatedWarnings } from '../runtime/telemetry/repeated-warnings.ts';
import { groupsForCalls } from './access/groups-for-calls.ts';
import { CallGate } from './access/call-gate.ts';
import { Rehashes } from './access/rehashes.ts';
import { CallContext } from './calls/call-context.ts';
import type { CallConnection } from './calls/call-stream.ts';
import { FailureReporter } from './calls/failure-reporter.ts';
import { Forwarder } from './calls/forwarder.ts';
import type { CallHandlers } from './calls/start-call.ts';
import { Health } from './health.ts';
import { LeaderConnections } from './calls/leader-connections.ts';
import { directMethods } from './native/methods.ts';
import type { ServedCluster } from './native/cluster-methods.ts';
import type { MoreMethods } from './native/methods.ts';
import { KeptRequests } from './calls/limits/kept-requests.ts';
import type { Projections } from '../jobs/projections/projections.ts';
import type { IndexCatalog } from '../pipeline/system/index-catalog.ts';
import { openFront } from './server-front.ts';
import { defaultMemory } from './calls/limits/server-memory.ts';
import type { ServerMemory } from './calls/limits/server-memory.ts';
import { RequestIntake } from './calls/limits/request-intake.ts';
import { ResponseMemory } from './calls/limits/response-memory.ts';
import { relayedIntake } from './workers/relayed-call.ts';
import type { WorkerPlan } from './workers/worker-pool.ts';

/** The parts and settings of a server. */
export interface GrpcServerOptions {
  readonly pipeline: EventPipeline;
  /** Without them, there is no ConsumerGroups service. */
  readonly groups?: ConsumerGroups;
  /** If this is absent, the server has no Projections service. */
  readonly projections?: Projections;
  /** If this is absent, the server has no Indexes service. */
  readonly indexes?: IndexCatalog;
  readonly logger: Logger;
  readonly clock: Clock;
  /** A local address; `::` for all. */
  readonly host: string;
  /** 0 chooses a free port. */
  readonly port: number;
  /** Without it, connections are not encrypted. */
  readonly tls?: TlsSource;
  /**
   * Accepts clients without TLS too, and connects to members without it. Default false.
   */
  readonly tlsOptional?: boolean;
  readonly observer?: CallObserver;
  /** Gets a broken invariant; it must end the process. */
  readonly onFatal: (error: InvariantViolation) => void;
  /**
   * The cluster of this server. Appends are forwarded to its leader, and the Cluster service is
   * available.
   */
  readonly cluster?: {
    readonly admin: ClusterAdmin;
    readonly forwardTls: TlsSource | null;
    /** Whether to resolve the members' names in advance, for forwarding without DNS. */
    readonly resolvesMembers?: boolean;
    /** See `ClusterState.risks`. Default: none. */
    readonly risks?: readonly string[];
    readonly readiness?: ServedCluster['readiness'];
    /** Without this, the server sends no records, and has no archive. */
    readonly backups?: Backups;
  };
  /** Users and their rights. Without it, there is no Access service, and everybody may call. */
  readonly access?: AccessControl;
  /** The methods of further services. Default: none. */
  readonly more?: MoreMethods;
  /** The health status after the start, default true. See {@link GrpcServer.setServing}. */
  readonly serving?: boolean;
  /** Default 10,000. */
  readonly connectionsMax?: number;
  /**
   * The maximum number of calls at once on one connection, default 10,000. Clients delay the rest.
   */
  readonly streamsPerConnectionMax?: number;
  /** Default: 1 GiB each for requests and responses, and 100,000 calls. */
  readonly memory?: ServerMemory;
  /** The longest time that a unary call may take, in milliseconds, default 60,000. */
  readonly unaryMillisMax?: number;
  /** Threads that serve the connections. Default: none, the calling thread does. */
  readonly workers?: WorkerPlan | null;
}

/** A gRPC server. */
export interface GrpcServer {
  /**
   * Starts to listen. Health checks then return SERVING, unless `serving` is false. Rejects with
   * the system's error, for example EADDRINUSE.
   */
  start(): Promise<BoundAddress>;
  /** Serves the same APIs on another port of the host. Rejects like {@link start}. */
  addPort(port: number): Promise<BoundAddress>;
  /** Changes the health status, for a pipeline that cannot serve at the moment. */
  setServing(serving: boolean): void;
  /** The methods and what their calls share, for calls that arrive by another transport. */
  readonly handlers: CallHandlers;
  /** The number of live calls, for metrics and tests. */
  readonly liveCalls: number;
  /**
   * Stops the server. Health checks return NOT_SERVING, and new connections and calls are rejected.
   * Sessions and subscriptions end with UNAVAILABLE, sessions after they have answered the appends
   * that were read. Other calls finish. Connections are closed at most a second after the
   * last call has ended, or after `graceMillis`. Calls of other transports are forwarded until
   * `otherCalls` resolves. Idempotent.
   */
  stop(graceMillis: number, otherCalls?: Promise<void>): Promise<void>;
}

const EVENT_STORE_NAME = 'graveyar.v1.EventStore';
const CLUSTER_NAME = 'graveyar.v1.Cluster';
const GROUPS_NAME = 'graveyar.v1.ConsumerGroups';
const PROJECTIONS_NAME = 'graveyar.v1.Projections';
const INDEXES_NAME = 'graveyar.v1.Indexes';
const ACCESS_NAME = 'graveyar.v1.Access';

const noMethods: MoreMethods = () => [];

/** Creates a server, which does not listen yet. */
export function createGrpcServer(options: GrpcServerOptions): GrpcServer {
  const { pipeline, clock, observer = noCallObserver, access = null, groups = null, more = noMethods } = options;
  const { projections = null, indexes = null } = options;
  const cluster = clusterOf(options);
  const services = [
    EVENT_STORE_NAME,
    ...(cluster === null ? [] : [CLUSTER_NAME]),
    ...(groups === null ? [] : [GROUPS_NAME]),
    ...(projections === null ? [] : [PROJECTIONS_NAME]),
    ...(indexes === null ? [] : [INDEXES_NAME]),
    ...(access === null ? [] : [ACCESS_NAME]),
  ];
  const health = new Health(services, () => cluster?.admin.status().clusterId ?? '');
  const memory = options.memory ?? defaultMemory();
  const keep = oncePerConnection(({ socket }) => {
    gate.busy(socket);
  });
  const context = callContext(options, memory, keep, cluster?.forwarder ?? null);
  const warnings = new RepeatedWarnings(options.logger, options.clock);
  const groupsOf = groups === null ? null : groupsForCalls(groups, context);
  const parts = { pipeline, groupsOf, projections, indexes, cluster, access, health, warnings };
  const methods = directMethods(parts, context, more);
  // If callers must authenticate, unauthenticated connections count as idle and can be evicted.
  const front = openFront(options, memory, { methods, context, ...(context.gate === null ? { called: keep } : {}) });
  const gate = new ConnectionGate({
    ...front.connections,
    max: options.connectionsMax ?? 10_000,
    clock,
    refused: () => {
      observer.connectionRefused();
    },
  });
  const setServing = (serving: boolean): void => {
    health.setServing(serving);
    // As in KurrentDB, the check keeps passing without a leader, since it may be a liveness probe.
    if (serving) front.goLive();
  };
  let stopped: Promise<void> | null = null;
  const stop = async (graceMillis: number, otherCalls?: Promise<void>): Promise<void> => {
    health.setServing(false);
    const closed = gate.close();
    context.drain();
    front.shutDown();
    const cut = (): void => gate.cut();
    const cancels = [clock.setTimer(graceMillis, cut), afterLastCall(context, cut)];
    await closed;
    for (const cancel of cancels) cancel();
    await Promise.all([front.stop(), otherCalls]);
    cluster?.forwarder.close();
  };
  return {
    async start() {
      const bound = await front.start(() => gate.listen(options.host, options.port));
      setServing(options.serving ?? true);
      return bound;
    },
    handlers: { methods, context },
    addPort: (port) => gate.listen(options.host, port),
    setServing,
    get liveCalls() {
      return context.liveCalls;
    },
    stop: (graceMillis, otherCalls) => (stopped ??= stop(graceMillis, otherCalls)),
  };
}

/** The interval between checks. Clients get one to two intervals to read their last responses. */
const LINGER_MILLIS = 500;

/**
 * Calls `idle` when two checks in a row have found no call. A client that is silent, or never
 * closes its side, would otherwise delay a stop for the whole grace period.
 */
function afterLastCall({ clock, slots }: CallContext, idle: () => void): CancelTimer {
  let cancel: CancelTimer;
  const look = (wasIdle: boolean): void => {
    const isIdle = slots.count === 0;
    if (wasIdle && isIdle) idle();
    else cancel = clock.setTimer(LINGER_MILLIS, () => look(isIdle));
  };
  look(false);
  return () => cancel();
}

type ConnectionListener = (session: CallConnection) => void;

function oncePerConnection(listener: ConnectionListener): ConnectionListener {
  const known = new WeakSet<CallConnection>();
  return (session) => {
    if (known.has(session)) return;
    known.add(session);
    listener(session);
  };
}

/** What all calls of the server share. */
function callContext(
  options: GrpcServerOptions,
  memory: ServerMemory,
  authenticated: ConnectionListener,
  forwarder: Forwarder | null,
): CallContext {
  const { clock, logger, observer = noCallObserver, access, workers = null } = options;
  const { requests, responses, requestBytesMax, callsMax } = memory;
  return new CallContext({
    clock,
    observer,
    logger,
    failures: new FailureReporter(logger, options.onFatal),
    unaryMillisMax: options.unaryMillisMax ?? 60_000,
    gate:
      access?.required === true
        ? new CallGate(access, authenticated, new Rehashes(access, forwarder, clock, logger))
        : null,
    memory: {
      requests,
      intake:
        workers === null
          ? new RequestIntake({ budget: requests, clock, messageBytesMax: requestBytesMax })
          : relayedIntake,
      kept: new KeptRequests(requests, clock),
      responses: new ResponseMemory(responses, clock),
      callsMax,
    },
  });
}

function clusterOf({ cluster, groups, clock, logger, tlsOptional }: GrpcServerOptions): ServedCluster | null {
  if (cluster === undefined) return null;
  const { admin, forwardTls, risks = [], backups, readiness } = cluster;
  const connections = new LeaderConnections(forwardTls, clock, logger, tlsOptional);
  if (cluster.resolvesMembers === true) connections.prepareFor(admin);
  return { admin, risks, backups, groups, readiness, forwarder: new Forwarder(admin, connections, clock) };
}
