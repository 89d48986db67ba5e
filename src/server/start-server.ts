/**
 * The composition root of a server. Starts the metrics port, the member, the pipeline and the gRPC
 * port in this order, and stops them in reverse. If a step fails, it stops what was already
 * started.
 */
import { formatSize } from '../runtime/config/size.ts';
import { SERVING_MESSAGE } from '../lib/serving-message.ts';
import { whenAborted } from '../lib/flow/abort.ts';
import { ByteBudget } from '../lib/flow/byte-budget.ts';
import { MiB } from '../lib/sizes.ts';
import type { ReplicatedNode } from '../storage/ports/replicated-node.ts';
import { hasPeerPort } from '../runtime/config/advertised.ts';
import type { Settings } from '../runtime/config/settings.ts';
import type { StoreError } from '../domain/errors.ts';
import { ConsumerGroups } from '../jobs/consumer-groups/consumer-groups.ts';
import { Projections } from '../jobs/projections/projections.ts';
import type { ProjectionsOptions } from '../jobs/projections/projections.ts';
import { reportMissingHooks } from '../grpc/grpc-js/missing-hooks.ts';
import { createGrpcServer } from '../grpc/grpc-server.ts';
import type { GrpcServer } from '../grpc/grpc-server.ts';
import { kurrentMethods } from '../grpc/kurrent/methods.ts';
import { BUILD } from '../lib/build-info.ts';
import type { Clock } from '../lib/clock.ts';
import type { BoundAddress } from '../runtime/net/listen.ts';
import { DEFAULT_APPEND_OPTIONS } from '../pipeline/append/append-options.ts';
import { createPipeline } from '../pipeline/create-pipeline.ts';
import { IndexCatalog } from '../pipeline/system/index-catalog.ts';
import { appendTimeEvents } from '../pipeline/system/time-events.ts';
import type { ComposedPipeline } from '../pipeline/create-pipeline.ts';
import type { AccessControl } from '../security/access-control.ts';
import { meterReads } from '../storage/metered-store.ts';
import { createCallMetrics } from '../runtime/telemetry/metrics/call-metrics.ts';
import { createClusterMetrics } from '../runtime/telemetry/metrics/cluster-metrics.ts';
import { createGroupMetrics } from '../runtime/telemetry/metrics/consumer-group-metrics.ts';
import { createIndexMetrics } from '../runtime/telemetry/metrics/index-metrics.ts';
import type { LogFields, Logger } from '../runtime/telemetry/logger.ts';
import { createCacheMetrics } from '../runtime/telemetry/metrics/memory-metrics.ts';
import { MetricsRegistry } from '../runtime/telemetry/metrics/metrics-registry.ts';
import { createPipelineMetrics } from '../runtime/telemetry/metrics/pipeline-metrics.ts';
import { createProjectionMetrics } from '../runtime/telemetry/metrics/projection-metrics.ts';
import { createSubscriptionMetrics } from '../runtime/telemetry/metrics/subscription-metrics.ts';
import { EXIT } from '../runtime/exit/exit-code.ts';
import { CommandFailure, listenFailure } from '../runtime/exit/failure.ts';
import { keepIdleTime } from './clock/idle-time.ts';
import { LeaderLabel, priorityOf } from './kubernetes/leader-label.ts';
import { PodApi } from './kubernetes/pod-api.ts';
import { apiServerAddress } from './kubernetes/service-account.ts';
import { LeaderContact } from './leader-contact.ts';
import type { Stoppable } from './lifecycle.ts';
import { openFilesMax, planDescriptors } from './resources/descriptor-plan.ts';
import type { DescriptorPlan } from './resources/descriptor-plan.ts';
import { refuseTooLarge, refuseWithoutRoom } from './resources/room-for-append.ts';
import { lendToCache } from './resources/cache-loan.ts';
import { collectBuffers } from './resources/collect-buffers.ts';
import { watchStalls } from '../runtime/telemetry/stall-watch.ts';
import { memoryForScripts, openMemoryAccounts, reportMemory } from './resources/memory-accounts.ts';
import type { MemoryAccounts } from './resources/memory-accounts.ts';
import {
  availableMemory,
  isMemoryLimited,
  MEMORY_LIMIT_MIN,
  planMemory,
  TARGET_BYTES,
} from './resources/memory-plan.ts';
import type { MemoryPlan } from './resources/memory-plan.ts';
import { startMonitoring } from './monitoring-server.ts';
import { readAdminPassword } from './access/admin-password.ts';
import { openOperatorToken } from './access/operator-token-file.ts';
import { untilCompacted } from './resources/compaction-wait.ts';
import { MemberAudit } from './access/member-audit.ts';
import { openAccess } from './access/open-access.ts';
import { keepTruncatingAudit } from './access/truncate-audit.ts';
import { openWebhooks } from './access/open-webhooks.ts';
import { openBackups } from './open-backups.ts';
import type { ServedBackups } from './open-backups.ts';
import { openMember } from './open-member.ts';
import { openServerTls } from './access/open-tls.ts';
import type { ServerTls } from './access/open-tls.ts';
import { Readiness } from './readiness.ts';
import { reportInherited } from './report-inherited.ts';
import { watchRequirement } from './access/remembered-authentication.ts';
import { reportRisks } from './access/report-risks.ts';
import { stopParts } from './stop-parts.ts';
import type { StartedParts } from './stop-parts.ts';
import { countWorkers, planWorkers } from './worker-plan.ts';

