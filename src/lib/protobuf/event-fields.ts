/**
 * The fields of one event as the protobuf message graveyar.v1.RecordedEvent. The Event of a request
 * has the first six of them. `src/storage/record` writes and reads the message by hand, so that
 * storage needs no generated code and each event is encoded only once. Tests check the tags.
 *
 * Wire format: https://protobuf.dev/programming-guides/encoding/. Field order: id, type, tags,
 * content type, stream id, revision, position, created at, source position, data, metadata. The
 * fields that filters use come first, so they are found without touching the payload. Fields with
 * default values are omitted. Protobuf decoders accept fields in any order. An erased event has no
 * tags, content type, data and metadata, and ends with the field `erased`. One that has lost
 * fields ends with `erased_fields`.
 */

/**
 * Tag bytes: field number << 3 | wire type (0 varint, 2 length-delimited). All field numbers are
 * below 16.
 */
export const ID = 0x0a;
export const TYPE = 0x12;
export const DATA = 0x1a;
export const CONTENT_TYPE = 0x22;
export const METADATA = 0x2a;
export const TAGS = 0x32;
export const STREAM_ID = 0x3a;
export const REVISION = 0x40;
export const POSITION = 0x48;
export const CREATED_AT = 0x50;
export const ERASED = 0x58;
export const SOURCE_POSITION = 0x62;
export const ERASED_FIELDS = 0x6a;

/** The tags within the erased fields. */
export const FIELD_LISTS = { data: 0x0a, metadata: 0x12, tags: 0x1a } as const;

/** The tags within a source position. */
export const COMMIT = 0x08;
export const PREPARE = 0x10;

/** The tag of `ReadResponse.events`, which precedes each event's length. */
export const EVENT_TAG = 0x0a;
/** Length of an event id, in characters and in bytes. */
export const EVENT_ID_LENGTH = 36;
