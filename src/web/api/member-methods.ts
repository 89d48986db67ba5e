/**
 * The methods that only the HTTP API has: the caller, this member, its alerts and its last hour.
 * They are bound like those of gRPC, so the same gate admits their calls. Their messages are JSON.
 */
import * as z from 'zod';
import type { StoreIdentity } from '../../domain/store-identity.ts';
import { METHOD_RULES } from '../../grpc/access/method-rules.ts';
import { bindMethods } from '../../grpc/calls/bind-methods.ts';
import type { CallContext } from '../../grpc/calls/call-context.ts';
import type { MethodShape } from '../../grpc/calls/call.ts';
import type { ServedCall } from '../../grpc/calls/identified-call.ts';
import type { DirectMethod } from '../../grpc/calls/start-call.ts';
import { unary } from '../../grpc/calls/unary-call.ts';
import type { CallFactory } from '../../grpc/calls/unary-call.ts';
import { BUILD } from '../../lib/build-info.ts';
import type { AccessControl } from '../../security/access-control.ts';
import { aclNamesOf, isAdministrator } from '../../domain/access/decide.ts';
import { admittingLists } from '../../domain/access/default-acl.ts';
import { ACTIONS, ALL_STREAMS } from '../../domain/access/role.ts';
import type { MetricsRegistry } from '../../runtime/telemetry/metrics/metrics-registry.ts';
import { SERIES, STEP_SECONDS } from '../history.ts';
import type { History } from '../history.ts';
import { writeTime } from '../json/scalars.ts';
import { memberAlerts } from '../member-alerts.ts';

/** What the methods report. Times are in microseconds since the epoch. */
export interface MemberFacts {
  readonly access: AccessControl;
  readonly pipeline: { readonly identity: StoreIdentity | null };
  readonly history: History;
  readonly registry: MetricsRegistry;
  readonly name: string;
  readonly storage: string;
  /** The `host:port` of gRPC, and whether it has TLS. */
  readonly endpoint: string;
  readonly tls: boolean;
  readonly awaitsImport: boolean;
  readonly startedAt: number;
  readonly auditRetentionMillis: number;
  readonly notReady: () => string | null;
  readonly certificates: () => readonly {
    readonly for: string;
    readonly expiresAt: number;
    readonly usable: boolean;
  }[];
}

const shape = (name: string): MethodShape => ({ path: `/web/${name}`, requestStream: false, responseStream: false });
export const MEMBER_SERVICE = {
  me: shape('Me'),
  server: shape('Server'),
  history: shape('History'),
  alerts: shape('Alerts'),
};

const text = z.string();
const time = z.string().meta({ format: 'date-time' });
const engine = text.describe('The storage engine.');
const grant = z.object({
  actions: z.array(text).readonly().describe('What the caller may do.'),
  streams: text.describe('A stream id, or the beginning of ids followed by "*".'),
});
const me = z.object({
  authentication: z.boolean().describe('Whether callers must authenticate.'),
  user: text.optional().describe('The name of the caller.'),
  by: text.optional().describe('The kind of credentials that the caller has sent.'),
  administrator: z.boolean().describe('Whether the caller is an administrator.'),
  roles: z.array(text).describe('The roles of the caller.'),
  grants: z.array(grant).readonly().describe('What these roles allow.'),
  defaultAcl: z
    .record(text, z.array(text))
    .optional()
    .describe('The lists that admit the caller, by the entry of the default ACL. Not set: there is no default ACL.'),
  endpoint: text.describe('The host:port at which this member serves gRPC.'),
  tls: z.boolean().describe('Whether gRPC has TLS.'),
  storage: engine,
  awaitsImport: z.boolean().describe('Whether this member was started with --await-import.'),
  lineage: text.optional().describe('The lineage of the store. It changes when the store is restored or replaced.'),
  now: time.describe('The time of the clock of this member.'),
});
const certificate = z.object({
  for: text.describe('Who gets the certificate: clients or members.'),
  expiresAt: time.describe('When the certificate expires.'),
  usable: z.boolean().describe('Whether its files could be used when they were last read.'),
});
const server = z.object({
  name: text.describe('The name of this member.'),
  version: text.describe('Its release.'),
  commit: text.describe('The commit that it was built from.'),
  storage: engine,
  startedAt: time.describe('When its process started.'),
  now: time.describe('The time of its clock.'),
  notReady: text.nullable().describe('Why it does not serve. Null: it serves.'),
  auditRetentionMillis: z.number().describe('How long the audit trail is kept. 0: there is none.'),
  certificates: z.array(certificate).describe('Its TLS certificates.'),
});
const samples = z.array(z.number().nullable());
const history = z.object({
  stepSeconds: z.number().describe('The time between two samples.'),
  time: samples.describe('When each sample was taken, in seconds since the epoch.'),
  ...Object.fromEntries(SERIES.map((name) => [name, samples.describe('The value at each time, or null.')])),
});

