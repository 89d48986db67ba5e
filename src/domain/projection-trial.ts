/**
 * A trial runs a script as a new server projection would, and stores nothing. This file has its
 * limits and its report, which the server, the SDK and the web page share. Pure.
 */
import { MiB } from '../lib/sizes.ts';
import type { ServerProjectionFault } from './server-projection.ts';

export const trialLimits = {
  /** The steps of a trial whose request has no limit. */
  defaultSteps: 100,
  steps: 1000,
  /** The step that reaches this size is the last one of the report. */
  reportBytes: 1 * MiB,
  /** The stored appends that are searched for the script's events. */
  scannedBytes: 64 * MiB,
  /** After this time, a trial only completes the work that it has begun. */
  seconds: 5,
  /** The trials that run or wait on the leader. */
  admitted: 4,
} as const;

/** Why a trial has ended, in the order of the numbers in the API. */
export const TRIAL_OUTCOMES = ['complete', 'fault', 'event-limit', 'size-limit', 'scan-limit', 'time-limit'] as const;

/** What one event has caused. States are JSON text, so large integers keep their digits. */
export interface ServerProjectionStep {
  readonly position: number;
  readonly streamId: string;
  readonly revision: number;
  /** The deletion of a stream has the type `$deleted`. */
  readonly type: string;
  readonly partition: string;
  readonly state: string;
  /** The state after `transformBy`. It is undefined if `filterBy` has refused it. */
  readonly result?: string | undefined;
  /** The state that all partitions share, if the event has changed it. */
  readonly sharedState?: string | undefined;
  /** The events, links and results that would be appended. */
  readonly emitted: { streamId: string; type: string; data: string; metadata: string }[];
  readonly logs: string[];
}

/** The report of a trial. */
export interface ServerProjectionTrial {
  readonly steps: ServerProjectionStep[];
  readonly outcome: (typeof TRIAL_OUTCOMES)[number];
  /** The first position that the trial has not handled. */
  readonly nextPosition: number;
  /** Why the script cannot handle the event of `fault`. */
  readonly error: string | null;
  readonly fault: ServerProjectionFault | null;
  /** What the script has logged for the event of `fault`. */
  readonly faultLogs: string[];
  readonly warnings: string[];
}

const CAUSES = {
  fault: 'the script has failed',
  'event-limit': 'it has reached its limit of events',
  'size-limit': 'its states and output have reached the size limit of a trial',
  'scan-limit': `it has searched ${trialLimits.scannedBytes / MiB} MiB of events`,
  'time-limit': `it has run for ${trialLimits.seconds} seconds`,
};

/** Returns a sentence that says where and why the trial has ended. */
export function trialEnding({
  outcome,
  nextPosition,
}: Pick<ServerProjectionTrial, 'outcome' | 'nextPosition'>): string {
  if (outcome === 'complete') return 'The trial has reached the end of the store.';
  return `The trial has stopped at position ${nextPosition}, because ${CAUSES[outcome]}.`;
}
