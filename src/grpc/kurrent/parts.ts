/**
 * What the methods of this folder work with.
 */
import type { ClusterAdmin } from '../../storage/ports/cluster-admin.ts';
import { notLeader } from '../../domain/errors.ts';
import type { SourcePlaces } from '../../domain/move/source-places.ts';
import type { ServedCall } from '../calls/identified-call.ts';
import type { PipelineOf } from '../native/methods.ts';
import type { Clock } from '../../lib/clock.ts';
import type { EventPipeline } from '../../pipeline/event-pipeline.ts';
import type { IndexCatalog } from '../../pipeline/system/index-catalog.ts';
import { sourcePlaces } from '../../pipeline/import/move.ts';
import type { Accounts } from '../../security/accounts/accounts.ts';
import { Positions } from './values/position.ts';

export interface StoreParts {
  /** The pipeline as the caller of a call may use it. */
  readonly pipelineOf: PipelineOf;
  /** Without permissions: only for what the caller has learned or may learn anyway. */
  readonly pipeline: EventPipeline;
  readonly indexes: IndexCatalog | null;
  /** Null: this server has no users. */
  readonly accounts: Accounts | null;
  /** Null: this server belongs to no cluster, and answers everything. */
  readonly cluster: ClusterAdmin | null;
  readonly clock: Clock;
  /** Whether subscriptions leave out the message CaughtUp, at which old clients fail. */
  readonly omitsCaughtUp: boolean;
  /** Logs that a call succeeds, but does not do what its client may expect. Limits its own rate. */
  readonly warn: (message: string, fields: Readonly<Record<string, unknown>>) => void;
}

/** Returns the positions as clients see them. For `signal`, see `EventPipeline.forks`. */
export async function positionsOf(
  { pipeline }: Pick<StoreParts, 'pipeline'>,
  signal: AbortSignal | null,
): Promise<Positions> {
  const places = (): SourcePlaces => sourcePlaces(pipeline, signal ?? new AbortController().signal);
  return new Positions(await pipeline.forks(signal), pipeline.move, places);
}

/** Whether the client wants only the leader to answer. */
export function requiresLeader(call: Pick<ServedCall, 'header'>): boolean {
  return call.header('requires-leader')?.toLowerCase() === 'true';
}

/** Throws NOT_LEADER when the client wants the leader and this member does not lead. */
export function checkLeader({ cluster }: StoreParts, call: ServedCall): void {
  if (cluster === null || !requiresLeader(call)) return;
  const leader = cluster.leader();
  if (!leader.self) throw notLeader(leader);
}
