/**
 * A server that requires authentication, on an in-memory store, with an administrator.
 */
import { onTestFinished } from 'vitest';
import type { GraveyarClient } from '../../../src/client/index.ts';
import type { Credentials } from '../../../src/client/index.ts';
import { ConsumerGroups } from '../../../src/jobs/consumer-groups/consumer-groups.ts';
import { Projections } from '../../../src/jobs/projections/projections.ts';
import type { GroupWebhooks } from '../../../src/jobs/consumer-groups/served-group.ts';
import type { GrpcServerOptions } from '../../../src/grpc/grpc-server.ts';
import { systemClock } from '../../../src/lib/clock.ts';
import type { AppendOptions } from '../../../src/pipeline/append/append-options.ts';
import { createPipeline } from '../../../src/pipeline/create-pipeline.ts';
import { IndexCatalog } from '../../../src/pipeline/system/index-catalog.ts';
import type { ComposedPipeline } from '../../../src/pipeline/create-pipeline.ts';
import { AccessControl } from '../../../src/security/access-control.ts';
import type { AccessControlOptions } from '../../../src/security/access-control.ts';
import { PasswordHasher } from '../../../src/security/authentication/password-hasher.ts';
import { MemoryStore } from '../store/memory-store.ts';
import { silentLogger } from '../../../src/runtime/telemetry/logger.ts';
import type { Logger, LogFields } from '../../../src/runtime/telemetry/logger.ts';
import { InterruptedLeadership } from '../consumer-groups/groups-subjects.ts';
import { eventually } from '../eventually.ts';
import { startService } from '../grpc/grpc-service.ts';
import type { GrpcService } from '../grpc/grpc-service.ts';

export const ADMIN = { username: 'admin', password: 'correct horse' } as const;

export interface SecuredService extends GrpcService {
  readonly pipeline: ComposedPipeline;
  readonly access: AccessControl;
  readonly groups: ConsumerGroups;
  /** A client of the administrator, or of others. */
  readonly as: (credentials?: Credentials) => GraveyarClient;
  /** The lines of the audit log. */
  readonly audit: LogFields[];
}

/** Hashes passwords fast. */
export function fastHasher(): PasswordHasher {
  return new PasswordHasher([16, 1, 1]);
}

/** Starts a server, which stops with the test. Resolves when the administrator exists. */
export async function startSecured(
  options: Partial<GrpcServerOptions> = {},
  own: Partial<AccessControlOptions> = {},
  append: Partial<AppendOptions> = {},
  webhooks: (access: AccessControl) => GroupWebhooks | null = () => null,
): Promise<SecuredService> {
  const store = await MemoryStore.open();
  const pipeline = createPipeline(store, { append });
  const audit: LogFields[] = [];
  const logger: Logger = {
    ...silentLogger,
    info: (message, fields = {}) => {
      if (message === 'audit') audit.push(fields);
    },
  };
  const parts = { pipeline, clock: systemClock, logger, required: true, adminPassword: ADMIN.password };
  const access = new AccessControl({ ...parts, hasher: fastHasher(), ...own });
  const groups =
    options.groups ?? new ConsumerGroups({ pipeline, store, webhooks: webhooks(access), creators: access });
  const projections = new Projections({ ...parts, store, access, leadership: new InterruptedLeadership() });
  const indexes = new IndexCatalog(store, pipeline);
  const service = await startService({ pipeline, access, groups, projections, indexes, ...options });
  const as = (credentials: Credentials = ADMIN): GraveyarClient => service.client({ credentials, discover: false });
  onTestFinished(async () => {
    await service.stop();
    if (options.groups === undefined) await groups.stop();
    await projections.close();
    access.stop();
    await pipeline.stop();
    await store.close();
  });
  const { signal } = new AbortController();
  const hasAdmin = async (): Promise<boolean> => (await access.accounts.current(signal)).users.length === 1;
  await eventually('the first administrator', hasAdmin);
  return { ...service, pipeline, access, groups, as, audit };
}
