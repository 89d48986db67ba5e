/**
 * What the metrics port of a server serves: metrics and probes, the page and the HTTP API.
 */
import { clientAddressOf } from '../config/advertised.ts';
import type { Settings } from '../config/settings.ts';
import type { CallHandlers } from '../grpc/calls/start-call.ts';
import { BUILD } from '../lib/build-info.ts';
import type { Clock } from '../lib/clock.ts';
import type { BoundAddress } from '../net/listen.ts';
import { optionalTls } from '../net/tls/optional-tls.ts';
import type { ClusterAdmin } from '../ports/cluster-admin.ts';
import type { AccessControl } from '../security/access-control.ts';
import { createHttpServer } from '../telemetry/http-server.ts';
import type { HttpServer } from '../telemetry/http-server.ts';
import type { LogFields, Logger } from '../telemetry/logger.ts';
import { createMemberMetrics } from '../telemetry/metrics/member-metrics.ts';
import type { MetricsRegistry } from '../telemetry/metrics/metrics-registry.ts';
import { History } from '../web/history.ts';
import { WebHandler } from '../web/web-handler.ts';
import type { ServerTls } from './access/open-tls.ts';
import type { DescriptorPlan } from './resources/descriptor-plan.ts';
import type { Readiness } from './readiness.ts';
import { pageAddress, webPolicy, webWarning } from './web-policy.ts';

interface MonitoringParts {
  readonly logger: Logger;
  readonly clock: Clock;
  readonly registry: MetricsRegistry;
  readonly readiness: Readiness;
  readonly descriptors: DescriptorPlan;
  readonly tls: ServerTls;
}

/** What exists only once the member is open. */
interface OpenMember {
  readonly handlers: CallHandlers;
  readonly admin: ClusterAdmin;
  readonly access: AccessControl;
  readonly memory: { readonly requestBytesMax: number };
  /** Where gRPC listens, and where this server does. */
  readonly bound: BoundAddress;
  readonly metrics: BoundAddress;
}

export interface MonitoringServer extends HttpServer {
  /** Begins to serve the HTTP API. Returns the addresses of the page and the port, for the log. */
  serveApi(member: OpenMember): LogFields;
  /** Refuses new requests of the HTTP API, and resolves when the others have ended. */
  stopApi(graceMillis: number): Promise<void>;
}

/** Creates the server, which does not listen yet. */
export function monitoringServer(settings: Settings, parts: MonitoringParts): MonitoringServer {
  const { logger, clock, registry, readiness, descriptors, tls } = parts;
  const build = registry.fastNumber('gauge', 'build_info', 'Always 1. The labels are the version and the commit.');
  build.add({ ...BUILD }).value = 1;
  const notReady = (): string | null => readiness.notReady;
  const startedAt = clock.nowMicros();
  const web = new WebHandler({ policy: webPolicy(settings), connectionsMax: descriptors.metrics, clock });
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
  const server = createHttpServer({
    host: settings.metricsHost,
    port: settings.metricsPort,
    metrics: { contentType: registry.contentType, print: () => registry.print() },
    notReady,
    limitation: () => readiness.limitation,
    ...(settings.web === 'off' ? {} : { others: web.answer, ...upgrade }),
    logger,
    connectionsMax: descriptors.metrics,
  });
  const certificates = (['clients', 'members'] as const).flatMap((name) => {
    const files = tls[name];
    return files === null ? [] : [() => ({ for: name, expiresAt: files.expiresAt * 1e6, usable: files.usable })];
  });
  return {
    ...server,
    serveApi: ({ admin, bound, metrics, memory: { requestBytesMax }, ...member }) => {
      createMemberMetrics(registry, () => admin.status());
      open = { access: member.access, history: new History(registry, () => admin.status(), clock) };
      const { name, storage, auditRetention: auditRetentionMillis } = settings;
      const facts = { name, storage, auditRetentionMillis, startedAt, notReady, tls: tls.clients !== null };
      const endpoint = clientAddressOf({ ...settings, port: bound.port });
      const listening = { ...settings, host: bound.host };
      web.policy = webPolicy(listening);
      web.serve({
        ...member,
        ...open,
        ...facts,
        requestBytesMax,
        endpoint,
        certificates: () => certificates.map((read) => read()),
      });
      const warning = webWarning(listening, metrics);
      if (warning !== null) logger.warn(warning);
      return { page: pageAddress(listening, metrics), metricsHost: metrics.host, metricsPort: metrics.port };
    },
    stopApi: (graceMillis) => {
      open?.history.stop();
      return web.stop(graceMillis);
    },
  };
}
