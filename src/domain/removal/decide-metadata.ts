/**
 * Decides changes of metadata, deletions and tombstones. Each is one event in the metadata stream.
 * The leader writes the resulting retention into that event's metadata. Pure.
 */
import { defined, unreachable } from '../../lib/assert.ts';
import type { MetadataChange, StreamAppend } from '../append.ts';
import type { DecisionView } from '../decision-view.ts';
import type { StoreError } from '../errors.ts';
import type { ProposedEvent } from '../event.ts';
import { readDocument } from './metadata-document.ts';
import { changeRetention, encodeRetention, streamExists, tombstone } from './retention.ts';
import type { Retention } from './retention.ts';
import { readMetadataRules, subjectOf, withDeletion, withOnlyAcl } from './stream-metadata.ts';
import { invalidArgument } from '../validate/validate-text.ts';

/** The stream that a part affects: its own, or the one that it changes or erases. */
export function subjectOfPart(part: StreamAppend): string {
  if (part.erasure !== undefined) return part.erasure.streamId;
  if (part.change === undefined) return part.streamId;
  return defined(subjectOf(part.streamId), 'a metadata change to name a metadata stream');
}

/**
 * Whether the part requests a deletion that has already happened. The caller has checked its
 * expected version.
 */
export function isRedundantChange(part: StreamAppend, view: DecisionView): boolean {
  if (part.change !== 'delete' && part.change !== 'tombstone') return false;
  const subject = subjectOfPart(part);
  const retention = view.retention(subject);
  if (part.change === 'tombstone') return retention.state === 'tombstoned';
  const head = view.stream(subject)?.head;
  if (head !== undefined && streamExists(retention, head.lastRevision)) return false;
  if (part.clearsMetadata !== true) return head !== undefined;
  // A stream without events, or a deleted one, may still have metadata to clear.
  const document = view.document(subject);
  return document !== null && Buffer.compare(document, deletionDocument(part, view)) === 0;
}

/** The metadata that a deletion or a tombstone leaves. */
function deletionDocument(part: StreamAppend, view: DecisionView): Uint8Array {
  const subject = subjectOfPart(part);
  if (part.clearsMetadata !== true) return withDeletion(view.document(subject));
  const cleared = withOnlyAcl(view.document(subject));
  return view.stream(subject) === undefined ? cleared : withDeletion(cleared);
}

/**
 * Refuses a document that deletes a stream which was deleted before and has new events. Its sender
 * may have read it before these were appended, and nothing tells that from a second deletion.
 */
export function checkWriteBack(part: StreamAppend, view: DecisionView): StoreError | null {
  if (part.mayBeWrittenBack !== true || !part.events.some(({ data }) => readMetadataRules(data).deletes)) return null;
  const subject = subjectOfPart(part);
  const { state, forgottenBelow, removedBelow } = view.retention(subject);
  const wasDeleted = state === 'deleted' || forgottenBelow > 0;
  if (!wasDeleted || (view.stream(subject)?.head.lastRevision ?? -1) < removedBelow) return null;
  return invalidArgument(
    '$tb',
    `would delete the events that were appended to stream "${subject}" after its deletion: read the metadata again, or delete the stream with the Delete call`,
  );
}

/** Refuses new metadata that would bring back events or open the stream by accident. */
export function checkSetMetadata(part: StreamAppend, view: DecisionView): StoreError | null {
  return checkBackdated(part, view) ?? checkOmittedAcl(part, view);
}

/**
 * Refuses a change that would remove an ACL by omitting it. Keeping the ACL instead would mislead a
 * caller that means to remove it.
 */
function checkOmittedAcl(part: StreamAppend, view: DecisionView): StoreError | null {
  if (part.omitsAcl !== true) return null;
  const subject = subjectOfPart(part);
  const document = view.document(subject);
  if (Object.values((document && readDocument(document).acl) ?? {}).every((names) => names === null)) return null;
  return invalidArgument(
    'metadata.acl',
    `is not set, which would remove the ACL of stream "${subject}"`,
    'the ACL that you have read, or an empty one, {}, to remove it',
  );
}

/** Refuses metadata with an old time, which would bring back the events that have expired since. */
function checkBackdated(part: StreamAppend, view: DecisionView): StoreError | null {
  if (part.change === undefined || part.createdAt === undefined) return null;
  if (view.retention(subjectOfPart(part)).maxAge === null) return null;
  return invalidArgument('backdated_metadata', 'is set', 'only for a stream without a maximum age');
}

/**
 * The event as it is stored. Its metadata contains the retention that applies from `createdAt` on
 * (microseconds).
 */
export function resolveChange(
  part: StreamAppend,
  change: MetadataChange,
  view: DecisionView,
  createdAt: number,
): ProposedEvent {
  const event = defined(part.events[0], 'the event of a metadata change');
  const subject = subjectOfPart(part);
  const data = change === 'set' ? event.data : deletionDocument(part, view);
  const lastRevision = view.stream(subject)?.head.lastRevision ?? null;
  const resolve = (): Retention => {
    switch (change) {
      case 'set':
      case 'delete':
        return changeRetention(view.retention(subject), data, lastRevision, createdAt);
      case 'tombstone':
        return tombstone(lastRevision, view.retention(subject).skippedBelow);
      default:
        return unreachable(change, 'metadata change');
    }
  };
  const [before, after] = [view.document(subject), data].map((one) => JSON.stringify(one && readDocument(one).acl));
  const aclChange = before === after ? {} : { aclChangedAt: createdAt };
  return { ...event, data, metadata: encodeRetention({ ...resolve(), ...aclChange }) };
}
