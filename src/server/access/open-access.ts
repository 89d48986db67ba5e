/**
 * Opens the access control of a server over its pipeline.
 */
import { existsSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { REJOIN_FILE } from '../../cluster/self-repair.ts';
import type { ReplicatedNode } from '../../storage/ports/replicated-node.ts';
import type { Settings } from '../../runtime/config/settings.ts';
import { notLeader } from '../../domain/errors.ts';
import { readDocument } from '../../domain/removal/metadata-document.ts';
import { subjectOf } from '../../domain/removal/stream-metadata.ts';
import type { Clock } from '../../lib/clock.ts';
import { secretText } from '../../lib/text/secret-text.ts';
import type { ComposedPipeline } from '../../pipeline/create-pipeline.ts';
import { AccessControl } from '../../security/access-control.ts';
import { followResets } from '../../security/accounts/admin-reset.ts';
import { keepAdminPassword } from '../../security/accounts/keep-admin-password.ts';
import type { AuditStreamOptions, StreamEntry } from '../../security/audit/audit-trail.ts';
import type { OperatorToken } from '../../security/authentication/operator-token.ts';
import { PasswordHasher } from '../../security/authentication/password-hasher.ts';
import { UserLimits } from '../../security/user-limits.ts';
import { FailureLog, keepRepeating } from '../../runtime/telemetry/keep-trying.ts';
import type { Logger } from '../../runtime/telemetry/logger.ts';
import type { MetricsRegistry } from '../../runtime/telemetry/metrics/metrics-registry.ts';
import { RepeatedWarnings } from '../../runtime/telemetry/repeated-warnings.ts';
import { keptPasswordFile } from './admin-password.ts';
import { jwtOptions } from './jwt-options.ts';
import type { MemberAudit } from './member-audit.ts';

/** Servers post their audit entries once a second, so the leader looks for them as often. */
const COLLECT_MILLIS = 1_000;

/** What access control needs besides the settings. */
export interface AccessParts {
  readonly clock: Clock;
  readonly logger: Logger;
  readonly auditLogger?: Logger;
  readonly pipeline: ComposedPipeline;
  readonly node: Pick<ReplicatedNode, 'admin' | 'store' | 'auditMailbox'>;
  readonly audit: MemberAudit;
  readonly adminPassword: string | null;
  readonly operatorToken: OperatorToken | null;
  readonly registry: MetricsRegistry;
}

/** Opens the access control. The caller must stop it before it stops the pipeline. */
export function openAccess(settings: Settings, parts: AccessParts): AccessControl {
  const { node, registry, audit, pipeline, clock, logger, auditLogger = logger, adminPassword, operatorToken } = parts;
  const { authentication: required, audit: auditScope, auditRetention: retentionMillis } = settings;
  const auditStream = retentionMillis === 0 ? null : { retentionMillis, ...wayToLeader(node, audit) };
  const limits = openLimits(settings, registry, clock);
  const hasher = new PasswordHasher();
  const access = new AccessControl({
    pipeline,
    clock,
    logger,
    auditLogger,
    adminPassword,
    minPasswordLength: settings.minPasswordLength,
    hasher,
    mayBootstrap: settings.waitForCluster,
    // One of the initial members may have lost its disk, and cannot tell that from a first start.
    joins: !settings.waitForCluster || existsSync(`${settings.dataDirectory}/${REJOIN_FILE}`),
    isCopying: () => isCopying(node),
    operatorToken,
    required,
    leads: () => node.admin.leader().self,
    auditScope,
    auditStream,
    limits,
    jwt: jwtOptions(settings),
    trustedProxies: settings.trustedProxies ?? [],
  });
  if (!required) access.stopped.addEventListener('abort', warnOfAcls(parts));
  audit.access = access;
  if (auditStream !== null) void collectAudit(access, parts);
  const leader = (): 'self' | 'other' | 'none' => {
    const { self, leaderId } = node.admin.leader();
    if (self) return 'self';
    // A new leader is known a moment before it may append.
    return leaderId === null || leaderId === node.admin.status().memberId ? 'none' : 'other';
  };
  void followResets(settings.dataDirectory, { access, leader, clock: clock, logger: parts.logger });
  const kept = keptPasswordFile(settings);
  if (kept !== null) {
    const read = async (): Promise<string> => secretText(await readFile(kept));
    void keepAdminPassword({ access, hasher, read, leads: () => leader() === 'self', clock, logger });
  }
  return access;
}

/** Warns that new ACLs are not enforced, until the returned function is called. */
function warnOfAcls({ node, logger, clock }: AccessParts): () => void {
  const warnings = new RepeatedWarnings(logger, clock);
  return node.store.onApplied((appends) => {
    for (const append of appends) {
      const stream = append.isSystem ? subjectOf(append.streamId) : null;
      if (stream === null || readDocument(append.event(append.count - 1).data).acl === null) continue;
      warnings.warn('acl', 'ACLs have no effect without --authentication', { stream });
    }
  });
}

/** A member gets its vote only after it has caught up, so this also holds across its restarts. */
function isCopying({ store, admin }: AccessParts['node']): boolean {
  if (store.caughtUp || store.identity === null) return false;
  const { role } = admin.status();
  return role === 'waiting' || role === 'learner';
}

function wayToLeader(
  { admin, auditMailbox }: AccessParts['node'],
  { transport }: MemberAudit,
): Omit<AuditStreamOptions, 'retentionMillis'> {
  const leads = (): boolean => admin.leader().self;
  if (auditMailbox !== undefined) return { leads, send: (entries) => auditMailbox.post(JSON.stringify(entries)) };
  if (transport === null) return { leads, send: null };
  return {
    leads,
    send: async (entries, signal) => {
      const leader = await admin.waitForLeader(signal);
      if (leader.leaderId === null) throw notLeader(leader);
      await transport.sendAudit(leader.leaderId, entries, signal);
    },
  };
}

/** While this server leads, it appends the entries that other servers have left in the mailbox. */
async function collectAudit({ trail, stopped }: AccessControl, { node, clock, logger }: AccessParts): Promise<void> {
  const { admin, auditMailbox } = node;
  if (auditMailbox === undefined) return;
  const task = 'store the audit entries of other servers';
  // A round in which this server does not lead says nothing about a recovery.
  const failures = new FailureLog(task, { clock, logger });
  await keepRepeating({ task, clock, logger, signal: stopped, pauseMillis: COLLECT_MILLIS }, async () => {
    if (!admin.leader().self) return;
    try {
      // Entries keep their event ids, so a message that arrives again is stored only once.
      await auditMailbox.collect((text) => trail.append(JSON.parse(text) as StreamEntry[]));
      failures.succeeded();
    } catch (error) {
      if (!stopped.aborted) failures.failed(error);
    }
  });
}

/** The limits of users, with a metric of refusals. */
function openLimits(settings: Settings, registry: MetricsRegistry, clock: Clock): UserLimits {
  const help = 'Calls and appends that were refused because their user had reached a limit.';
  const metric = registry.fastNumber('counter', 'user_limit_refusals_total', help);
  const series = {
    appendsPerSecond: metric.add({ limit: 'appends' }),
    appendBytesPerSecond: metric.add({ limit: 'append-bytes' }),
    calls: metric.add({ limit: 'calls' }),
    connections: metric.add({ limit: 'connections' }),
  };
  const own = {
    appendsPerSecond: settings.userAppendRate,
    appendBytesPerSecond: settings.userAppendBytes,
    calls: settings.userCalls,
    connections: settings.userConnections,
  };
  return new UserLimits(own, clock, (limit) => {
    series[limit].value += 1;
  });
}
