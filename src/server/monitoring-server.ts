/**
 * What the metrics port of a server serves.
 */
import type { Risk } from '../config/exposure.ts';
import type { Settings } from '../config/settings.ts';
import { BUILD } from '../lib/build-info.ts';
import { createHttpServer } from '../telemetry/http-server.ts';
import type { HttpServer } from '../telemetry/http-server.ts';
import type { Logger } from '../telemetry/logger.ts';
import type { MetricsRegistry } from '../telemetry/metrics/metrics-registry.ts';
import type { DescriptorPlan } from './resources/descriptor-plan.ts';
import type { Readiness } from './readiness.ts';
import { statusPage } from './status-page.ts';

interface MonitoringParts {
  readonly logger: Logger;
  readonly registry: MetricsRegistry;
  readonly readiness: Readiness;
  readonly descriptors: DescriptorPlan;
  readonly risks: readonly Risk[];
}

/** Creates the server, which does not listen yet. */
export function monitoringServer(settings: Settings, parts: MonitoringParts): HttpServer {
  const { logger, registry, readiness, descriptors, risks } = parts;
  const build = registry.fastNumber('gauge', 'build_info', 'Always 1. The labels are the version and the commit.');
  build.add({ ...BUILD }).value = 1;
  return createHttpServer({
    host: settings.metricsHost,
    port: settings.metricsPort,
    metrics: { contentType: registry.contentType, print: () => registry.print() },
    notReady: () => readiness.notReady,
    limitation: () => readiness.limitation,
    page: () => statusPage(readiness, risks),
    logger,
    connectionsMax: descriptors.metrics,
  });
}
