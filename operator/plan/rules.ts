/**
 * The safety rules of the plan. They are replaceable, so that a test can show that each one is
 * needed. Each rule judges by a confirmed view of the cluster; a member whose state is unknown
 * counts as failed.
 */
import { isFormed } from '../api/cluster-status.ts';
import { claimName } from '../resources/names.ts';
import type { ClusterView, ViewedMember } from './cluster-view.ts';
import { majority, viewCluster } from './cluster-view.ts';
import type { Observed } from './observed.ts';
import type { Instance, Instances } from './instance.ts';
import { answerIn } from './instance.ts';

export interface Rules {
  /** Returns the cluster as its leader describes it, or null if no leader is confirmed. */
  readonly viewCluster: (clusterId: string, instances: Instances) => ClusterView | null;
  /** The other working voters are a majority, so this member can stop. */
  readonly mayStop: (view: ClusterView, member: ViewedMember) => boolean;
  /** The working voters are a majority before and after this one is removed. */
  readonly mayRemove: (view: ClusterView, voter: ViewedMember) => boolean;
  /** With this learner as a voter, the working voters are still a majority. */
  readonly mayPromote: (view: ClusterView, learner: ViewedMember) => boolean;
  /** The working voters are a majority before and after the learner takes over this vote. */
  readonly mayReplace: (view: ClusterView, old: ViewedMember, learner: ViewedMember) => boolean;
  /** There is no learner, and no configuration change is in progress. */
  readonly mayAddLearner: (view: ClusterView) => boolean;
  /**
   * Returns the instance of `status.bootstrapMember` if that member waits, the cluster was never
   * formed, and no volume can hold data. Otherwise returns null, which forbids bootstrapping.
   */
  readonly mayBootstrap: (observed: Observed, instances: Instances) => Instance | null;
  /**
   * The volume of this instance can be deleted: no configured member uses it, and its content is
   * known or was written by this cluster. Of a configured member, only a volume that Kubernetes
   * reports as Lost, or that of a quarantined member without which the others are a majority.
   */
  readonly mayDeleteVolume: (view: ClusterView, instance: Instance) => boolean;
  /** The member in this instance was removed from this cluster. */
  readonly isFormerMember: (view: ClusterView, instance: Instance) => boolean;
}

/** The number of working voters other than this one. */
function othersWorking(view: ClusterView, without?: ViewedMember): number {
  return view.voters.filter((voter) => voter.works && voter.id !== without?.id).length;
}

export const RULES: Rules = {
  viewCluster,

  mayStop: (view, member) => {
    if (member.role === 'learner') return true;
    return othersWorking(view, member) >= majority(view.voters.length);
  },

  mayRemove: (view, voter) => {
    const { length } = view.voters;
    if (length === 1 || othersWorking(view) < majority(length)) return false;
    return othersWorking(view, voter) >= majority(length - 1);
  },

  mayPromote: (view, learner) => {
    if (!learner.healthy) return false;
    return othersWorking(view) + 1 >= majority(view.voters.length + 1);
  },

  mayReplace: (view, old, learner) => {
    if (!learner.healthy || old.works) return false;
    return othersWorking(view, old) >= majority(view.voters.length);
  },

  mayAddLearner: (view) => view.learners.length === 0 && !view.changing,

  mayBootstrap: (observed, instances) => {
    const { status } = observed.resource;
    const { clusterId, bootstrapMember } = status;
    if (clusterId === undefined || bootstrapMember === undefined || isFormed(status)) return null;
    if (hiddenClaims(observed).length > 0 || instances.values().some(mayHoldData)) return null;
    const instance = instances.get(bootstrapMember.name);
    if (instance?.answer.kind !== 'waiting' || instance.claim?.deleting === true) return null;
    return String(instance.answer.memberId) === bootstrapMember.id ? instance : null;
  },

  mayDeleteVolume: (view, instance) => {
    const { claim, statefulSet, answer } = instance;
    const configured = [...view.voters, ...view.learners];
    const quarantined = configured.find((one) => one.instance === instance && one.quarantine !== null);
    if (quarantined !== undefined) return RULES.mayStop(view, quarantined);
    if (answer.kind === 'member') return isFormerMember(view, instance);
    if (answer.kind === 'waiting') return !configured.some(({ id }) => id === answer.memberId);
    if (claim?.phase === 'Lost') return true;
    if (configured.some(({ name }) => name === instance.name)) return false;
    return claim === null || !claim.kept || (statefulSet !== null && statefulSet.memberId !== null);
  },

  isFormerMember,
};

/** Claims without an instance that may hold data of this cluster. */
export function hiddenClaims({ unlabelled, strayClaims }: Observed): string[] {
  const named = unlabelled.flatMap(({ object, member }) => (object === 'claim' ? [claimName(member)] : []));
  return [...named, ...strayClaims];
}

/** Returns whether the instance's volume exists and has not been reported as empty. */
function mayHoldData({ answer, claim }: Instance): boolean {
  if (answer.kind !== 'unreachable') return answer.kind === 'member';
  return claim?.phase === 'Bound' || claim?.phase === 'Binding';
}

/**
 * The member itself reports that it was removed, or the leader has all of its entries and does not
 * list it. A member with newer entries may just have been added.
 */
function isFormerMember(view: ClusterView, instance: Instance): boolean {
  const answer = answerIn(view.clusterId, instance);
  if (answer === null) return false;
  const { memberId } = answer;
  if ([...view.voters, ...view.learners].some(({ id }) => id === memberId)) return false;
  return answer.role === 'removed' || answer.commitIndex <= view.commitIndex;
}