/** This many more groups in flight cover a round trip of 400 ms, and fill half of Raft's window. */
const EXTRA_GROUPS_MAX = 128;
/** Consumer groups and projections get at most this part of the memory for responses. */
const JOBS_PART = 1 / 2;

/** The process-wide parts that a server uses. */
export interface ServerContext {
  readonly logger: Logger;
  /** Receives the audit lines, regardless of the level of `logger`. Default: `logger`. */
  readonly auditLogger?: Logger;
  readonly clock: Clock;
  /** The process's environment, which has the address of the Kubernetes API server. */
  readonly environment: Readonly<Record<string, string | undefined>>;
  /** Aborted when the process is asked to stop. Ends a start that waits for free disk space. */
  readonly interrupted?: AbortSignal;
  /** Called with a broken invariant; must end the process. */
  readonly onFatal: (error: unknown) => void;
  /** See `OpenReplicatedStoreOptions`. */
  readonly fatalError?: StoreError | null;
}

/**
 * Starts a server. When this resolves, a cluster of one serves clients. A member of a larger
 * cluster responds, and serves clients once it is in contact with its cluster (see Readiness).
 * Rejects with an error that `describeFailure` can explain.
 */
export async function startServer(settings: Settings, context: ServerContext): Promise<Stoppable> {
  return (await tryStart(settings, context)) ?? startServer({ ...settings, authentication: true }, context);
}

