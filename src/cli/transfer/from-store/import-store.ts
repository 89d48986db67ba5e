/**
 * Imports a whole store: copies its events in order, verifies them, and then applies the metadata.
 * The metadata comes last because it gets the current time, and event times never go back.
 */
import type { GraveyarClient } from '../../../client/index.ts';
import { isStoreError } from '../../../domain/errors.ts';
import { validateStreamAppend } from '../../../domain/validate/validate-append.ts';
import { CommandFailure, stopIfInterrupted } from '../../../exit/failure.ts';
import type { SourceStore } from '../../../grpc/kurrent/source/source-store.ts';
import { EventLineError } from '../../events/event-line.ts';
import { EventTimes, withOriginalTime } from '../event-times.ts';
import { REFUSALS_MAX } from '../import-events.ts';
import type { ImportResult } from '../import-events.ts';
import { SourceLinks } from '../links/source-links.ts';
import { EventCopy, EXCLUDE, placeOf } from './event-copy.ts';
import { SourceProjections } from './source-projections.ts';
import type { ImportedProjection } from './source-projections.ts';
import { applyEntry, isRenumbered, StreamLedger } from './stream-ledger.ts';

export interface StoreImportOptions {
  /** Streams to leave out. */
  readonly exclude: readonly string[];
  /** Leaves the metadata to a later import, which can then add more events. */
  readonly eventsOnly: boolean;
  readonly originalTimes?: boolean;
  readonly dryRun?: boolean;
  readonly onProgress: (events: number, fraction: number) => void;
  readonly interrupted: AbortSignal;
}

export interface StoreImportResult extends Omit<ImportResult, 'notes'> {
  /** Streams whose revisions are lower here, because the source has dropped their first events. */
  readonly renumbered: readonly string[];
  /** The number of links that may lead to another event than in the source. */
  readonly doubtfulLinks: number;
  /** Streams that were not copied, because their names begin with `$`. */
  readonly leftOut: readonly string[];
  /** They come last, like the metadata. */
  /** The position after the last imported event. */
  readonly end: number;
  readonly projections: readonly ImportedProjection[];
}

/** The part of the progress bar for copying. The rest is for verifying. */
const COPYING = 0.9;
const CHANGES_IN_FLIGHT = 64;

/** Imports the events that the source has now. May be repeated after any interruption. */
export async function importStore(
  source: Pick<SourceStore, 'end' | 'events' | 'firstRevision'>,
  client: GraveyarClient,
  { exclude, eventsOnly, originalTimes = false, dryRun = false, onProgress, interrupted }: StoreImportOptions,
): Promise<StoreImportResult> {
  const end = await source.end();
  const ledger = new StreamLedger(exclude);
  const links = new SourceLinks(source, ledger);
  const projections = new SourceProjections();
  const copy = new EventCopy(client, dryRun, interrupted);
  const times = new EventTimes(null);
  const refusals: string[] = [];
  let events = 0;
  let refused = 0;
  let reached = 0;
  for await (const event of source.events()) {
    reached = event.position;
    if (event.position > end) break;
    stopIfInterrupted(interrupted);
    onProgress(events, (COPYING * event.position) / Math.max(1, end));
    if (!exclude.includes(event.streamId)) projections.add(event);
    const revision = ledger.add(event);
    if (revision === null) continue;
    let copied = {
      ...(await links.translate(event)),
      revision,
      createdAt: times.next(event.createdAt, placeOf(event)),
    };
    try {
      if (originalTimes) copied = withOriginalTime(copied, event.createdAt);
      validateStreamAppend({ streamId: event.streamId, events: [copied], expectedVersion: { kind: 'any' } });
    } catch (error) {
      if (!isStoreError(error) && !(error instanceof EventLineError)) throw error;
      const refusal = `${placeOf(event)}: ${error.message}; ${EXCLUDE}`;
      if (!dryRun) throw new CommandFailure(refusal);
      if (++refused <= REFUSALS_MAX) refusals.push(refusal);
      continue;
    }
    await copy.add(copied);
    events += 1;
  }
  if (reached < end) {
    throw new CommandFailure(`the source stopped at position ${reached} of ${end}; import again to continue`);
  }
  await copy.verify((verified) => {
    stopIfInterrupted(interrupted);
    onProgress(events, COPYING + ((1 - COPYING) * verified) / events);
  });
  const { entries } = ledger;
  const changed =
    eventsOnly || dryRun ? [] : entries.filter(({ document, tombstoned }) => document !== null || tombstoned);
  // The first one goes alone: its position tells a later import where the events end.
  for (let size = 1; changed.length > 0; size = CHANGES_IN_FLIGHT) {
    stopIfInterrupted(interrupted);
    await Promise.all(changed.splice(-size).map((entry) => applyEntry(client, source, entry)));
  }
  const renumbered = entries.filter(isRenumbered).map(({ streamId }) => streamId);
  return {
    events,
    duplicates: copy.existing,
    ...times.changes,
    refused,
    refusals,
    renumbered,
    end: copy.end,
    doubtfulLinks: links.doubtful + copy.otherLinks,
    leftOut: [...ledger.leftOut],
    projections: eventsOnly || dryRun ? [] : await projections.createIn(client),
  };
}
