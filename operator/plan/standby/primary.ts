/**
 * The primary's part: it adds the standby in `spec.standbyHost`, and drops every other learner that
 * is not a member of its own.
 *
 * Invariant: no other subreconciler sees these learners, so a lost standby holds up no repair or
 * update.
 */
import type { ClusterStatus } from '../../api/cluster-status.ts';
import { memberNumber, podName, PORTS } from '../../resources/names.ts';
import type { ConditionState, ConditionEntries } from '../action.ts';
import type { ClusterView } from '../cluster-view.ts';
import type { Subreconciler } from '../subreconciler.ts';
import { doStep } from '../subreconciler.ts';
import type { ConfiguredMember, Observed, ObservedFailure } from '../observed.ts';
import { handshakeFailure, trustAdvice } from './trust.ts';

/** Returns the view without the learners of other sites. */
export function localView({ resource }: Observed, view: ClusterView | null): ClusterView | null {
  return view && { ...view, learners: view.learners.filter(({ name }) => memberNumber(resource.name, name) !== null) };
}

function remoteLearners({ resource }: Observed, { leader }: ClusterView): ConfiguredMember[] {
  const members = leader.instance?.answer.kind === 'member' ? leader.instance.answer.members : [];
  return members.filter(({ name, role }) => role === 'learner' && memberNumber(resource.name, name) === null);
}

/** Only the name counts, because a standby that moves to another domain must not be dropped. */
function isAt(host: string | undefined, { name }: ConfiguredMember): boolean {
  return host?.startsWith(`${podName(name)}.`) === true;
}

/** Adds or drops the standby. */
export const reconcileStandby: Subreconciler = ({ observed, view }) => {
  const { standbyHost: host } = observed.resource;
  const leader = view.leader.name;
  const learners = remoteLearners(observed, view);
  const unwanted = learners.find((learner) => !isAt(host, learner));
  if (unwanted !== undefined) {
    const step = { kind: 'remove', leader, member: unwanted.name, memberId: unwanted.id } as const;
    const message = `removing learner ${unwanted.name} (${unwanted.id}), which spec.standbyHost does not name`;
    return doStep('ChangingMembers', step, 'RemovingMember', message);
  }
  // A step that fails slows the reconciliation down, so the cluster's own members come first.
  const isComplete = view.voters.filter(({ healthy }) => healthy).length === observed.resource.replicas;
  if (host === undefined || learners.length > 0 || !isComplete) return null;
  const step = { kind: 'add-standby', leader, member: host } as const;
  const adding = doStep('ChangingMembers', step, 'AddingStandby', `adding the standby at ${host}`);
  const failure = observed.lastFailures.find(({ action }) => action === step.kind);
  if (failure === undefined) return adding;
  const message = `${adding.message}: ${failure.message}. ${addingAdvice(observed, failure)}. To go on without a standby, remove spec.standbyHost`;
  return { ...adding, problem: { reason: 'StepFailed', message } };
};

function addingAdvice(observed: Observed, failure: ObservedFailure): string {
  if (failure.subcode === 'HANDSHAKE_FAILED') return `If the sites have different CAs, ${trustAdvice(observed)}`;
  return failure.subcode === 'OTHER_CLUSTER'
    ? "The standby may have the last copy of that cluster: to keep its events, promote the standby. To discard the events, delete the standby's volume claim and then its pod"
    : 'Check that the standby runs, and that this site reaches it';
}

/** Returns the condition Replicating of a primary. It has no effect on Ready. */
export function primaryConditions(observed: Observed, view: ClusterView | null): ConditionEntries {
  const { standbyHost: host } = observed.resource;
  if (host === undefined) return [];
  const found = replicatingOf(observed, view, host);
  if (observed.hasNewAuthority !== true || found.reason === 'HandshakeFailed') return [['Replicating', found]];
  // Members present the new certificate only after some minutes, so no handshake has failed yet.
  const message = `${found.message}. This site has a new CA certificate, without which the standby will be cut off. Unless you have done so, ${trustAdvice(observed)}`;
  const reason = found.status === 'True' ? 'NewAuthority' : found.reason;
  return [['Replicating', { ...found, reason, message }]];
}

function replicatingOf(observed: Observed, view: ClusterView | null, host: string): ConditionState {
  const condition = (status: ConditionState['status'], reason: string, finding: string): ConditionState => {
    return { status, reason, message: `the standby at ${host} ${finding}` };
  };
  if (view === null) return condition('Unknown', 'NoLeader', 'has an unknown state, because no leader is confirmed');
  const standby = remoteLearners(observed, view).find((learner) => isAt(host, learner));
  if (standby === undefined) return condition('False', 'StandbyMissing', 'has not been added');
  if (standby.peerAddress !== `${host}:${PORTS.peers}`) {
    const advice = 'correct spec.standbyHost, or remove it to drop that learner';
    return condition(
      'False',
      'StandbyElsewhere',
      `is registered in the cluster with the address ${standby.peerAddress ?? ''}: ${advice}`,
    );
  }
  const refused = handshakeFailure(observed, [standby]);
  if (refused !== null) return refused;
  if (standby.active !== true) return condition('False', 'StandbyUnreachable', 'does not answer the leader');
  return standby.healthy === true
    ? condition('True', 'StandbyCurrent', 'has caught up')
    : condition('False', 'StandbyBehind', 'has not caught up');
}

/**
 * Returns `status.peerDomains`. An earlier domain stays in the list, and so in the certificates,
 * until no member has an address in it.
 */
export function peerDomainsOf({ resource }: Observed, view: ClusterView | null): Pick<ClusterStatus, 'peerDomains'> {
  const { peerDomain = [], status } = resource;
  const isUsed = (domain: string): boolean =>
    view === null
      ? status.clusterId !== undefined
      : [...view.voters, ...view.learners].some((one) => one.peerAddress?.endsWith(`.${domain}:${PORTS.peers}`));
  const peerDomains = [...new Set((status.peerDomains ?? []).filter(isUsed).concat(peerDomain))];
  return peerDomains.length === 0 ? {} : { peerDomains };
}