/** Resolves to null, with everything stopped, if the store needs authentication that is not set. */
async function tryStart(settings: Settings, context: ServerContext): Promise<Stoppable | null> {
  const { logger, clock } = context;
  const startedAt = clock.monotonicMillis();
  const label = leaderLabel(settings, context);
  const registry = new MetricsRegistry();
  const memory = shareMemory(settings);
  const descriptors = shareDescriptors(settings, memory);
  const accounts = openMemoryAccounts(memory, context);
  let grpc: GrpcServer | null = null;
  const contact = new LeaderContact(clock, settings.electionTimeout);
  const readiness = new Readiness(contact, (ready) => {
    grpc?.setServing(ready);
    if (ready) logger.info('ready');
    else if (!readiness.stopped) logger.info('not ready', { reason: readiness.notReady });
  });
  const adminPassword = readAdminPassword(settings);
  const risks = reportRisks(settings, registry, logger);
  const operatorToken = openOperatorToken(settings, context);
  const tls = openServerTls(settings, registry, context);
  const started: StartedParts = {
    tls,
    stopCollecting: collectBuffers(memory.garbage, clock, {
      cachedBytes: () => accounts.eventCache.used,
      residentMax: memory.residentMax,
    }),
    stopLending: lendToCache(memory, accounts, clock),
  };
  try {
    const http = await startMonitoring(settings, { logger, clock, registry, readiness, descriptors, tls });
    started.http = http;

    const audit = new MemberAudit();
    const member = { audit, tls: tls.members, observer: createClusterMetrics(registry) };
    const node = await openMember(settings, { ...context, ...member, descriptors, memory, accounts, readiness });
    started.node = node;
    const requirement = await watchRequirement(settings, node, context);
    started.requirement = requirement;
    if (requirement?.found.aborted === true) {
      readiness.stop('starting');
      await stopParts(started, clock, 0);
      return null;
    }
    registry.addSource('store_', () => node.store.gauges());

    // The gRPC server and TLS keep the system clock, because their libraries use it too.
    const checked = { ...context, clock: node.clock };
    const pipeline = openPipeline(settings, checked, { node, contact, registry, memory, accounts });
    started.pipeline = pipeline;
    started.stopNoting = await keepIdleTime(settings, { ...checked, node, eventClock: pipeline.appends.eventClock });
    reportMemory(registry, memory, accounts, { pipeline, store: node.store });
    const maintenance = { pipeline, store: node.store, clock, logger, leads: () => node.admin.leader().self };
    started.stopMarking = appendTimeEvents(maintenance);
    started.stopTruncatingAudit = keepTruncatingAudit(maintenance, settings.auditRetention);

    const access = openAccess(settings, { ...checked, pipeline, node, audit, adminPassword, operatorToken, registry });
    started.access = access;
    const groups = openGroups(settings, checked, { pipeline, node, registry, accounts, access });
    started.groups = groups;
    if (settings.web !== 'off') groups.sampleLag();
    const backups = openBackups(settings, { ...checked, node, pipeline, contact, memory, accounts, registry });
    started.backups = backups;
    const projections = openProjections(settings, checked, { pipeline, node, registry, memory, accounts, access });
    started.projections = projections;

    const served = { pipeline, groups, projections, node, tls, access, risks, backups, readiness };
    grpc = grpcServer(settings, context, { ...served, registry, descriptors, memory, accounts });
    requirement?.guard(grpc.handlers.context);
    await reportMissingHooks(logger);
    const bound = await listenForClients(grpc, settings);
    started.grpc = grpc;
    const web = http.serveApi({ bound, memory, handlers: grpc.handlers, pipeline, admin: node.admin, access });
    void readiness.follow(node, access);
    void readiness.logCauses(logger, clock);
    const startMillis = Math.round(clock.monotonicMillis() - startedAt);
    logger.info(SERVING_MESSAGE, { ...BUILD, ...bound, ...describeServing(settings, web, node, memory), startMillis });
    started.stopWatching = watchStalls(registry, context);
    void reportInherited(node.store, logger);
    label?.follow(node.admin, (state) => {
      // A member that is stopping keeps the lowest priority.
      if (!readiness.stopped) node.admin.setPriority(priorityOf(settings.leaderPriority, state));
    });
    started.label = label;
    return {
      failed: node.store.failed,
      removed: node.removed,
      discarded: node.discarded,
      writable: node.writable,
      secured: requirement === null ? undefined : whenAborted(requirement.found),
      hasOtherVoters: () => hasOtherVoters(settings, node),
      reload: () => tls.reload(),
      stop: () => {
        readiness.stop('stopping');
        return stopParts(started, clock, settings.gracePeriod);
      },
    };
  } catch (error) {
    readiness.stop('not started');
    await stopParts(started, clock, 0, (failure) =>
      logger.warn('a component of the server did not stop cleanly after the failed start', { error: failure }),
    );
    throw error;
  }
}

/** What the log says about a server that has started, besides its address. */
function describeServing(
  settings: Settings,
  web: LogFields,
  { store }: ReplicatedNode,
  { workers }: MemoryPlan,
): LogFields {
  const { tlsCertificate, dataDirectory } = settings;
  return { tls: tlsCertificate !== null, ...web, dataDirectory, events: store.appliedEnd, workers };
}

function hasOtherVoters({ storage }: Settings, { admin }: ReplicatedNode): boolean {
  // Servers over one database have no copies from which to repair it.
  if (storage === 'cql') return false;
  const { memberId, members } = admin.status();
  return members.some(({ id, role }) => id !== memberId && role !== 'learner');
}

interface PipelineParts {
  readonly node: ReplicatedNode;
  readonly contact: LeaderContact;
  readonly registry: MetricsRegistry;
  readonly memory: MemoryPlan;
  readonly accounts: MemoryAccounts;
}

