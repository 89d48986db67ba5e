/**
 * The actions that a member carries out: changes of the membership and leadership transfers. The
 * server rejects unsafe ones. All are idempotent.
 */
import type { ClusterClient } from '../../src/client/cluster-client.ts';
import type { GraveyarCluster } from '../api/graveyar-cluster.ts';
import { unreachable } from '../../src/lib/assert.ts';
import type { Step } from '../plan/action.ts';
import { peerAddress, PORTS } from '../resources/names.ts';

/** Steps that a member carries out. */
export type MemberStep = Extract<
  Step,
  {
    readonly kind:
      | 'bootstrap'
      | 'add-learner'
      | 'add-standby'
      | 'promote'
      | 'replace'
      | 'remove'
      | 'transfer-leadership';
  }
>;

/** Returns whether the step is a call to a member, rather than to the API server. */
export function isMemberStep(step: Step): step is MemberStep {
  return ['bootstrap', 'add-learner', 'add-standby', 'promote', 'replace', 'remove', 'transfer-leadership'].includes(
    step.kind,
  );
}

/** The member to call: the leader, or the one that bootstraps the cluster. */
export function askedMember(step: MemberStep): string {
  return step.kind === 'bootstrap' ? step.member : step.leader;
}

/** `client` is connected to {@link askedMember}. Rejects with a GraveyarError. */
export async function applyMemberStep(
  cluster: GraveyarCluster,
  step: MemberStep,
  client: ClusterClient,
  limits: { readonly signal: AbortSignal; readonly deadlineMillis: number },
): Promise<void> {
  switch (step.kind) {
    case 'bootstrap':
      return client.bootstrap(step.clusterId, step.memberId, limits);
    case 'add-learner':
      await client.addLearner(peerAddress(cluster, step.member), { ...limits, memberId: step.memberId });
      return;
    case 'add-standby':
      await client.addLearner(`${step.member}:${PORTS.peers}`, limits);
      return;
    case 'promote':
      return client.promote(step.memberId, limits);
    case 'replace':
      return client.replace(step.oldMemberId, step.memberId, limits);
    case 'remove':
      return client.remove(step.memberId, limits);
    case 'transfer-leadership':
      return client.transferLeadership(step.memberId, limits);
    default:
      return unreachable(step, 'step');
  }
}
