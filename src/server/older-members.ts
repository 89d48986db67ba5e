/**
 * Keeps a member of an older release from silently stopping features. It logs what such a member
 * cannot run, and takes over from it if it leads while the store uses such a feature.
 *
 * Invariant: while all members have all features, it reads nothing from the store.
 */
import type { Feature } from '../domain/feature-level.ts';
import { limits } from '../domain/limits.ts';
import { featuresOfGroups } from '../jobs/consumer-groups/group-directory.ts';
import { readProjections } from '../jobs/projections/records.ts';
import type { Clock } from '../lib/clock.ts';
import type { EventPipeline } from '../pipeline/event-pipeline.ts';
import type { ReplicatedNode } from '../ports/replicated-node.ts';
import type { AccessControl } from '../security/access-control.ts';
import { keepRepeating } from '../telemetry/keep-trying.ts';
import type { Logger } from '../telemetry/logger.ts';

/** A transfer that fails holds up appends for an election timeout, so attempts are rare. */
const LOOK_MILLIS = 5_000;

export interface OlderMembersParts {
  readonly node: Pick<ReplicatedNode, 'admin' | 'store'>;
  readonly pipeline: EventPipeline;
  readonly access: Pick<AccessControl, 'grantsMatchHidden' | 'hasDefaultAcl'>;
  readonly isReady: () => boolean;
  readonly clock: Clock;
  readonly logger: Logger;
}

/** Watches until the returned function is called. */
export function watchOlderMembers(parts: OlderMembersParts): () => void {
  const { node, clock, logger } = parts;
  const stopped = new AbortController();
  const { signal } = stopped;
  let logged = new Set<number>();
  void keepRepeating({ task: 'check for older members', clock, logger, signal, pauseMillis: LOOK_MILLIS }, async () => {
    const { members, role, term } = node.admin.status();
    const older = members.filter(({ cannotRun = [] }) => cannotRun.length > 0);
    for (const { id, name, cannotRun } of older) {
      if (!logged.has(id)) logger.warn('a member runs an older version', { member: name, cannotRun });
    }
    logged = new Set(older.map(({ id }) => id));
    const leader = older.find((member) => member.role === 'leader');
    if (leader === undefined || role !== 'follower' || !parts.isReady()) return;
    const cannotRun = (await featuresInUse(parts, signal)).filter((used) => leader.cannotRun?.includes(used));
    if (cannotRun.length === 0 || node.admin.status().term !== term) return;
    logger.warn('taking over from a leader of an older version', { leader: leader.name, cannotRun });
    node.admin.requestLeadership();
  });
  return () => stopped.abort();
}

async function featuresInUse({ node, pipeline, access }: OlderMembersParts, signal: AbortSignal): Promise<Feature[]> {
  const features = await featuresOfGroups(pipeline, signal);
  const projections = await readProjections(node.store);
  if (projections.length > 0) features.push('server projections');
  if (projections.filter(({ definition }) => definition.statesOf === undefined).length > limits.projections)
    features.push('more than 100 server projections');
  if (projections.some(({ definition }) => definition.kurrentRules)) features.push("KurrentDB's rules for scripts");
  if (projections.some(({ checkpoint }) => (checkpoint.emitFrom ?? 0) > 0))
    features.push('projections with --emit-from');
  if (projections.some(({ checkpoint }) => checkpoint.backlog !== null))
    features.push('the history of sources that were added to projections');
  if (access.grantsMatchHidden) features.push('the action match-hidden');
  if (access.hasDefaultAcl) features.push('the default ACL');
  return features;
}