/** Creates the pipeline on the member's store, within the memory plan. */
function openPipeline(
  settings: Settings,
  { clock, logger, onFatal }: ServerContext,
  parts: PipelineParts,
): ComposedPipeline {
  const { node, contact, registry, memory, accounts } = parts;
  const { group } = DEFAULT_APPEND_OPTIONS;
  createCacheMetrics(registry, node.store.cacheEvents(accounts.eventCache));
  createIndexMetrics(registry, node.store, clock);
  node.store.limitLoads(accounts.loads);
  const storeReads = meterReads(node.store, accounts.responses, clock, memory.fetches);
  const jobShare = new ByteBudget('reads of jobs', Math.floor(memory.responses * JOBS_PART));
  return createPipeline(node.store, {
    storeReads,
    jobReads: meterReads(storeReads, jobShare, clock, memory.fetches),
    clock,
    contact,
    logger,
    onFatal,
    append: {
      observer: createPipelineMetrics(registry),
      logger,
      clockStepMillisMax: settings.maxClockStep,
      awaitsImport: settings.awaitImport,
      admission: { ...DEFAULT_APPEND_OPTIONS.admission, bytesMax: memory.appends, refuse: roomCheck(settings, memory) },
      group: { ...group, bytesMax: node.groupBytesMax ?? group.bytesMax },
      // A CQL database commits one group after the other.
      extraGroupsMax: settings.storage === 'cql' ? 0 : EXTRA_GROUPS_MAX,
      unappliedBytesMax: memory.replication,
      afterLarge: () => untilCompacted(node.store, clock),
    },
    subscribe: {
      observer: createSubscriptionMetrics(registry),
      settings: { windowBytesMax: memory.subscriptions },
      memory: accounts.responses,
    },
  });
}

/** Creates the consumer groups, with their metrics. */
function openGroups(
  settings: Settings,
  { clock, logger, environment }: ServerContext,
  parts: Pick<GrpcParts, 'pipeline' | 'node' | 'registry' | 'accounts' | 'access'>,
): ConsumerGroups {
  const { pipeline, node, registry, accounts, access } = parts;
  const webhooks = openWebhooks(settings, { clock, logger, environment, registry, access, store: pipeline });
  const memory = accounts.consumerGroups;
  const groups = new ConsumerGroups({
    pipeline: pipeline.forJobs,
    store: node.store,
    leadership: node.admin,
    clock,
    logger,
    memory,
    webhooks,
    creators: access,
  });
  createGroupMetrics(registry, async () =>
    (await groups.measure()).map(({ definition, consumers, ...numbers }) => ({
      ...numbers,
      name: definition.name,
      consumers: consumers.length,
    })),
  );
  return groups;
}

/** Creates the server projections, with their metrics. */
function openProjections(
  settings: Settings,
  { clock, logger }: ServerContext,
  parts: Pick<GrpcParts, 'pipeline' | 'node' | 'registry' | 'memory' | 'accounts' | 'access'>,
): Projections {
  const { pipeline, node, registry, memory, accounts, access } = parts;
  const job = { pipeline: pipeline.forJobs, store: node.store, leadership: node.admin, access, clock, logger };
  const projections = new Projections({
    ...job,
    ...memoryOfProjections(settings, memory),
    budget: accounts.projections,
  });
  createProjectionMetrics(registry, () => projections.measure());
  return projections;
}

interface GrpcParts {
  readonly pipeline: ComposedPipeline;
  readonly groups: ConsumerGroups;
  readonly projections: Projections;
  readonly node: ReplicatedNode;
  readonly registry: MetricsRegistry;
  readonly descriptors: DescriptorPlan;
  readonly memory: MemoryPlan;
  readonly accounts: MemoryAccounts;
  readonly tls: ServerTls;
  readonly access: AccessControl;
  readonly risks: readonly string[];
  readonly readiness: Readiness;
  readonly backups: ServedBackups;
}

function grpcServer(
  settings: Settings,
  { logger, clock, onFatal }: ServerContext,
  {
    pipeline,
    groups,
    projections,
    node,
    registry,
    descriptors,
    tls,
    memory,
    accounts,
    access,
    risks,
    readiness,
    backups,
  }: GrpcParts,
): GrpcServer {
  return createGrpcServer({
    pipeline,
    groups,
    projections,
    indexes: new IndexCatalog(node.store, pipeline),
    access,
    logger,
    clock,
    host: settings.host,
    port: settings.port,
    observer: createCallMetrics(registry),
    onFatal,
    cluster: { admin: node.admin, forwardTls: tls.forwarding, resolvesMembers: true, risks, backups, readiness },
    more: (parts, context) => kurrentMethods(parts, context, { omitsCaughtUp: settings.kurrentOmitCaughtUp }),
    serving: false,
    workers: planWorkers(memory),
    // Connections take memory too: 20 KiB each, and up to 64 KiB more for unfinished headers.
    connectionsMax: Math.min(descriptors.clients, memory.calls),
    memory: {
      ...accounts,
      requestBytesMax: memory.requestBytesMax,
      callsMax: memory.calls,
      uploadWindowBytes: memory.windows,
    },
    ...(tls.clients === null ? {} : { tls: tls.clients.forClients, tlsOptional: settings.tlsOptional }),
  });
}

