/**
 * Decodes the message SourcePosition by hand, because every imported event has one. The generated
 * code converts each number through a bigint and a string.
 */
import type { SourcePosition } from '../domain/event.ts';
import { COMMIT, PREPARE } from '../lib/protobuf/event-fields.ts';
import { skip } from './request-reader.ts';
import type { RequestReader } from './request-reader.ts';

/** Reads the message that ends at `end`. Throws a RangeError if it is invalid. */
export function decodeSourcePosition(reader: RequestReader, end: number): SourcePosition {
  const source = { commit: 0, prepare: 0 };
  while (reader.pos < end) {
    const tag = reader.uint32();
    if (tag === COMMIT) source.commit = reader.safeInteger();
    else if (tag === PREPARE) source.prepare = reader.safeInteger();
    else skip(reader, tag);
  }
  reader.expectEnd(end);
  return source;
}
