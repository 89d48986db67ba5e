/**
 * Imports a store into a target that cannot take a move, because a server is too old, or because a
 * release before 0.5.0 has imported into it. Each stream begins at revision 0.
 * The metadata comes last because it gets the current time, and event times never go back.
 *
 * Invariant: it writes exactly what 0.4.0 wrote, because it compares the target with that.
 */
import type { GraveyarClient } from '../../client/index.ts';
import { isStoreError } from '../../domain/errors.ts';
import { readDocument } from '../../domain/removal/metadata-document.ts';
import { validateStreamAppend } from '../../domain/validate/validate-append.ts';
import { CommandFailure, stopIfInterrupted } from '../../exit/failure.ts';
import type { SourceStore } from '../source/source-store.ts';
import { counted } from '../../lib/text/quantities.ts';
import { EventLineError } from '../event-line.ts';
import { EventTimes, withOriginalTime } from '../event-times.ts';
import type { Finding } from '../from-store/findings.ts';
import type { StoreImportResult } from '../from-store/import-store.ts';
import { skippedStep } from '../from-store/last-step.ts';
import type { StoreImportOptions } from '../from-store/move.ts';
import { Refusals } from '../refusals.ts';
import { ComparedCopy, EXCLUDE, placeOf } from './compared-copy.ts';
import { SourceLinks } from './source-links.ts';
import { SourceProjections } from './source-projections.ts';
import { applyEntry, isRenumbered, StreamLedger } from './stream-ledger.ts';
import type { LedgerEntry } from './stream-ledger.ts';

/** The part of the progress bar for copying. The rest is for verifying. */
const COPYING = 0.9;
const CHANGES_IN_FLIGHT = 64;

/** Imports the events that the source has now. May be repeated after any interruption. */
export async function plainCopy(
  source: SourceStore,
  client: GraveyarClient,
  { exclude, eventsOnly, originalTimes, dryRun, onProgress, interrupted }: StoreImportOptions,
): Promise<StoreImportResult> {
  const end = (await source.newest())?.position ?? 0;
  const ledger = new StreamLedger(exclude);
  const links = new SourceLinks(source, ledger);
  const projections = new SourceProjections();
  const copy = new ComparedCopy(client, dryRun, interrupted);
  // A time in the future stays, so that every run expects the same times.
  const times = new EventTimes({ nowMicros: () => Infinity });
  const refusals = new Refusals();
  let [events, reached] = [0, 0];
  for await (const event of source.events(null)) {
    reached = event.position;
    if (event.position > end) break;
    stopIfInterrupted(interrupted);
    onProgress(events, (COPYING * event.position) / Math.max(1, end), 0);
    if (!exclude.has(event.streamId)) projections.add(event);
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
      refusals.add(refusal);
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
    onProgress(events, COPYING + ((1 - COPYING) * verified) / events, 0);
  });
  const { entries } = ledger;
  const changed =
    eventsOnly || dryRun ? [] : entries.filter(({ document, tombstoned }) => document !== null || tombstoned);
  // The first one goes alone: its position tells a later import where the events end.
  for (let size = 1; changed.length > 0; size = CHANGES_IN_FLIGHT) {
    stopIfInterrupted(interrupted);
    await Promise.all(changed.splice(-size).map((entry) => applyEntry(client, source, entry)));
  }
  const result = {
    ...skippedStep(),
    events,
    duplicates: copy.existing,
    ...times.changes,
    ...refusals.summary,
    renumbered: entries.filter(isRenumbered).map(({ streamId }) => streamId),
    end: copy.end,
    doubtfulLinks: links.doubtful + copy.otherLinks,
    leftOut: [...ledger.leftOut],
    projections: eventsOnly || dryRun ? [] : await projections.createIn(client),
  };
  const findings = [...findingsOf(result), ...entries.filter(hasReaders).map(lateAcl)];
  return { ...result, findings, unlistedFindings: 0, sampled: 0, isComplete: true, isPlainCopy: true };
}

function hasReaders({ count, document }: LedgerEntry): boolean {
  return count > 0 && document !== null && (readDocument(document.data).acl?.read ?? null) !== null;
}

/** An earlier ACL would break the comparison with what 0.4.0 wrote. */
function lateAcl({ streamId }: LedgerEntry): Finding {
  const message = `stream "${streamId}" gets its ACL last, so other users can read its events until then`;
  return { kind: 'acl', message, needsPerson: true };
}

function* findingsOf(
  result: Pick<StoreImportResult, 'renumbered' | 'doubtfulLinks' | 'leftOut' | 'projections' | 'end'>,
): Generator<Finding> {
  const { renumbered, doubtfulLinks, leftOut, projections, end } = result;
  const finding = (kind: string, message: string): Finding => ({ kind, message, needsPerson: true });
  if (renumbered.length > 0) {
    const streams = counted(renumbered.length, 'stream has', 'streams have');
    yield finding(
      'revision',
      `${streams} lower revisions here, because the source lacks the first events; --json lists them`,
    );
  }
  if (doubtfulLinks > 0)
    yield finding('link', `${counted(doubtfulLinks, 'link')} may lead to another event than in the source`);
  if (leftOut.includes('$settings')) yield finding('acl', 'the default ACL of the source was not copied');
  for (const { name, emit, refusal, lacksKurrentRules } of projections) {
    const repeats = 'starting it emits the events again that it has emitted in the source, unless you first run';
    const stopped = emit
      ? `is stopped; ${repeats}: graveyar projections update '${name}' --emit-from ${end}`
      : 'is stopped';
    const outcome = refusal === null ? stopped : `was left out (--json has its script): ${refusal}`;
    yield finding('projection', `the projection "${name}" ${outcome}`);
    if (lacksKurrentRules === true)
      yield finding('projection', `the projection "${name}" needs an update with --kurrent-rules`);
  }
}
