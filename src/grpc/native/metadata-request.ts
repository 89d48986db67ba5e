/**
 * Decodes requests for the metadata and the deletion of streams, and encodes their responses.
 * Requests are validated completely. Changes become appends to the metadata stream.
 */
import { randomUUID } from 'node:crypto';
import type { Append, AppendResult, BareAppend, DeletionAppend, ExpectedVersion } from '../../domain/append.ts';
import type { StreamMetadata } from '../../domain/removal/metadata-document.ts';
import { allLists, givenLists, readDocument, writeDocument } from '../../domain/removal/metadata-document.ts';
import { givenFields } from '../../domain/removal/metadata-fields.ts';
import { METADATA_EVENT_TYPE, metadataStreamOf } from '../../domain/removal/stream-metadata.ts';
import { systemEvent } from '../../domain/system-events.ts';
import { validateExpectedVersion } from '../../domain/validate/validate-append.ts';
import { invalidArgument, validateEventId, validateUserStreamId } from '../../domain/validate/validate-text.ts';
import { defined } from '../../lib/assert.ts';
import type { ReadConsistency, StreamDocument } from '../../pipeline/event-pipeline.ts';
import {
  DeleteStreamRequest,
  DeleteStreamResponse,
  GetStreamMetadataRequest,
  GetStreamMetadataResponse,
  SetStreamMetadataRequest,
  SetStreamMetadataResponse,
} from '../../wire/gen/graveyar/v1/event_store.ts';
import type {
  ExpectedVersion as VersionMessage,
  StreamMetadata as MetadataMessage,
} from '../../wire/gen/graveyar/v1/event_store.ts';
import { toConsistency } from './filter-request.ts';
import { decodeRequest } from '../../wire/request-reader.ts';
import { toStoreIdentity } from './store-identity.ts';

const NO_BYTES = new Uint8Array(0);

/** Reads a GetStreamMetadataRequest message. Throws INVALID_ARGUMENT. */
export function readGetMetadata(message: Uint8Array): { streamId: string; consistency: ReadConsistency } {
  const { streamId, consistency } = decodeRequest(GetStreamMetadataRequest, message);
  validateUserStreamId(streamId, () => 'stream_id');
  return { streamId, consistency: toConsistency(consistency) };
}

/** The GetStreamMetadataResponse message; `found` is null for a stream without metadata. */
export function encodeGetMetadata(found: StreamDocument | null): Uint8Array {
  const metadata = readDocument(found?.data ?? NO_BYTES, found?.forgetsIds === true);
  // Clients write back what they have read. A truncation beyond the end would then remove the
  // events that were appended since.
  const { truncateBefore: asked } = metadata;
  const truncateBefore = asked === null ? null : Math.min(asked, found?.removedBelow ?? 0);
  return GetStreamMetadataResponse.encode({
    metadata: toMessage({ ...metadata, truncateBefore }),
    revision: found?.revision,
    deleted: found?.deleted ?? false,
  }).finish();
}

/** The append of a SetStreamMetadataRequest message. Throws INVALID_ARGUMENT. */
export function readSetMetadata(message: Uint8Array): Append {
  const request = decodeRequest(SetStreamMetadataRequest, message);
  const { streamId, backdatedMetadata, metadata = backdatedMetadata, expectedVersion, id } = request;
  validateUserStreamId(streamId, () => 'stream_id');
  if (metadata === undefined) throw invalidArgument('metadata', 'must be set');
  const acl = givenLists((list) => metadata.acl?.[list]?.names);
  const document = writeDocument({ ...metadata, acl: Object.keys(acl).length === 0 ? null : acl });
  const part = changePart(streamId, id, 'id', toVersion(expectedVersion, 'expected_version'), document);
  const store = toStoreIdentity(request.store, 'store');
  // The leader raises the earliest time to that of the newest event.
  const time = metadata === backdatedMetadata ? { createdAt: 1 } : {};
  return {
    streams: [{ ...part, ...time, change: 'set', omitsAcl: metadata.acl === undefined, store }],
    condition: null,
  };
}

/** The SetStreamMetadataResponse message. */
export function encodeSetMetadata(results: readonly AppendResult[]): Uint8Array {
  const { lastRevision, lastPosition } = defined(results[0], 'a result for the metadata');
  const response = { revision: lastRevision, position: lastPosition, knowsForgetting: true };
  return SetStreamMetadataResponse.encode(response).finish();
}

/** The append of a DeleteStreamRequest message. Throws INVALID_ARGUMENT. */
export function readDeleteStream(message: Uint8Array): Append {
  return { streams: [deletionPart(decodeRequest(DeleteStreamRequest, message), '')], condition: null };
}

/** The DeleteStreamResponse message. */
export function encodeDeleteStream(results: readonly AppendResult[]): Uint8Array {
  const { lastPosition } = defined(results[0], 'a result for the deletion');
  return DeleteStreamResponse.encode({ position: lastPosition }).finish();
}

/** A deletion as a part of an append. In errors, field paths begin with `prefix`. */
export function deletionPart(request: DeleteStreamRequest, prefix: string): DeletionAppend {
  const expectedVersion = toVersion(request.expectedVersion, `${prefix}expected_version`);
  const store = toStoreIdentity(request.store, `${prefix}store`);
  return { ...deletionOf({ ...request, expectedVersion }, prefix), store };
}

/** The deletion of a stream. */
export interface Deletion {
  readonly streamId: string;
  readonly expectedVersion: ExpectedVersion;
  /** Whether the stream can never be written again. */
  readonly tombstone: boolean;
  /** Identifies the deletion when it is sent again. Empty: a random one. */
  readonly id: string;
}

/** Validates a deletion, and returns its append. `prefix` precedes field names in errors. */
export function deletionOf({ streamId, expectedVersion, tombstone, id }: Deletion, prefix: string): DeletionAppend {
  validateUserStreamId(streamId, () => `${prefix}stream_id`);
  const part = changePart(streamId, id, `${prefix}id`, expectedVersion, NO_BYTES);
  return { ...part, change: tombstone ? 'tombstone' : 'delete' };
}

function changePart(
  streamId: string,
  id: string,
  field: string,
  expectedVersion: ExpectedVersion,
  data: Uint8Array,
): BareAppend {
  const event = systemEvent(id === '' ? randomUUID() : validateEventId(id, () => field), METADATA_EVENT_TYPE, data);
  return { streamId: metadataStreamOf(streamId), events: [event], expectedVersion };
}

/** An expected version. Throws INVALID_ARGUMENT; `field` is its path. */
export function toVersion(message: VersionMessage | undefined, field: string): ExpectedVersion {
  if (message === undefined) return { kind: 'any' };
  switch (message.kind?.$case) {
    case 'any':
      return { kind: 'any' };
    case 'noStream':
      return { kind: 'no-stream' };
    case 'streamExists':
      return { kind: 'stream-exists' };
    case 'revision': {
      const version = { kind: 'revision', revision: message.kind.revision } as const;
      validateExpectedVersion(version, () => `${field}.revision`);
      return version;
    }
    default:
      throw invalidArgument(field, 'has no field set', 'any, no_stream, stream_exists or revision');
  }
}

function toMessage({ acl, custom, ...fields }: StreamMetadata): MetadataMessage {
  const lists = acl && allLists((list) => (acl[list] === null ? undefined : { names: [...acl[list]] }));
  return { ...givenFields((name) => fields[name]), acl: lists ?? undefined, custom };
}
