/**
 * Decodes the requests of Read: finite reads and subscriptions, of a stream or of the whole store.
 */
import type { Filter } from '../../../domain/query/filter.ts';
import { invalidArgument, validateStreamId } from '../../../domain/validate/validate-text.ts';
import type { AllRead, StreamRead, SubscriptionStart, SubscriptionTarget } from '../../../pipeline/event-pipeline.ts';
import { ReadReq, ReadReq_Options_ReadDirection } from '../../../wire/gen/bigint/kurrent/v1/streams.ts';
import type { ReadReq_Options as Options } from '../../../wire/gen/bigint/kurrent/v1/streams.ts';
import { decodeRequest } from '../../../wire/request-reader.ts';
import { readPosition, twice } from '../values/position.ts';
import type { NamedPlace } from '../values/position.ts';
import { readStreamName } from '../../../wire/kurrent/stream-name.ts';
import { readIndex } from './indexes.ts';
import type { Index } from './indexes.ts';
import { readFilter } from '../../../wire/kurrent/read-filter.ts';
import { readDerivedFilter } from '../../../domain/query/derived-stream.ts';
import type { EventForm } from './event-copier.ts';

/** How the client wants the events. */
interface ReadForm extends Omit<EventForm, 'positions'> {
  /** Whether the client understands the last revision of a stream at the end of a read. */
  readonly wantsLastRevision: boolean;
  /** If the client has named an index, the request's filter finds only its candidates. */
  readonly index: Index | null;
  /** The client's start in `$all`, `$ce-` or `$et-`. Once converted, it replaces the request's. */
  readonly named: NamedPlace | null;
}

/** A decoded request. */
export type ReadRequest = ReadForm &
  (
    | { readonly kind: 'stream'; readonly read: StreamRead }
    | { readonly kind: 'derived'; readonly read: StreamRead; readonly filter: Filter }
    /** Null: there is nothing to read. */
    | { readonly kind: 'all'; readonly read: AllRead | null }
    | { readonly kind: 'subscription'; readonly target: SubscriptionTarget }
  );

/** Acknowledged events are visible everywhere. */
const consistency = { kind: 'linearizable' } as const;
/** The events for each interval when the client leaves it to the server. */
const DEFAULT_WINDOW = 32;
/** The largest uint64, as the decoder reads it. As a revision or a position, it means the end. */
const END = BigInt(Number.MAX_SAFE_INTEGER);

/** Reads a ReadReq message. Throws INVALID_ARGUMENT. */
export function readReadRequest(message: Uint8Array): ReadRequest {
  const { options } = decodeRequest(ReadReq, message);
  if (options?.streamOption === undefined) throw invalidArgument('options.stream_option', 'has no field set');
  const { countOption, streamOption } = options;
  const stream = streamOption.$case === 'stream' ? streamOf(streamOption.stream).streamId : '';
  const derived = readDerivedFilter(stream);
  const index = options.filterOption?.$case === 'filter' ? readIndex(options.filterOption.filter.filter) : null;
  const form: ReadForm = {
    index,
    named: namedPlace(streamOption, derived !== null),
    derived: derived === null ? null : stream,
    structured: options.uuidOption?.content?.$case === 'structured',
    resolveLinks: options.resolveLinks,
    // eslint-disable-next-line @typescript-eslint/no-deprecated -- clients still send it
    wantsLastRevision: (options.controlOption?.compatibility ?? 0) >= 1,
  };
  if (countOption === undefined) throw invalidArgument('options.count_option', 'has no field set');
  if (streamOption.$case === 'stream' && options.filterOption?.$case === 'filter') {
    throw invalidArgument('options.filter', 'applies only to $all, not to one stream');
  }
  const direction = directionOf(options);
  if (countOption.$case === 'subscription') {
    if (direction === 'backwards')
      throw invalidArgument('options.read_direction', 'a subscription cannot go backwards');
    return { ...form, kind: 'subscription', target: toTarget(options, derived, index) };
  }
  const limit = Number(countOption.count);
  if (streamOption.$case === 'stream') {
    const { streamId, revision } = streamOf(streamOption.stream);
    const read = { streamId, direction, fromRevision: fromRevision(revision, direction), limit, consistency } as const;
    return derived === null ? { ...form, kind: 'stream', read } : { ...form, kind: 'derived', read, filter: derived };
  }
  return { ...form, kind: 'all', read: allRead(options, streamOption.all, limit, index) };
}

