/**
 * Converts stored events to the form that clients of this protocol get.
 *
 * Our metadata events tell replicas what to remove. Clients see only what was set, and a tombstone
 * as the last event of its stream.
 */
import type { RecordedEvent } from '../../../domain/event.ts';
import { TOMBSTONE_TYPE } from '../../../domain/query/filter.ts';
import { decodeRetention } from '../../../domain/removal/retention.ts';
import { readMetadataRules, subjectOf, withTruncation } from '../../../domain/removal/stream-metadata.ts';
import { isSystemEvent } from '../../../domain/system-events.ts';
import type { ReadResp_ReadEvent_RecordedEvent as EventMessage } from '../../../wire/gen/bigint/kurrent/v1/streams.ts';
import { asBuffer } from '../../../wire/request-reader.ts';
import { wirePosition } from '../values/position.ts';
import type { Positions } from '../values/position.ts';
import { writeStreamName } from '../values/stream-name.ts';
import { ticks } from '../values/ticks.ts';
import { writeUuid } from '../values/uuid.ts';

export const JSON_TYPE = 'application/json';
/** Clients know only these two content types. */
export const BINARY_TYPE = 'application/octet-stream';
/** The revision of a tombstone: no event can follow. */
const LAST_REVISION = 2n ** 63n - 1n;
const NO_BYTES = Buffer.alloc(0);

/** `structured`: whether the client wants ids as numbers. */
export function eventMessage(event: RecordedEvent, structured: boolean, positions: Positions): EventMessage {
  const subject = isSystemEvent(event) ? subjectOf(event.streamId) : null;
  const message = {
    id: writeUuid(event.id, structured),
    streamIdentifier: writeStreamName(event.streamId),
    streamRevision: BigInt(event.revision),
    ...wirePosition(positions.ofEvent(event)),
    metadata: {
      type: event.type,
      'content-type': event.contentType === JSON_TYPE ? JSON_TYPE : BINARY_TYPE,
      created: ticks(event.createdAt),
    },
    customMetadata: asBuffer(event.metadata),
    data: asBuffer(event.data),
  };
  if (subject === null) return message;
  const { state, removedBelow } = decodeRetention(event.metadata);
  if (state !== 'tombstoned')
    return { ...message, data: inEffect(message.data, removedBelow), customMetadata: NO_BYTES };
  return {
    ...message,
    streamIdentifier: writeStreamName(subject),
    streamRevision: LAST_REVISION,
    metadata: { ...message.metadata, type: TOMBSTONE_TYPE },
    customMetadata: NO_BYTES,
    data: NO_BYTES,
  };
}

/**
 * Returns the document with the truncation that took effect. Clients write back what they have
 * read, and a `$tb` beyond the end would then remove the events that were appended since.
 */
function inEffect(document: Buffer, removedBelow: number): Buffer {
  const { truncateBefore, deletes } = readMetadataRules(document);
  if (deletes || (truncateBefore ?? 0) <= removedBelow) return document;
  return asBuffer(withTruncation(document, String(removedBelow)));
}
