/**
 * The input and output of subreconcilers. A subreconciler handles one aspect of a cluster, such as
 * scaling up. It returns a decision, or null if it has nothing to do. `plan.ts` runs the
 * subreconcilers in order, and takes the first step that they return.
 */
import type { PlannedEvent, Problem, Step } from './action.ts';
import type { ClusterView } from './cluster-view.ts';
import type { Observed } from './observed.ts';
import type { Instances } from './instance.ts';
import type { Rules } from './rules.ts';

/** The reason of the condition Progressing. */
export type ProgressReason =
  | 'Bootstrapping'
  | 'Adopting'
  | 'Starting'
  | 'ChangingMembers'
  | 'ChangingLeader'
  | 'ScalingUp'
  | 'ScalingDown'
  | 'ReplacingMember'
  | 'RollingUpdate'
  | 'Hibernating'
  | 'Promoting'
  | 'GrowingVolumes'
  | 'UpdatingRetention'
  | 'ApplyingObjects'
  | 'WritingSecrets'
  | 'CleaningUp';

export interface Decision {
  readonly progress: ProgressReason;
  /** What is being done or waited for. */
  readonly message: string;
  /** The step to take, or null if the decision is to wait. */
  readonly step: Step | null;
  /** Whether later subreconcilers must not take a step. This is always true with a step. */
  readonly blocks: boolean;
  /** The Event that is recorded for this decision. */
  readonly event: PlannedEvent | null;
  /** Why the operator waits, if that degrades the cluster. */
  readonly problem?: Problem;
}

/** The input of a subreconciler: the observed state, its instances, and the safety rules. */
export interface ReconcileState {
  readonly observed: Observed;
  readonly instances: Instances;
  readonly rules: Rules;
}

/** The state of a cluster that has a confirmed leader. */
export interface StateWithLeader extends ReconcileState {
  readonly view: ClusterView;
}

export type Subreconciler = (state: StateWithLeader) => Decision | null;

/** Returns whether this step failed in the last plan. */
export function hasFailed({ observed }: ReconcileState, { kind, member }: Step): boolean {
  return observed.lastFailures.some((failure) => failure.action === kind && failure.member === member);
}

/** Takes a step. `reason` is the reason of its Event. */
export function doStep(progress: ProgressReason, step: Step, reason: string, message: string): Decision {
  return { progress, message, step, blocks: true, event: { type: 'Normal', reason, message } };
}

/** Waits, and keeps later subreconcilers from taking a step. */
export function block(progress: ProgressReason, message: string): Decision {
  return { progress, message, step: null, blocks: true, event: null };
}

/** Waits, but lets later subreconcilers take a step. */
export function wait(progress: ProgressReason, message: string): Decision {
  return { progress, message, step: null, blocks: false, event: null };
}
