/**
 * Decides imported appends that name their first revision. If that is above the stream's next
 * revision, the append is a _jump_: it skips the revisions in between. Pure.
 *
 * Invariant: the visible events of a stream have no gap. So a jump is stored in one transaction
 * with a metadata event before it, which keeps the document, and truncates the stream.
 *
 * The head of a stream is its last record. So a stream that is left empty gets a _placeholder_: an
 * event without content, which the same metadata event removes.
 */
import type { DecidedAppend, ImportAppend, StreamAppend } from '../append.ts';
import type { DecisionPlace, DecisionView } from '../decision-view.ts';
import { StoreError } from '../errors.ts';
import type { EventId, ProposedEvent } from '../event.ts';
import { systemEvent } from '../system-events.ts';
import { encodeRetention } from './retention.ts';
import { METADATA_EVENT_TYPE, metadataStreamOf, readMetadataRules, withTruncation } from './stream-metadata.ts';

const EMPTY_DOCUMENT = new TextEncoder().encode('{}');

/** Returns the event that stands in for a missing one at this revision. */
export function placeholderAt(revision: number): ProposedEvent {
  return systemEvent(idOf(0, revision), '$missing', new Uint8Array(0));
}

/** Turns a part without events into one that leaves its stream empty before `next`, from 1 on. */
export function leavingEmpty(part: ImportAppend, next: number): ImportAppend {
  return { ...part, events: [placeholderAt(next - 1)], firstRevision: next - 1, leavesEmpty: true };
}

/** Returns why the part cannot begin at the revision that it names, or null if it can. */
export function checkFirstRevision(part: StreamAppend, view: DecisionView): StoreError | null {
  const { streamId, firstRevision } = part;
  if (firstRevision === undefined) return null;
  const next = nextRevision(streamId, view);
  if (firstRevision >= next) return null;
  return new StoreError(
    'WRONG_EXPECTED_VERSION',
    `stream "${streamId}" cannot take an event at revision ${firstRevision}, because it is at revision ${next - 1}`,
    { streamId, expected: firstRevision === 0 ? 'no stream' : String(firstRevision - 1), actualRevision: next - 1 },
  );
}

/** Returns whether the stream has events that a jump would remove. */
export function jumpRemovesEvents(streamId: string, view: DecisionView): boolean {
  return nextRevision(streamId, view) > view.retention(streamId).removedBelow;
}

/** Returns the metadata event that must precede the part, or null if the part is no jump. */
export function decideJump(part: StreamAppend, view: DecisionView, place: DecisionPlace): DecidedAppend | null {
  const { streamId: subject, firstRevision, leavesEmpty = false } = part;
  if (firstRevision === undefined || (firstRevision === nextRevision(subject, view) && !leavesEmpty)) return null;
  const streamId = metadataStreamOf(subject);
  const previous = view.retention(subject);
  const document = view.document(subject) ?? EMPTY_DOCUMENT;
  // Readers would take a copy of a deletion's `$tb` for another deletion.
  const data =
    (readMetadataRules(document).truncateBefore ?? 0) > previous.removedBelow
      ? withTruncation(document, String(previous.removedBelow))
      : document;
  const metadata = encodeRetention({
    ...previous,
    removedBelow: leavesEmpty ? firstRevision + 1 : firstRevision,
    skippedBelow: firstRevision,
    state: 'open',
  });
  // An export may bring the id of another store's jump at this position, with another document.
  const id = idOf(data.length, place.nextPosition);
  return {
    streamId,
    streamNumber: view.stream(streamId)?.head.streamNumber ?? place.nextPosition,
    firstRevision: nextRevision(streamId, view),
    firstPosition: place.nextPosition,
    createdAt: place.createdAt,
    events: [{ ...systemEvent(id, METADATA_EVENT_TYPE, data), metadata }],
    continues: true,
  };
}

function idOf(high: number, low: number): EventId {
  return `${high.toString(16).padStart(8, '0')}-6a75-8d70-8000-${low.toString(16).padStart(12, '0').slice(-12)}`;
}

function nextRevision(streamId: string, view: DecisionView): number {
  return (view.stream(streamId)?.head.lastRevision ?? -1) + 1;
}