/** Returns null if the read begins where it would end. */
function allRead(options: Options, all: AllOption, limit: number, index: ReadForm['index']): AllRead | null {
  const direction = directionOf(options);
  const filter = filterOf(options, index);
  const read = { direction, limit, filter, includeSystem: index === null, consistency } as const;
  const isEmpty = positionOf(all) === (direction === 'forwards' ? 'end' : 'start');
  return isEmpty ? null : { ...read, from: null };
}

function directionOf({ readDirection }: Options): StreamRead['direction'] {
  if (readDirection === ReadReq_Options_ReadDirection.Forwards) return 'forwards';
  if (readDirection === ReadReq_Options_ReadDirection.Backwards) return 'backwards';
  throw invalidArgument('options.read_direction', 'is not a known direction', 'Forwards, Backwards');
}

/** Forwards from the end, there is nothing. The stream must exist all the same. */
function fromRevision(revision: number | 'start' | 'end', direction: StreamRead['direction']): number | null {
  if (revision === 'end') return direction === 'forwards' ? Number.MAX_SAFE_INTEGER : null;
  return revision === 'start' ? 0 : revision;
}

type StreamOption = Extract<Options['streamOption'], { $case: 'stream' }>['stream'];
type AllOption = Extract<Options['streamOption'], { $case: 'all' }>['all'];

function streamOf({ streamIdentifier, revisionOption }: StreamOption): {
  readonly streamId: string;
  readonly revision: number | 'start' | 'end';
} {
  const streamId = readStreamName(streamIdentifier);
  validateStreamId(streamId, () => 'options.stream.stream_identifier');
  if (revisionOption === undefined) throw invalidArgument('options.stream.revision_option', 'has no field set');
  if (revisionOption.$case !== 'revision') return { streamId, revision: revisionOption.$case };
  const { revision } = revisionOption;
  return { streamId, revision: revision === END ? 'end' : Number(revision) };
}

function positionOf({ allOption }: AllOption): NamedPlace | 'start' | 'end' {
  if (allOption === undefined) throw invalidArgument('options.all.all_option', 'has no field set');
  if (allOption.$case !== 'position') return allOption.$case;
  return allOption.position.commitPosition === END ? 'end' : readPosition(allOption.position);
}

function namedPlace(option: NonNullable<Options['streamOption']>, isDerived: boolean): NamedPlace | null {
  if (option.$case === 'all') {
    const position = positionOf(option.all);
    return typeof position === 'string' ? null : position;
  }
  if (!isDerived) return null;
  const { streamId, revision } = streamOf(option.stream);
  return typeof revision === 'string' ? null : { view: streamId, ...twice(revision) };
}

/** Subscriptions begin after the given revision or position. */
function toTarget(options: Options, derived: Filter | null, index: Index | null): SubscriptionTarget {
  const { streamOption } = options;
  if (streamOption?.$case === 'stream') {
    const { streamId, revision } = streamOf(streamOption.stream);
    if (derived === null)
      return { kind: 'stream', streamId, start: startAfter(revision), endsAtTombstone: true, awaitsFirstEvent: true };
    return { kind: 'all', filter: derived, start: startAfter(revision === 'end' ? 'end' : 'start') };
  }
  const all = streamOption?.$case === 'all' ? positionOf(streamOption.all) : 'start';
  const checkpointEvery = intervalOf(options);
  return {
    kind: 'all',
    filter: filterOf(options, index),
    includeSystem: index === null,
    start: startAfter(all === 'end' ? 'end' : 'start'),
    checkpointEvery,
  };
}

function startAfter(place: number | 'start' | 'end'): SubscriptionStart {
  if (place === 'end') return { kind: 'end' };
  return place === 'start' ? { kind: 'beginning' } : { kind: 'after', value: place };
}

function filterOf({ filterOption }: Options, index: Index | null): Filter | null {
  if (index !== null) return index.candidates;
  return filterOption?.$case === 'filter' ? { ...readFilter(filterOption.filter.filter), showsTombstones: true } : null;
}

/**
 * Returns undefined without a filter, because each event then tells its position. A number that is
 * 0 was not set.
 */
function intervalOf({ filterOption }: Options): number | undefined {
  if (filterOption?.$case !== 'filter') return undefined;
  const { window, checkpointIntervalMultiplier } = filterOption.filter;
  const events = window?.$case === 'max' && window.max > 0 ? window.max : DEFAULT_WINDOW;
  return events * Math.max(1, checkpointIntervalMultiplier);
}
