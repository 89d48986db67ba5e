/**
 * The state of a cluster over a CQL database as plain data: the complete input of its plan.
 */
import type { Answer, Observed, ObservedPod } from '../observed.ts';

/** A pod of the Deployment. */
export interface ObservedServer extends Pick<
  ObservedPod,
  'deleting' | 'state' | 'error' | 'overdue' | 'stuckTerminating' | 'lastTermination'
> {
  readonly name: string;
  /** Whether the pod was created from the template of the current spec. */
  readonly current: boolean;
  readonly answer: Answer;
}

export interface ObservedCql extends Pick<
  Observed,
  | 'now'
  | 'resource'
  | 'sharedObjectsCurrent'
  | 'secretTasks'
  | 'lacksSecrets'
  | 'secretProblem'
  | 'unusableSecrets'
  | 'overdueRevocation'
  | 'certificates'
  | 'secretError'
  | 'lastFailures'
> {
  /** The pods of the Deployment, sorted by name. */
  readonly servers: readonly ObservedServer[];
  /** The Deployment has no pods of earlier templates, also after `kubectl rollout restart`. */
  readonly rolledOut: boolean;
  /** Why the Deployment cannot create or update its pods, or null if it can. */
  readonly rolloutError: string | null;
}

/** Returns whether the Services send clients to this server. */
export function isServing({ deleting, state }: ObservedServer): boolean {
  return !deleting && state === 'ready';
}

/**
 * Returns the answer of the leader, which may run outside of this cluster, or else of any ready
 * server.
 */
export function bestAnswer(servers: readonly ObservedServer[]): Answer | undefined {
  return (leaderOf(servers) ?? servers.find((one) => isServing(one) && one.answer.kind === 'member'))?.answer;
}

/** Returns the server that leads in the newest reported epoch, or null if no server does. */
export function leaderOf(servers: readonly ObservedServer[]): ObservedServer | null {
  const newest = Math.max(...servers.map(({ answer }) => (answer.kind === 'member' ? answer.term : 0)));
  return (
    servers.find(({ answer }) => answer.kind === 'member' && answer.role === 'leader' && answer.term === newest) ?? null
  );
}
