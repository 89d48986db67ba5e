/**
 * The plan for an object that the operator cannot read, and that has no earlier valid spec: change
 * nothing, and say why in the status. Pure.
 */
import type { ClusterCondition, ClusterStatus } from '../api/cluster-status.ts';
import type { Plan } from './action.ts';
import { transitionEvents } from './conditions.ts';
import { SETTLED_REQUEUE_MILLIS } from './action.ts';

/** The object as the API server returned it. */
interface UnreadObject {
  readonly metadata?: { readonly generation?: number };
  readonly status?: unknown;
}

const REASON = 'InvalidObject';
const WAITING = 'the operator cannot read the object, and neither queries nor changes the members';

/** Everything else in the status stays as it is. `now`: RFC 3339, whole seconds. */
export function planForInvalid({ metadata, status }: UnreadObject, problem: string, now: string): Plan {
  // Only operators write the status, and the API server validates it.
  const before = (status ?? {}) as ClusterStatus;
  const { generation = 0 } = metadata ?? {};
  const entries = [
    { type: 'Available', status: 'Unknown', message: WAITING },
    { type: 'Progressing', status: 'False', message: WAITING },
    { type: 'Degraded', status: 'True', message: problem },
    { type: 'Ready', status: 'False', message: problem },
    { type: 'Reconciling', status: 'False', message: WAITING },
    { type: 'Stalled', status: 'True', message: problem },
  ] as const;
  const conditions = entries.map((condition): ClusterCondition => {
    const known = (before.conditions ?? []).find(({ type }) => type === condition.type);
    const isKept = known?.status === condition.status && known.lastTransitionTime <= now;
    const lastTransitionTime = isKept ? known.lastTransitionTime : now;
    return { ...condition, reason: REASON, lastTransitionTime, observedGeneration: generation };
  });
  return {
    status: { ...before, observedGeneration: generation, conditions },
    maintenance: [],
    step: null,
    events: transitionEvents(before.conditions, conditions),
    requeueAfterMillis: SETTLED_REQUEUE_MILLIS,
  };
}
