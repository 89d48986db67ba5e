/**
 * Reads an AppendEventRequest that `check-append.ts` has accepted. It checks nothing again, and
 * leaves the fields of events in the message.
 */
import type { Append, ExpectedVersion } from '../../../../domain/append.ts';
import { CanonicalEvent } from '../../../../record/canonical-event.ts';
import type { FieldOffsets } from '../../../../record/canonical-event.ts';
import { readRepeatedText } from '../../../../lib/text/repeated-text.ts';
import { fieldEnd, readVarint, varintEnd } from '../../../../lib/varint.ts';
import { EVENT, REQUEST, VERSION } from './check-append.ts';

/** The expected versions that have no value. */
export const VERSIONS = {
  any: { kind: 'any' },
  noStream: { kind: 'no-stream' },
  streamExists: { kind: 'stream-exists' },
} as const satisfies Record<string, ExpectedVersion>;

const offsets: FieldOffsets = { start: 0, dataAt: 0, contentTypeAt: 0, metadataAt: 0, tagsAt: 0, end: 0 };

/** The append in the bytes from `start` to `end`. Its events keep `message` in memory. */
export function readCanonicalAppend(message: Buffer, start: number, end: number): Append {
  const streamIdAt = varintEnd(message, start + 1);
  let at = fieldEnd(message, start);
  const streamId = readRepeatedText(message, streamIdAt, at) ?? message.toString('latin1', streamIdAt, at);
  const events: CanonicalEvent[] = [];
  while (at < end && message[at] === REQUEST.events) {
    offsets.start = varintEnd(message, at + 1);
    offsets.end = at = fieldEnd(message, at);
    offsets.dataAt = fieldEnd(message, fieldEnd(message, offsets.start));
    offsets.contentTypeAt = after(message, offsets.dataAt, at, EVENT.data);
    offsets.metadataAt = after(message, offsets.contentTypeAt, at, EVENT.contentType);
    offsets.tagsAt = after(message, offsets.metadataAt, at, EVENT.metadata);
    events.push(new CanonicalEvent(message, offsets));
  }
  const versionEnd = after(message, at, end, REQUEST.expectedVersion);
  const expectedVersion = at < versionEnd ? readVersion(message, varintEnd(message, at + 1)) : VERSIONS.any;
  if (versionEnd < end)
    return { streams: [{ streamId, events, expectedVersion, missedEvents: true }], condition: null };
  return { streams: [{ streamId, events, expectedVersion }], condition: null };
}

function readVersion(message: Buffer, at: number): ExpectedVersion {
  if (message[at] === VERSION.revision) return { kind: 'revision', revision: readVarint(message, at + 1) };
  if (message[at] === VERSION.noStream) return VERSIONS.noStream;
  return message[at] === VERSION.streamExists ? VERSIONS.streamExists : VERSIONS.any;
}

/** The offset after a field that a message may leave out. The message ends at `end`. */
function after(message: Buffer, at: number, end: number, tag: number): number {
  return at < end && message[at] === tag ? fieldEnd(message, at) : at;
}
