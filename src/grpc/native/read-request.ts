/**
 * Decodes read requests for the pipeline. Requests are validated completely, except that the
 * pipeline compiles regular expressions.
 */
import { invalidArgument, validateCount, validateStreamId } from '../../domain/validate/validate-text.ts';
import type { AllRead, StreamRead } from '../../pipeline/event-pipeline.ts';
import { toConsistency, toMicros } from './filter-request.ts';
import { toReadFilter } from './search-request.ts';
import { toStoreIdentity } from './store-identity.ts';
import { Direction, ReadAllRequest, ReadStreamRequest } from '../../wire/gen/graveyar/v1/event_store.ts';
import { LIST, LIST_ITEMS_MAX } from '../../wire/lists/requests.ts';
import { decodeRequest, skip } from '../../wire/request-reader.ts';
import type { RequestReader } from '../../wire/request-reader.ts';

/** Smaller requests need no place in the memory budget. */
export const LOAD_REQUEST_BYTES_MAX = 64 * 1024;

/** A load whose request is not decoded yet, so that an invalid one fails alone. */
export interface ListedLoad {
  correlationId: number;
  stream: Uint8Array | null;
  all: Uint8Array | null;
}

/** Reads a LoadRequest message. Throws INVALID_ARGUMENT. */
export function readLoads(message: Uint8Array): ListedLoad[] {
  if (message.length > LOAD_REQUEST_BYTES_MAX) {
    throw invalidArgument('request', `has ${message.length} bytes`, `at most ${LOAD_REQUEST_BYTES_MAX} bytes`);
  }
  const decode = (reader: RequestReader): ListedLoad[] => {
    const loads: ListedLoad[] = [];
    while (reader.pos < reader.len) {
      const tag = reader.uint32();
      if (tag === LIST.items) loads.push(readLoad(reader, reader.nestedEnd(reader.len)));
      else skip(reader, tag);
    }
    return loads;
  };
  const loads = decodeRequest({ decode }, message);
  validateCount(loads.length, 0, LIST_ITEMS_MAX, 'loads', () => 'loads');
  return loads;
}

function readLoad(reader: RequestReader, end: number): ListedLoad {
  const load: ListedLoad = { correlationId: 0, stream: null, all: null };
  while (reader.pos < end) {
    const tag = reader.uint32();
    if (tag === LIST.correlationId) load.correlationId = reader.safeInteger();
    else if (tag === LIST.request) {
      load.stream = reader.bytes();
      load.all = null;
    } else if (tag === LIST.otherRequest) {
      load.stream = null;
      load.all = reader.bytes();
    } else skip(reader, tag);
  }
  reader.expectEnd(end);
  return load;
}

/** Reads a ReadStreamRequest message. Throws INVALID_ARGUMENT. */
export function readStreamRequest(message: Uint8Array): StreamRead {
  const request = decodeRequest(ReadStreamRequest, message);
  validateStreamId(request.streamId, () => 'stream_id');
  return {
    streamId: request.streamId,
    direction: toDirection(request.direction),
    fromRevision: request.fromRevision ?? null,
    limit: toLimit(request.limit),
    consistency: toConsistency(request.consistency),
    store: toStoreIdentity(request.store, 'store'),
  };
}

/** Reads a ReadAllRequest message. Throws INVALID_ARGUMENT. */
export function readAllRequest(message: Uint8Array): AllRead {
  const request = decodeRequest(ReadAllRequest, message);
  if (request.reportPosition === true && request.direction === Direction.DIRECTION_BACKWARDS) {
    throw invalidArgument('report_position', 'is set in a backwards read', 'only forwards');
  }
  return {
    direction: toDirection(request.direction),
    from: toFrom(request),
    limit: toLimit(request.limit),
    filter: toReadFilter(request.filter, 'filter', true),
    includeSystem: request.includeSystem,
    includeRemovals: request.includeRemovals,
    reportsPosition: request.reportPosition,
    consistency: toConsistency(request.consistency),
    store: toStoreIdentity(request.store, 'store'),
  };
}

function toDirection(direction: Direction): StreamRead['direction'] {
  switch (direction) {
    case Direction.DIRECTION_UNSPECIFIED:
    case Direction.DIRECTION_FORWARDS:
      return 'forwards';
    case Direction.DIRECTION_BACKWARDS:
      return 'backwards';
    default:
      throw invalidArgument('direction', `is ${direction}`, 'DIRECTION_FORWARDS or DIRECTION_BACKWARDS');
  }
}

function toLimit(limit: number): number | null {
  return limit === 0 ? null : limit;
}

function toFrom({ from }: ReadAllRequest): AllRead['from'] {
  if (from === undefined) return null;
  if (from.$case === 'fromPosition') return { kind: 'position', position: from.fromPosition };
  return { kind: 'time', micros: toMicros(from.fromTime.seconds, from.fromTime.nanos) };
}
