/**
 * What all concerns of a plan share. Each concern inspects the situation and returns an intent or
 * null. The first intent with a step, in the order of concerns, becomes the plan's step. Knows no
 * single concern.
 */
import type { PlannedEvent, Problem, Step } from './action.ts';
import type { ClusterView } from './cluster-view.ts';
import type { Observed } from './observed.ts';
import type { Slots } from './slot.ts';
import type { Rules } from './rules.ts';

/** The reason of the condition Progressing. */
export type Work =
  | 'Bootstrapping'
  | 'Adopting'
  | 'Starting'
  | 'ChangingMembers'
  | 'ScalingUp'
  | 'ScalingDown'
  | 'ReplacingMember'
  | 'RollingUpdate'
  | 'FullStop'
  | 'Hibernating'
  | 'Promoting'
  | 'GrowingVolumes'
  | 'UpdatingRetention'
  | 'ApplyingObjects'
  | 'WritingSecrets'
  | 'CleaningUp';

export interface Intent {
  readonly work: Work;
  /** What is being done or waited for. */
  readonly message: string;
  /** Null: it waits. */
  readonly step: Step | null;
  /** Later concerns get no step. Always true with a step. */
  readonly holds: boolean;
  /** Recorded for the step. */
  readonly event: PlannedEvent | null;
  /** Why the operator waits, if that degrades the cluster. */
  readonly problem?: Problem;
}

/** The input of a concern. */
export interface Situation {
  readonly observed: Observed;
  readonly slots: Slots;
  readonly rules: Rules;
}

/** A situation with a confirmed leader. */
export interface LedSituation extends Situation {
  readonly view: ClusterView;
}

export type Concern = (situation: LedSituation) => Intent | null;

/** Returns whether this step failed in the last plan. */
export function hasFailed({ observed }: Situation, { kind, member }: Step): boolean {
  return observed.lastFailures.some((failure) => failure.action === kind && failure.member === member);
}

/** Takes a step. `reason` is the reason of its Event. */
export function doStep(work: Work, step: Step, reason: string, message: string): Intent {
  return { work, message, step, holds: true, event: { type: 'Normal', reason, message } };
}

/** Waits, and keeps later concerns from taking a step. */
export function hold(work: Work, message: string): Intent {
  return { work, message, step: null, holds: true, event: null };
}

/** Waits, but lets later concerns take a step. */
export function wait(work: Work, message: string): Intent {
  return { work, message, step: null, holds: false, event: null };
}
