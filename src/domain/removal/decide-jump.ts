/**
 * Decides imported appends that name their first revision. If that is above the stream's next
 * revision, the append is a _jump_: it skips the revisions in between. Pure.
 *
 * Invariant: the visible events of a stream have no gap. So a jump is stored in one transaction
 * with a metadata event before it, which keeps the document, and truncates the stream.
 */
import type { DecidedAppend, StreamAppend } from '../append.ts';
import type { DecisionPlace, DecisionView } from '../decision-view.ts';
import { StoreError } from '../errors.ts';
import { systemEvent } from '../system-events.ts';
import { encodeRetention } from './retention.ts';
import { METADATA_EVENT_TYPE, metadataStreamOf, readMetadataRules, withTruncation } from './stream-metadata.ts';

const EMPTY_DOCUMENT = new TextEncoder().encode('{}');

/** Returns why the part cannot begin at the revision that it names, or null if it can. */
export function checkFirstRevision(part: StreamAppend, view: DecisionView): StoreError | null {
  const { streamId, firstRevision } = part;
  if (firstRevision === undefined) return null;
  const next = nextRevision(streamId, view);
  if (firstRevision < next) {
    return new StoreError(
      'WRONG_EXPECTED_VERSION',
      `stream "${streamId}" cannot take an event at revision ${firstRevision}, because it is at revision ${next - 1}`,
      { streamId, expected: firstRevision === 0 ? 'no stream' : String(firstRevision - 1), actualRevision: next - 1 },
    );
  }
  const removesEvents = firstRevision > next && next > view.retention(streamId).removedBelow;
  return removesEvents ? (part.refuseRemoval?.() ?? null) : null;
}

/** Returns the metadata event that must precede the part, or null if the part is no jump. */
export function decideJump(part: StreamAppend, view: DecisionView, place: DecisionPlace): DecidedAppend | null {
  const { streamId: subject, firstRevision } = part;
  if (firstRevision === undefined || firstRevision === nextRevision(subject, view)) return null;
  const streamId = metadataStreamOf(subject);
  const previous = view.retention(subject);
  const document = view.document(subject) ?? EMPTY_DOCUMENT;
  // Readers would take a copy of a deletion's document for another deletion.
  const data = readMetadataRules(document).deletes ? withTruncation(document, String(previous.removedBelow)) : document;
  const metadata = encodeRetention({
    ...previous,
    removedBelow: firstRevision,
    skippedBelow: firstRevision,
    state: 'open',
  });
  const id = `00000000-0000-8000-8000-${place.nextPosition.toString(16).padStart(12, '0').slice(-12)}`;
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

function nextRevision(streamId: string, view: DecisionView): number {
  return (view.stream(streamId)?.head.lastRevision ?? -1) + 1;
}
