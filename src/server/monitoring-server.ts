/**
 * The HTTP ports of a server. The metrics port serves metrics and probes. It also serves the page
 * and the HTTP API, unless `--web-port` gives them a port of their own.
 */
import { clientAddressOf } from '../runtime/config/advertised.ts';
import type { Settings } from '../runtime/config/settings.ts';
import { listenFailure } from '../runtime/exit/failure.ts';
import type { CallHandlers } from '../grpc/calls/start-call.ts';
import { BUILD } from '../lib/build-info.ts';
import type { Clock } from '../lib/clock.ts';
import type { BoundAddress } from '../runtime/net/listen.ts';
import { optionalTls } from '../runtime/net/tls/optional-tls.ts';
import type { ClusterAdmin } from '../storage/ports/cluster-admin.ts';
import type { EventPipeline } from '../pipeline/event-pipeline.ts';
import type { AccessControl } from '../security/access-control.ts';
import { createHttpServer } from '../runtime/telemetry/http-server.ts';
import type { HttpServer, HttpServerOptions } from '../runtime/telemetry/http-server.ts';
import type { LogFields, Logger } from '../runtime/telemetry/logger.ts';
import { createMemberMetrics } from '../runtime/telemetry/metrics/member-metrics.ts';
import type { MetricsRegistry } from '../runtime/telemetry/metrics/metrics-registry.ts';
import { History } from '../web/history.ts';
import { WebHandler } from '../web/web-handler.ts';
import type { ServerTls } from './access/open-tls.ts';
import type { DescriptorPlan } from './resources/descriptor-plan.ts';
import type { Readiness } from './readiness.ts';
import { pageAddress, webHostOf, webPolicy, webWarning } from './web-policy.ts';

interface MonitoringParts {
  readonly logger: Logger;
  readonly clock: Clock;
  readonly registry: MetricsRegistry;
  readonly readiness: Readiness;
  readonly descriptors: DescriptorPlan;
  readonly tls: ServerTls;
}

/** The parts that exist only after the member has been opened. */
interface OpenMember {
  readonly handlers: CallHandlers;
  readonly pipeline: EventPipeline;
  readonly admin: ClusterAdmin;
  readonly access: AccessControl;
  readonly memory: { readonly requestBytesMax: number };
  /** Where gRPC listens. */
  readonly bound: BoundAddress;
}

export interface MonitoringServer {
  /** Closes the ports. */
  stop(): Promise<void>;
  /** Begins to serve the HTTP API. Returns the addresses of the page and the port, for the log. */
  serveApi(member: OpenMember): LogFields;
  /** Refuses new requests of the HTTP API, and resolves when the others have ended. */
  stopApi(graceMillis: number): Promise<void>;
}

/** Opens all HTTP ports, or rejects and leaves none open. */
export async function startMonitoring(settings: Settings, parts: MonitoringParts): Promise<MonitoringServer> {
  const { logger, clock, registry, readiness, descriptors, tls } = parts;
  const build = registry.fastNumber('gauge', 'build_info', 'Always 1. The labels are the version and the commit.');
  build.add({ ...BUILD }).value = 1;
  const notReady = (): string | null => readiness.notReady;
  const startedAt = clock.nowMicros();
  const storeName = settings.storeName ?? settings.owner;
  const web = new WebHandler({ policy: webPolicy(settings), connectionsMax: descriptors.metrics, clock, storeName });
  let open: { readonly access: AccessControl; readonly history: History } | null = null;
  const refused = (address: string, target: string): void => {
    open?.access.audit.refused({
      caller: null,
      address,
      method: 'TLS handshake',
      target,
      forwarded: false,
      client: null,
    });
  };
  const upgrade = tls.clients === null ? {} : { upgrade: optionalTls(tls.clients.forClients, clock, refused) };
  const { metrics, page, stop } = await openPorts(settings, {
    metrics: { contentType: registry.contentType, print: () => registry.print() },
    notReady,
    limitation: () => readiness.limitation ?? tls.forwarding?.problem ?? null,
    ...(settings.web === 'off' ? {} : { others: web.answer, ...upgrade }),
    logger,
    connectionsMax: descriptors.metrics,
  });
  const certificates = (['clients', 'members'] as const).flatMap((name) => {
    const files = tls[name];
    return files === null ? [] : [() => ({ for: name, expiresAt: files.expiresAt * 1e6, usable: files.usable })];
  });
  return {
    stop,
    serveApi: ({ admin, bound, memory: { requestBytesMax }, ...member }) => {
      createMemberMetrics(registry, () => admin.status());
      open = { access: member.access, history: new History(registry, () => admin.status(), clock) };
      const { name, storage, auditRetention: auditRetentionMillis, awaitImport: awaitsImport } = settings;
      const facts = {
        name,
        storage,
        auditRetentionMillis,
        awaitsImport,
        startedAt,
        notReady,
        tls: tls.clients !== null,
      };
      const endpoint = clientAddressOf({ ...settings, port: bound.port });
      const listening = { ...settings, host: bound.host };
      web.policy = webPolicy(listening);
      web.serve({
        ...member,
        ...open,
        ...facts,
        registry,
        requestBytesMax,
        endpoint,
        certificates: () => certificates.map((read) => read()),
      });
      const warning = webWarning(listening, metrics);
      if (warning !== null) logger.warn(warning);
      return { page: pageAddress(listening, page), metricsHost: metrics.host, metricsPort: metrics.port };
    },
    stopApi: (graceMillis) => {
      open?.history.stop();
      return web.stop(graceMillis);
    },
  };
}

interface OpenPorts {
  readonly metrics: BoundAddress;
  readonly page: BoundAddress;
  readonly stop: () => Promise<void>;
}

/** Serves everything on the metrics port, or divides it between two ports. Both have the probes. */
async function openPorts(settings: Settings, served: Omit<HttpServerOptions, 'host' | 'port'>): Promise<OpenPorts> {
  const servers: HttpServer[] = [];
  const stop = async (): Promise<void> => {
    await Promise.all(servers.map((server) => server.stop()));
  };
  const open = async (what: string, options: HttpServerOptions): Promise<BoundAddress> => {
    const server = createHttpServer(options);
    servers.push(server);
    try {
      return await server.start();
    } catch (error) {
      await stop();
      throw listenFailure(error, what, options.host, options.port);
    }
  };
  const { others, ...monitoring } = served;
  const address = { host: settings.metricsHost, port: settings.metricsPort };
  if (others === undefined || settings.webPort === null) {
    const both = await open('metrics', { ...served, ...address });
    return { metrics: both, page: both, stop };
  }
  const metrics = await open('metrics', { ...monitoring, ...address });
  const page = await open('--web-port', {
    ...served,
    metrics: null,
    host: webHostOf(settings),
    port: settings.webPort,
  });
  return { metrics, page, stop };
}
