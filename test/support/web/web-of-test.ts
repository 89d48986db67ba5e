/**
 * The page and the HTTP API in front of a gRPC service, for one test.
 */
import { onTestFinished } from 'vitest';
import { limits } from '../../../src/domain/limits.ts';
import { systemClock } from '../../../src/lib/clock.ts';
import type { Upgrade } from '../../../src/runtime/net/tls/optional-tls.ts';
import type { ClusterStatus } from '../../../src/storage/ports/cluster-admin.ts';
import type { AccessControl } from '../../../src/security/access-control.ts';
import { createHttpServer } from '../../../src/runtime/telemetry/http-server.ts';
import { silentLogger } from '../../../src/runtime/telemetry/logger.ts';
import { MetricsRegistry } from '../../../src/runtime/telemetry/metrics/metrics-registry.ts';
import { History } from '../../../src/web/history.ts';
import type { WebPolicy } from '../../../src/web/request-guard.ts';
import { WebHandler } from '../../../src/web/web-handler.ts';
import type { GrpcService } from '../grpc/grpc-service.ts';
import { ManualClock } from '../manual-clock.ts';
import { ApiClient } from './api-client.ts';

interface WebOfTestOptions extends Partial<WebPolicy> {
  readonly upgrade?: Upgrade;
  readonly connectionsMax?: number;
  readonly requestBytesMax?: number;
}

const registry = new MetricsRegistry();
const history = new History(registry, () => ({ appliedEnd: 0 }) as ClusterStatus, new ManualClock());

/** Starts it. A service without `access` has no `/me`. */
export async function webOfTest(
  { server, pipeline, address, access }: GrpcService & { readonly access?: AccessControl },
  { upgrade, connectionsMax = 256, requestBytesMax = limits.requestBytes, ...own }: WebOfTestOptions = {},
): Promise<{ api: ApiClient; port: number; web: WebHandler }> {
  const authentication = access?.required ?? false;
  const hosts = { ownHosts: new Set<string>(), webHosts: new Set<string>() };
  const policy = { whyOnlyLoopback: null, grpcHost: '::', needsTls: false, authentication, ...hosts, ...own };
  const web = new WebHandler({ policy, connectionsMax, clock: systemClock });
  const notReady = (): null => null;
  web.serve({
    ...{ handlers: server.handlers, pipeline, access: access as AccessControl, history, requestBytesMax, notReady },
    ...{ name: 'node-1', storage: 'rocksdb', endpoint: address, tls: false, startedAt: 0, auditRetentionMillis: 0 },
    registry,
    awaitsImport: false,
    certificates: () => [],
  });
  const http = createHttpServer({
    ...{ host: '127.0.0.1', port: 0, notReady, others: web.answer, logger: silentLogger, connectionsMax },
    ...(upgrade === undefined ? {} : { upgrade }),
    metrics: { contentType: 'text/plain', print: () => Promise.resolve('a 1\n') },
  });
  const { port } = await http.start();
  onTestFinished(() => http.stop());
  return { api: new ApiClient(`http://127.0.0.1:${port}`), port, web };
}