const alert = z.object({ name: text.describe('Its name in the chart.'), text: text.describe('What it says.') });
const alerts = z.object({ alerts: z.array(alert).describe('The alerts that the status of the cluster cannot show.') });

/** The responses, by the path of the method. */
export const MEMBER_RESPONSES: Readonly<Record<string, z.ZodType>> = {
  [MEMBER_SERVICE.me.path]: me,
  [MEMBER_SERVICE.server.path]: server,
  [MEMBER_SERVICE.history.path]: history,
  [MEMBER_SERVICE.alerts.path]: alerts,
};

/**
 * Returns the methods. A request is the text of a number, which only the history uses: its `after`.
 */
export function memberMethods(facts: MemberFacts, context: CallContext): DirectMethod[] {
  const method = (answer: (call: ServedCall, after: number) => unknown): CallFactory =>
    unary({
      read: (message) => Number(Buffer.from(message).toString()),
      run: (after, _, call) => Promise.resolve(answer(call, after)),
      encode: (value) => Buffer.from(JSON.stringify(value)),
    });
  const factories = {
    me: method((call) => describeCaller(facts, call, context.clock.nowMicros())),
    server: method(() => describeServer(facts, context.clock.nowMicros())),
    history: method((_, after) => ({ stepSeconds: STEP_SECONDS, ...facts.history.columns(after) })),
    alerts: method(async () => ({ alerts: await memberAlerts(facts.registry, facts.history) })),
  };
  const { listMembers: anyUser, status } = METHOD_RULES.cluster;
  return bindMethods(
    MEMBER_SERVICE,
    factories,
    { me: anyUser, server: status, history: status, alerts: status },
    context,
  );
}

function describeCaller(facts: MemberFacts, { admitted }: ServedCall, now: number): z.infer<typeof me> {
  const { access, pipeline, endpoint, tls, storage, awaitsImport } = facts;
  const caller = admitted?.caller ?? null;
  const member = { endpoint, tls, storage, awaitsImport, lineage: pipeline.identity?.lineage, now: writeTime(now) };
  if (caller === null) {
    const grants = [{ actions: ACTIONS, streams: ALL_STREAMS }];
    return { authentication: false, administrator: true, roles: [], grants, ...member };
  }
  const rights = access.rightsOf(caller);
  const { user, roles, grants, defaults } = rights;
  const defaultAcl = defaults && admittingLists(defaults, aclNamesOf(rights));
  const administrator = isAdministrator(rights);
  return { authentication: true, user, by: caller.by, administrator, roles: [...roles], grants, defaultAcl, ...member };
}

function describeServer(facts: MemberFacts, now: number): z.infer<typeof server> {
  const { name, storage, auditRetentionMillis } = facts;
  const certificates = facts.certificates().map((one) => ({ ...one, expiresAt: writeTime(one.expiresAt) }));
  const times = { startedAt: writeTime(facts.startedAt), now: writeTime(now) };
  return { name, ...BUILD, storage, ...times, notReady: facts.notReady(), auditRetentionMillis, certificates };
}
