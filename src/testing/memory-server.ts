/**
 * Composes a server in memory: a cluster of one with the real log, state, pipeline, consumer
 * groups, webhooks and both APIs. It shares its process with an application, so unlike
 * `startServer` it reads no settings, has no metrics and changes nothing in the process. Must not
 * import native code.
 */
import { randomUUID } from 'node:crypto';
import { newClusterKey } from '../cluster/membership/cluster-secrets.ts';
import { openMemberAt } from '../cluster/open-member-at.ts';
import { createGrpcServer } from '../grpc/grpc-server.ts';
import { kurrentMethods } from '../grpc/kurrent/methods.ts';
import { ConsumerGroups } from '../jobs/consumer-groups/consumer-groups.ts';
import { Projections } from '../jobs/projections/projections.ts';
import { Webhooks } from '../jobs/webhooks/webhooks.ts';
import type { WebhooksOptions } from '../jobs/webhooks/webhooks.ts';
import { defined } from '../lib/assert.ts';
import { systemClock } from '../lib/clock.ts';
import type { Clock } from '../lib/clock.ts';
import { KiB, MiB } from '../lib/sizes.ts';
import { parseDestination } from '../runtime/net/destinations.ts';
import { createPipeline } from '../pipeline/create-pipeline.ts';
import { IndexCatalog } from '../pipeline/system/index-catalog.ts';
import type { ReplicatedNode } from '../storage/ports/replicated-node.ts';
import { AccessControl } from '../security/access-control.ts';
import { stopParts } from '../server/stop-parts.ts';
import { MemoryFileSystem } from '../storage/files/memory-file-system.ts';
import { MemoryKeyValue } from '../storage/key-value/memory-key-value.ts';
import { silentLogger } from '../runtime/telemetry/logger.ts';
import type { Logger } from '../runtime/telemetry/logger.ts';

const HOST = '127.0.0.1';

/** The server logs an error only for a fault of its own, which a test should not hide. */
const logger: Logger = {
  ...silentLogger,
  error: (message, fields) => {
    process.emitWarning(`test store: ${message}`, { type: 'GraveyarWarning', detail: JSON.stringify(fields) });
  },
};

export interface MemoryServer {
  readonly address: string;
  /** Tells the server that its clock has jumped ahead. */
  readonly wake: () => void;
  /** Returns the number of events, including all that were acknowledged. */
  readonly end: (signal: AbortSignal) => Promise<number>;
  /** Call it once. */
  readonly stop: () => Promise<void>;
}

/** Starts a server on a free port. `clock` gives events their times, and may jump by any span. */
export async function startMemoryServer(clock: Clock = systemClock): Promise<MemoryServer> {
  const node = await openMemoryMember(clock);
  const { store, admin } = node;
  const pipeline = createPipeline(store, { clock, logger, onFatal, append: { logger, clockStepMillisMax: Infinity } });
  const access = new AccessControl({ pipeline, clock: systemClock, logger, required: false });
  const webhooks = openWebhooks({ access, store });
  const groups = new ConsumerGroups({ pipeline, store, leadership: admin, clock, logger, webhooks });
  const projections = new Projections({ pipeline, store, leadership: admin, access, clock, logger });
  const grpc = createGrpcServer({
    pipeline,
    groups,
    projections,
    indexes: new IndexCatalog(store, pipeline),
    access,
    logger,
    clock: systemClock,
    onFatal,
    host: HOST,
    port: 0,
    cluster: { admin, forwardTls: null },
    more: kurrentMethods,
  });
  const stop = (): Promise<void> => stopParts({ node, pipeline, groups, projections, access, grpc }, systemClock, 0);
  const end = (signal: AbortSignal): Promise<number> => store.awaitLinearizable(signal).then(() => store.appliedEnd);
  try {
    return { address: `${HOST}:${(await grpc.start()).port}`, wake: () => groups.wake(), end, stop };
  } catch (error) {
    await stop();
    throw error;
  }
}

/** Only this machine is allowed, so that a test cannot push to a real receiver by mistake. */
function openWebhooks(parts: Pick<WebhooksOptions, 'access' | 'store'>): Webhooks {
  const allowed = [defined(parseDestination('localhost'), 'the loopback addresses')];
  const key = randomUUID();
  return new Webhooks({
    ...parts,
    network: { allowed, environment: {}, clock: systemClock, names: { directory: '/etc' } },
    readKeys: () => [key],
    connectionsMax: Infinity,
    observer: { of: () => () => undefined, forget: () => undefined },
  });
}

function openMemoryMember(clock: Clock): Promise<ReplicatedNode> {
  const nothing = (): Promise<void> => Promise.resolve();
  return openMemberAt(
    {
      fileSystem: new MemoryFileSystem(),
      openState: () => Promise.resolve(new MemoryKeyValue()),
      path: '/memory',
      logPath: '/memory/log',
      statePath: '/memory/state',
      logId: 1,
      createLog: true,
      memberId: 1,
      clusterId: randomUUID(),
      start: { generation: 1, startId: randomUUID() },
      damage: null,
      noteDamage: nothing,
      joinCluster: nothing,
      release: nothing,
      discard: () => undefined,
      newClusterId: randomUUID,
      newClusterKey,
    },
    // Segments are allocated whole, and the state has every event already.
    { clock, logger, segmentBytes: 256 * KiB, settings: { trimBytes: MiB } },
  );
}

/** Test runners report an uncaught error, and fail the test run. */
function onFatal(error: unknown): void {
  process.nextTick(() => {
    throw error;
  });
}
