/**
 * Imports a whole store: copies its events in order, verifies them, and then applies the metadata.
 * The metadata comes last because it gets the current time, and event times never go back.
 */
import type { GraveyarClient } from '../../../client/index.ts';
import { CommandFailure, stopIfInterrupted } from '../../../exit/failure.ts';
import type { SourceStore } from '../../../grpc/kurrent/source/source-store.ts';
import { EventCopy } from './event-copy.ts';
import { applyEntry, isRenumbered, StreamLedger } from './stream-ledger.ts';

export interface StoreImportOptions {
  /** Streams to leave out. */
  readonly exclude: readonly string[];
  /** Leaves the metadata to a later import, which can then add more events. */
  readonly eventsOnly: boolean;
  readonly onProgress: (events: number, fraction: number) => void;
  readonly interrupted: AbortSignal;
}

export interface StoreImportResult {
  readonly events: number;
  /** Events that an earlier import had copied. */
  readonly duplicates: number;
  /** Events that were older than the one before them, and got its time. */
  readonly retimed: number;
  /** Streams whose revisions are lower here, because the source has dropped their first events. */
  readonly renumbered: readonly string[];
  /** Streams that were not copied, because their names begin with `$`. */
  readonly leftOut: readonly string[];
}

/** The part of the progress bar for copying. The rest is for verifying. */
const COPYING = 0.9;
const CHANGES_IN_FLIGHT = 64;

/** Imports the events that the source has now. May be repeated after any interruption. */
export async function importStore(
  source: Pick<SourceStore, 'end' | 'events' | 'firstRevision'>,
  client: GraveyarClient,
  { exclude, eventsOnly, onProgress, interrupted }: StoreImportOptions,
): Promise<StoreImportResult> {
  const end = await source.end();
  const ledger = new StreamLedger(exclude);
  const copy = new EventCopy(client);
  let events = 0;
  let retimed = 0;
  let createdAt = 1;
  let reached = 0;
  for await (const event of source.events()) {
    reached = event.position;
    if (event.position > end) break;
    stopIfInterrupted(interrupted);
    onProgress(events, (COPYING * event.position) / Math.max(1, end));
    const revision = ledger.add(event);
    if (revision === null) continue;
    if (event.createdAt < createdAt) retimed += 1;
    else ({ createdAt } = event);
    await copy.add({ ...event, revision, position: events, createdAt });
    events += 1;
  }
  if (reached < end) {
    throw new CommandFailure(`the source stopped at position ${reached} of ${end}; import again to continue`);
  }
  await copy.verify((position) => {
    stopIfInterrupted(interrupted);
    onProgress(events, COPYING + ((1 - COPYING) * position) / events);
  });
  const { entries } = ledger;
  const changed = eventsOnly ? [] : entries.filter(({ document, tombstoned }) => document !== null || tombstoned);
  // The first one goes alone: its position tells a later import where the events end.
  for (let size = 1; changed.length > 0; size = CHANGES_IN_FLIGHT) {
    stopIfInterrupted(interrupted);
    await Promise.all(changed.splice(-size).map((entry) => applyEntry(client, source, entry)));
  }
  const renumbered = entries.filter(isRenumbered).map(({ streamId }) => streamId);
  return { events, duplicates: copy.existing, retimed, renumbered, leftOut: [...ledger.leftOut] };
}
