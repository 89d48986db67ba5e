/**
 * Decodes one event of an append request. Written by hand like `append-request.ts`, which says why.
 * Data and metadata are views into the message.
 */
import type { ProposedEvent } from '../../../domain/event.ts';
import { CONTENT_TYPE, DATA, ID, METADATA, TAGS, TYPE } from '../../../lib/protobuf/event-fields.ts';
import { skip } from '../../../wire/request-reader.ts';
import type { RequestReader } from '../../../wire/request-reader.ts';

const noBytes = new Uint8Array(0);
const noTags: readonly string[] = [];

/** Reads the event that ends at `end`. Throws a RangeError or a TypeError when it is invalid. */
export function readEvent(reader: RequestReader, end: number): ProposedEvent {
  let id = '';
  let type = '';
  let data: Uint8Array = noBytes;
  let contentType = '';
  let metadata: Uint8Array = noBytes;
  let tags: string[] | null = null;
  while (reader.pos < end) {
    const tag = reader.uint32();
    if (tag === ID) id = reader.string();
    else if (tag === TYPE) type = reader.name();
    else if (tag === DATA) data = reader.bytes();
    else if (tag === CONTENT_TYPE) contentType = reader.name();
    else if (tag === METADATA) metadata = reader.bytes();
    else if (tag === TAGS) (tags ??= []).push(reader.name());
    else skip(reader, tag);
  }
  reader.expectEnd(end);
  return { id, type, data, contentType, metadata, tags: tags ?? noTags };
}
