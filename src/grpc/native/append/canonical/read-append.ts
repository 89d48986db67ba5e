/**
 * Reads an AppendEventRequest that `check-append.ts` has accepted. It checks nothing again, and
 * leaves the fields of events in the message.
 */
import type { Append, ExpectedVersion, StreamAppend } from '../../../../domain/append.ts';
import { CONTENT_TYPE, DATA, METADATA } from '../../../../lib/protobuf/event-fields.ts';
import { REQUEST, VERSION } from '../../../../lib/protobuf/tags.ts';
import { CanonicalEvent } from '../../../../storage/record/canonical-event.ts';
import type { FieldOffsets } from '../../../../storage/record/canonical-event.ts';
import { readRepeatedText } from '../../../../lib/text/repeated-text.ts';
import { fieldEnd, readVarint, varintEnd } from '../../../../lib/varint.ts';

/** The expected versions that have no value. */
export const VERSIONS = {
  any: { kind: 'any' },
  noStream: { kind: 'no-stream' },
  streamExists: { kind: 'stream-exists' },
} as const satisfies Record<string, ExpectedVersion>;

const offsets: FieldOffsets = { start: 0, dataAt: 0, contentTypeAt: 0, metadataAt: 0, tagsAt: 0, end: 0 };

/** The append in the bytes from `start` to `end`. Its events keep `message` in memory. */
export function readCanonicalAppend(message: Buffer, start: number, end: number): Append {
  const streamId = readText(message, start);
  let at = fieldEnd(message, start);
  const events: CanonicalEvent[] = [];
  while (at < end && message[at] === REQUEST.events) {
    offsets.start = varintEnd(message, at + 1);
    offsets.end = at = fieldEnd(message, at);
    offsets.dataAt = fieldEnd(message, fieldEnd(message, offsets.start));
    offsets.contentTypeAt = after(message, offsets.dataAt, at, DATA);
    offsets.metadataAt = after(message, offsets.contentTypeAt, at, CONTENT_TYPE);
    offsets.tagsAt = after(message, offsets.metadataAt, at, METADATA);
    events.push(new CanonicalEvent(message, offsets));
  }
  const versionEnd = after(message, at, end, REQUEST.expectedVersion);
  const expectedVersion = at < versionEnd ? readVersion(message, varintEnd(message, at + 1)) : VERSIONS.any;
  let part: StreamAppend = { streamId, events, expectedVersion };
  at = versionEnd;
  if (at < end && message[at] === REQUEST.missedEvents) {
    part = { streamId, events, expectedVersion, missedEvents: true };
    at += 2;
  }
  if (at < end) {
    const clusterIdAt = varintEnd(message, at + 1);
    const lineage = readText(message, fieldEnd(message, clusterIdAt));
    part = { ...part, store: { clusterId: readText(message, clusterIdAt), lineage } };
  }
  return { streams: [part], condition: null };
}

/** Returns the ASCII text of the field whose tag is at `at`. */
function readText(message: Buffer, at: number): string {
  const start = varintEnd(message, at + 1);
  const end = fieldEnd(message, at);
  return readRepeatedText(message, start, end) ?? message.toString('latin1', start, end);
}

function readVersion(message: Buffer, at: number): ExpectedVersion {
  if (message[at] === VERSION.revision) return { kind: 'revision', revision: readVarint(message, at + 1) };
  if (message[at] === VERSION.noStream) return VERSIONS.noStream;
  return message[at] === VERSION.streamExists ? VERSIONS.streamExists : VERSIONS.any;
}

/** Returns the offset after a field that a message may leave out. The message ends at `end`. */
function after(message: Buffer, at: number, end: number, tag: number): number {
  return at < end && message[at] === tag ? fieldEnd(message, at) : at;
}
