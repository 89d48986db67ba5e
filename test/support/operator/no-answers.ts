/**
 * The operator's observations before it has queried any member or tried any action.
 */
import type { ObservationContext } from '../../../operator/observe/observe-cluster.ts';

export const NO_ANSWERS: ObservationContext = {
  now: '2026-05-04T03:02:01Z',
  freshClusterId: 'x',
  answers: new Map(),
  secretError: null,
  secrets: null,
  podErrors: new Map(),
  unlabelled: [],
  strayClaims: [],
  lastFailures: [],
};