/** Plans the memory. Throws when it is too small for the workers or for the cache. */
function shareMemory(settings: Settings): MemoryPlan {
  const { memoryLimit, eventCacheSize } = settings;
  const total = memoryLimit ?? availableMemory();
  const others = fixedParts(settings, total);
  // A limit above the container's or the machine's memory must not let the cache outgrow that.
  const real = Math.min(total, Math.max(availableMemory(), MEMORY_LIMIT_MIN));
  const usual = planMemory(real, ...others, memoryLimit !== null || isMemoryLimited(null) ? 'rest' : 'modest');
  const plan = planMemory(total, ...others, eventCacheSize ?? usual.eventCache);
  if (eventCacheSize === null) return { ...plan, cacheLoan: usual.cacheLoan, residentMax: usual.residentMax };
  if (plan.eventCache === eventCacheSize) return plan;
  const largest = formatSize(Math.floor(plan.eventCache / MiB) * MiB);
  const problem = `${formatSize(eventCacheSize)} leaves too little memory to the rest of the server`;
  throw new CommandFailure(`--event-cache-size: ${problem}; use at most ${largest}, or more memory`, EXIT.usage);
}

/**
 * Returns the memory of projections, and a function that advises a larger memory limit. The advice
 * allows for the configured workers, cache and archive.
 */
function memoryOfProjections(settings: Settings, plan: MemoryPlan): Pick<ProjectionsOptions, 'memory' | 'memoryFor'> {
  const planFor = (total: number): MemoryPlan =>
    planMemory(total, ...fixedParts(settings, total), settings.eventCacheSize ?? 'modest');
  return { memory: plan.projections, memoryFor: (bytes) => memoryForScripts(bytes, plan.total, planFor) };
}

function fixedParts({ workers, archiveTo }: Settings, total: number): [number, keyof typeof TARGET_BYTES | null] {
  const target =
    (['s3', 'azure'] as const).find((kind) => archiveTo?.toLowerCase().startsWith(`${kind}:`)) ?? 'directory';
  return [countWorkers(workers, total), archiveTo === null ? null : target];
}

/** An archiver writes to a directory through a child process. */
function roomCheck(settings: Settings, { total }: MemoryPlan): (bytes: number) => ReturnType<typeof refuseWithoutRoom> {
  const [, target] = fixedParts(settings, total);
  const childBytes = target === 'directory' ? TARGET_BYTES.directory : 0;
  return (bytes) => refuseTooLarge(bytes, total) ?? refuseWithoutRoom(bytes, childBytes);
}

/** Plans the file descriptors. Throws when the limit on open files is too low to serve. */
function shareDescriptors(settings: Settings, { workers }: MemoryPlan): DescriptorPlan {
  const limit = openFilesMax();
  const plan = planDescriptors(limit, { ...settings, workers, hasPeers: hasPeerPort(settings) });
  if ('clients' in plan) return plan;
  const { needed } = plan;
  throw new CommandFailure(
    `the limit on open files (ulimit -n) is ${limit}, but these settings need at least ${needed}; raise the limit or lower --log-size`,
    EXIT.usage,
  );
}

/** Creates the updater of the leader label, if `--kubernetes-pod` is set. */
function leaderLabel(settings: Settings, { clock, logger, environment }: ServerContext): LeaderLabel | null {
  const { kubernetesPod: podName, kubernetesCredentials: credentialsDirectory } = settings;
  if (podName === null) return null;
  const server = apiServerAddress(environment);
  if (server === null) {
    throw new CommandFailure('--kubernetes-pod: not running in a pod: KUBERNETES_SERVICE_HOST is not set', EXIT.usage);
  }
  return new LeaderLabel({ pods: new PodApi({ server, credentialsDirectory, clock }), podName, clock, logger });
}

/** Opens all ports for clients, or none. Resolves to the address of the first. */
async function listenForClients(grpc: GrpcServer, { host, port, kurrentPort }: Settings): Promise<BoundAddress> {
  const bound = await grpc.start().catch((error: unknown) => {
    throw listenFailure(error, 'clients', host, port);
  });
  if (kurrentPort === null) return bound;
  try {
    await grpc.addPort(kurrentPort);
  } catch (error) {
    await grpc.stop(0);
    throw listenFailure(error, '--kurrent-port', host, kurrentPort);
  }
  return bound;
}
