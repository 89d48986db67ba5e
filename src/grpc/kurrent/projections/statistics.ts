/**
 * Server projections as KurrentDB's clients list them, together with its system projections.
 */
import type { ServerProjection, ServerProjectionStatus } from '../../../domain/server-projection.ts';
import type { Projections } from '../../../jobs/projections/projections.ts';
import { SYSTEM_FILTERS } from '../../../jobs/projections/sandbox/system-scripts.ts';
import type { StatisticsResp_Details as Details } from '../../../wire/gen/bigint/kurrent/v1/projectionmanagement.ts';
import { printPosition, twice } from '../values/position.ts';
import type { Positions } from '../values/position.ts';

/** A blocked projection must not look healthy to a client that watches for `Faulted`. */
const STATUSES: Record<ServerProjectionStatus, string> = {
  running: 'Running',
  stopped: 'Stopped',
  faulted: 'Faulted (Enabled)',
  blocked: 'Faulted (Enabled)',
  resetting: 'Preparing',
  deleting: 'Deleting/Stopped',
};

/** Describes a system projection that is not stored: a filter, or one that was never enabled. */
export function unstoredDetails(name: string): Details {
  const isFilter = SYSTEM_FILTERS.includes(name);
  return {
    name,
    effectiveName: name,
    mode: 'Continuous',
    status: STATUSES[isFilter ? 'running' : 'stopped'],
    stateReason: '',
    progress: isFilter ? 100 : 0,
    version: 0n,
    epoch: 0n,
    position: '',
    lastCheckpoint: '',
    checkpointStatus: '',
    eventsProcessedAfterRestart: 0n,
    coreProcessingTime: 0n,
    bufferedEvents: 0n,
    partitionsCached: 0,
    readsInProgress: 0,
    writesInProgress: 0,
    writePendingEventsBeforeCheckpoint: 0,
    writePendingEventsAfterCheckpoint: 0,
  };
}

/** Describes a stored projection. */
export async function detailsOf(
  projection: ServerProjection,
  job: Projections,
  positions: Positions,
): Promise<Details> {
  const { name, status, error, fault, position, lagPositions } = projection;
  const checkpoint = printPosition(position === null ? twice(0) : await positions.upTo(position));
  const done = (position ?? -1) + 1;
  const reasons = projection.warnings.map((warning) => `warning: ${warning}`);
  if (error !== null) reasons.unshift(fault === null ? error : `event ${fault.revision}@${fault.streamId}: ${error}`);
  return {
    ...unstoredDetails(name),
    status: job.isAborted(name) ? 'Aborted/Stopped' : STATUSES[status],
    stateReason: reasons.join('\n'),
    // Clients wait for 100, so rounding must not get there early.
    progress: lagPositions === 0 ? 100 : Math.min(99.9, (100 * done) / (done + lagPositions)),
    version: BigInt(projection.version),
    position: checkpoint,
    lastCheckpoint: checkpoint,
    eventsProcessedAfterRestart: BigInt(projection.handledEvents),
  };
}
