/**
 * The conditions Ready, Reconciling and Stalled, for either engine. They summarise the others for
 * Helm, Flux and Argo CD (github.com/kubernetes-sigs/cli-utils/tree/master/pkg/kstatus).
 *
 * Helm and Flux give up as soon as Stalled is true, and may roll back. So a problem must first
 * outlast its deadline, with the same spec and without a step. Meanwhile Stalled is Unknown, and
 * its `lastTransitionTime` is the only memory of the start.
 *
 * Invariant: at most one of the three is true.
 */
import type { Problem, ConditionState, ConditionEntries } from '../action.ts';
import type { Observed } from '../observed.ts';

/** The deadline of a problem that only a person is likely to solve. */
export const PERSISTENT_PROBLEM_MILLIS = 30_000;
/**
 * The deadline of all other problems, such as a pod that waits for a new node. It equals the
 * default progress deadline of a Deployment.
 */
export const TRANSIENT_PROBLEM_MILLIS = 600_000;

/** What the other conditions are made from. */
export interface ReadinessInput {
  readonly available: ConditionState;
  /**
   * What the operator does, waits for, or would do unless paused. It is null if there is nothing to
   * do.
   */
  readonly pending: Problem | null;
  /** Whether the operator takes a step that has not failed. */
  readonly advances: boolean;
  readonly problems: readonly Problem[];
  /** The reason of Ready if it is true. The default is Settled. */
  readonly readyReason?: string;
}

type Observation = Pick<Observed, 'now' | 'resource'>;

/**
 * Returns all problems as one, with the reason of the most severe. Returns null if there is none.
 */
export function summaryOf(problems: readonly Problem[]): Problem | null {
  const [worst] = problems;
  if (worst === undefined) return null;
  const reported: string[] = [];
  for (const { message } of problems) {
    // A problem of the whole cluster already lists the problems of its members.
    const isReported = reported.some((earlier) => message.split('; ').every((part) => earlier.includes(part)));
    if (!isReported) reported.push(message);
  }
  return { reason: worst.reason, message: reported.join(' | ') };
}

/** Returns the conditions Ready, Reconciling and Stalled. */
export function readinessConditions(observed: Observation, input: ReadinessInput): ConditionEntries {
  const { available, pending, problems, readyReason = 'Settled' } = input;
  const blocker = summaryOf(problems) ?? pending ?? (available.status === 'True' ? null : available);
  if (blocker === null)
    return summaryConditions({ reason: readyReason, message: available.message }, 'True', 'False', 'False');
  if (observed.resource.paused) {
    const message = `paused by the annotation graveyar.dev/paused: ${blocker.message}`;
    return summaryConditions({ reason: 'Paused', message }, 'False', 'False', 'False');
  }
  const stalled = stalledStatus(observed, input);
  return summaryConditions(blocker, 'False', stalled === 'True' ? 'False' : 'True', stalled);
}

type Status = ConditionState['status'];

/** Only the condition that tools show repeats the message, which may be long. */
function summaryConditions(
  { reason, message }: Problem,
  ready: Status,
  reconciling: Status,
  stalled: Status,
): ConditionEntries {
  const abnormal = (status: Status): ConditionState => ({ status, reason, message: status === 'True' ? message : '' });
  return [
    ['Ready', { status: ready, reason, message }],
    ['Reconciling', abnormal(reconciling)],
    ['Stalled', abnormal(stalled)],
  ];
}

function stalledStatus({ now, resource }: Observation, { advances, problems }: ReadinessInput): Status {
  if (advances || problems.every(({ isMending }) => isMending === true)) return 'False';
  const before = resource.status.conditions?.find(({ type }) => type === 'Stalled');
  if (before === undefined || before.status === 'False') return 'Unknown';
  // The new spec may be the remedy, so the deadline begins again.
  if (before.observedGeneration !== resource.generation) return 'False';
  if (before.status === 'True') return 'True';
  const deadline = problems.some(({ persistent }) => persistent === true)
    ? PERSISTENT_PROBLEM_MILLIS
    : TRANSIENT_PROBLEM_MILLIS;
  return Date.parse(now) - Date.parse(before.lastTransitionTime) >= deadline ? 'True' : 'Unknown';
}
