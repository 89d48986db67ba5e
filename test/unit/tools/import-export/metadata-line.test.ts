// The metadata of a stream as one line of an export.
import { describe, expect, it } from 'vitest';
import { EventLineError } from '../../../../src/tools/import-export/event-line.ts';
import { formatMetadataLine, parseMetadataLine } from '../../../../src/tools/import-export/metadata-line.ts';
import type { RecordedEvent } from '../../../../src/domain/event.ts';
import { encodeRetention, KEEP_ALL } from '../../../../src/domain/removal/retention.ts';
import { eventId, proposed } from '../../../support/events.ts';

const DERIVED = eventId(99);

function event(document: string, state: 'open' | 'tombstoned' = 'open'): RecordedEvent {
  const data = new TextEncoder().encode(document);
  const metadata = encodeRetention({ ...KEEP_ALL, state });
  const place = { streamId: '$$sensor', revision: 3, position: 12, createdAt: 1_000_000 };
  return { ...proposed(1, { type: '$metadata', data, metadata }), ...place };
}

describe('a line with the metadata of a stream', () => {
  it('has what other streams and stores can use', () => {
    const line = formatMetadataLine(event('{"$maxCount":5,"$maxAge":60,"$tb":2,"$acl":{"$r":["ann"]},"owner":"ann"}'));
    expect(parseMetadataLine(line ?? '', () => DERIVED)).toEqual({
      stream: 'sensor',
      id: eventId(1),
      metadata: { maxCount: 5, maxAgeSeconds: 60, acl: { read: ['ann'] }, custom: { owner: 'ann' } },
      tombstone: false,
    });
  });

  it('is left out for a truncation alone, unless it replaces other metadata', () => {
    expect(formatMetadataLine({ ...event('{"$tb":2}'), revision: 0 })).toBeNull();
    expect(formatMetadataLine(event('{"$tb":2}'))).toContain('"streamMetadata":{}}');
  });

  it('has a tombstone with the ACL that hides it', () => {
    const line = formatMetadataLine(event('{"owner":"ann","$acl":{"$r":[]}}', 'tombstoned'));
    expect(line).toContain('"streamMetadata":{"acl":{"read":[]}},"tombstone":true}');
  });

  it.each(['$$$group-mailer', '$$$audit'])('is left out for %s, which import would refuse', (streamId) => {
    expect(formatMetadataLine({ ...event('{"$maxCount":1}'), streamId })).toBeNull();
  });

  it('gets a derived id when it has none', () => {
    const line = '{"stream":"s","streamMetadata":{}}';
    expect(parseMetadataLine(line, () => DERIVED)).toEqual({
      stream: 's',
      id: DERIVED,
      metadata: {},
      tombstone: false,
    });
    expect(parseMetadataLine('{"stream":"s","type":"t","dataText":"\\"streamMetadata\\""}', () => DERIVED)).toBeNull();
  });

  it('is refused when it is invalid', () => {
    for (const text of [
      '{"stream":"s","streamMetadata":1}',
      '{"stream":"$users","streamMetadata":{}}',
      '{"streamMetadata":{}}',
      '{"stream":"s","streamMetadata":{},"tombstone":"no"}',
      '{"stream":"s","streamMetadata":{"maxCount":0}}',
      '{"stream":"s","streamMetadata":{"acl":{"read":1}}}',
      '{"stream":"s","streamMetadata":{"acl":{"raed":["ann"]}}}',
      '{"stream":"s","streamMetadata":{"acl":true}}',
      '{"stream":"s","streamMetadata":{"acl":{"read":[1]}}}',
      '{"stream":"s","streamMetadata":{"maxCount":null}}',
      '{"stream":"s","streamMetadata":{"truncateBefore":1}}',
      '{"stream":"s","streamMetadata":{},"data":1}',
    ]) {
      expect(() => parseMetadataLine(text, () => DERIVED), text).toThrow(EventLineError);
    }
  });
});
