/**
 * Decodes one event of an append request. Written by hand like `append-request.ts`, which says why.
 * Knows the field numbers of Event (event_store.proto). Data and metadata are views into the
 * message.
 */
import type { ProposedEvent } from '../../../domain/event.ts';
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
    if (tag === 10) id = reader.string();
    else if (tag === 18) type = reader.name();
    else if (tag === 26) data = reader.bytes();
    else if (tag === 34) contentType = reader.name();
    else if (tag === 42) metadata = reader.bytes();
    else if (tag === 50) (tags ??= []).push(reader.name());
    else skip(reader, tag);
  }
  reader.expectEnd(end);
  return { id, type, data, contentType, metadata, tags: tags ?? noTags };
}
