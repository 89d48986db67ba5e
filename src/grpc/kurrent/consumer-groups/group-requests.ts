/**
 * Decodes the requests that create and change persistent subscriptions. Clients name the source in
 * two ways: in `stream_option`, or in fields from before there was one.
 */
import { randomUUID } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import { validateGroupSettings, validateGroupSource } from '../../../domain/consumer-group.ts';
import type { GroupSource } from '../../../domain/consumer-group.ts';
import { invalidArgument, validateInteger } from '../../../domain/validate/validate-text.ts';
import type { GroupStart, GroupCreation } from '../../../jobs/consumer-groups/consumer-groups.ts';
import type { Redefinition } from '../../../jobs/consumer-groups/group-directory.ts';
import { CreateReq, UpdateReq } from '../../../wire/gen/bigint/kurrent/v1/persistentsubscriptions.ts';
import type {
  CreateReq_Options as CreateOptions,
  UpdateReq_Options as UpdateOptions,
} from '../../../wire/gen/bigint/kurrent/v1/persistentsubscriptions.ts';
import { decodeRequest } from '../../../wire/request-reader.ts';
import { readPosition, twice } from '../values/position.ts';
import type { Positions } from '../values/position.ts';
import { derivedFilter } from '../../../domain/query/derived-stream.ts';
import { readIndex } from '../read/indexes.ts';
import { readFilter } from '../../../wire/kurrent/read-filter.ts';
import { readStreamName } from '../../../wire/kurrent/stream-name.ts';
import { ownNumber, printFirst, startInEffect } from './group-info.ts';
import type { FirstPlace } from './group-info.ts';
import { givenSettings, readSettings, toGroupSettings, withGivenStart, writeAnnotation } from './group-settings.ts';
import type { PersistentSettings } from './group-settings.ts';
import { ALL, checkTarget, nameOf } from '../../../wire/kurrent/group-target.ts';
import type { GroupTarget } from '../../../wire/kurrent/group-target.ts';

type StreamOption = CreateOptions['streamOption'] | UpdateOptions['streamOption'];

/** A new consumer group, whose start {@link startAt} must still convert. */
export type AskedGroup = Omit<GroupCreation, 'start'> & Pick<Asked, 'first'>;

/** Reads a CreateReq message. Throws INVALID_ARGUMENT, or the error of contradictory settings. */
export function readCreate(message: Uint8Array): AskedGroup {
  const { options } = decodeRequest(CreateReq, message);
  const { target, first, given } = readOptions(options);
  const settings = toGroupSettings(given, null);
  const annotation = writeAnnotation(given, printFirst(target.stream, first));
  const source = sourceOf(target, options?.streamOption);
  validateGroupSource(source, 'options');
  return { name: nameOf(target), source, first, settings, annotation, id: randomUUID() };
}

function sourceOf({ stream }: GroupTarget, option: CreateOptions['streamOption']): GroupSource {
  if (stream === ALL) return { kind: 'all', filter: filterOf(option), includeSystem: true };
  const filter = derivedFilter(stream);
  return filter === null ? { kind: 'stream', streamId: stream } : { kind: 'all', filter, includeSystem: false };
}

/** What a request to create or to update asks for. */
export interface Asked {
  readonly target: GroupTarget;
  readonly first: FirstPlace;
  readonly given: PersistentSettings;
}

/** Reads an UpdateReq message. Throws like {@link readCreate}. */
export function readUpdate(message: Uint8Array): Asked {
  return readOptions(decodeRequest(UpdateReq, message).options);
}

/**
 * Decides an update. A changed start takes effect only until the consumer group has begun. After
 * that, its checkpoint counts. The end never moves the start, because clients also send it when
 * their user names none.
 */
export async function redefinition(
  { target, first, given }: Asked,
  userAgent: string | null,
  positions: Positions,
): Promise<Redefinition> {
  // A start that is not valid here matters only if it would take effect.
  const [start] = await Promise.allSettled([startAt(first, positions)]);
  // The SDK for Go sends the beginning instead of the end, so it may mean either.
  const isAmbiguous = first === 'start' && userAgent?.includes('grpc-go/') === true;
  return (definition, hasBegun) => {
    const before = startInEffect(definition, positions);
    const asked = printFirst(target.stream, first);
    const beginning = [0, ownNumber(target.stream, 0, positions)].map((number) => printFirst(target.stream, number));
    const isKept = asked === before || (beginning.includes(asked) && beginning.includes(before));
    const moves = !isKept && !isAmbiguous && first !== 'end' && !hasBegun;
    const settings = toGroupSettings(given, definition.settings);
    validateGroupSettings(settings, 'options.settings');
    const update = { settings, annotation: writeAnnotation(given, moves ? asked : before) };
    if (moves) {
      if (start.status === 'rejected') throw start.reason;
      return { ...update, start: start.value };
    }
    const isSame = isDeepStrictEqual(givenSettings({ ...definition, ...update }), givenSettings(definition));
    const annotation = withGivenStart(isSame ? (definition.annotation ?? '') : update.annotation, asked);
    return { settings, annotation, keepsConsumers: isSame && isDeepStrictEqual(settings, definition.settings) };
  };
}

function readOptions(options: CreateOptions | UpdateOptions | undefined): Asked {
  if (options?.settings === undefined) throw invalidArgument('options.settings', 'must be set');
  // eslint-disable-next-line @typescript-eslint/no-deprecated -- clients still send it
  const { streamOption, streamIdentifier, groupName } = options;
  const stream =
    streamOption?.$case === 'all'
      ? ALL
      : readStreamName(streamOption?.$case === 'stream' ? streamOption.stream.streamIdentifier : streamIdentifier);
  const target = checkTarget({ stream, group: groupName });
  // eslint-disable-next-line @typescript-eslint/no-deprecated -- likewise
  const named = streamOption === undefined ? earlierFirst(options.settings.revision) : firstOf(streamOption);
  const first = typeof named === 'number' ? placeOf(stream, named) : named;
  return { target, first, given: readSettings(options.settings) };
}

function firstOf(option: NonNullable<StreamOption>): FirstPlace {
  if (option.$case === 'stream') {
    const { revisionOption } = option.stream;
    return revisionOption?.$case === 'revision' ? Number(revisionOption.revision) : (revisionOption?.$case ?? 'start');
  }
  const { allOption } = option.all;
  if (allOption?.$case !== 'position') return allOption?.$case ?? 'start';
  return readPosition(allOption.position);
}

/** Returns what a revision stands for. Clients that name `$all` as a stream count from 0. */
function placeOf(stream: string, revision: number): FirstPlace {
  if (stream === ALL) return { view: null, ...twice(revision + 1) };
  if (derivedFilter(stream) === null) return revision;
  return revision === 0 ? 'start' : { view: stream, ...twice(revision) };
}

/** The largest number stands for the end. */
function earlierFirst(revision: bigint): FirstPlace {
  return revision >= BigInt(Number.MAX_SAFE_INTEGER) ? 'end' : Number(revision);
}

/**
 * Converts a client's start. Clients may name a future revision. Rejects like `Positions.first`,
 * and a future position fails later, because it belongs to another store.
 */
export async function startAt(first: FirstPlace, positions: Positions): Promise<GroupStart> {
  if (first === 'end') return { kind: 'end' };
  if (first === 'start' || first === 0) return { kind: 'beginning' };
  if (typeof first === 'object') {
    const position = await positions.first(first, 'at');
    return position === 0 ? { kind: 'beginning' } : { kind: 'after', value: position - 1 };
  }
  validateInteger(first, 0, () => 'options.stream.revision');
  return { kind: 'revision', revision: first };
}

function filterOf(option: CreateOptions['streamOption']): Extract<GroupSource, { kind: 'all' }>['filter'] {
  const filter = option?.$case === 'all' ? option.all.filterOption : undefined;
  if (filter?.$case !== 'filter') return null;
  const index = readIndex(filter.filter.filter);
  if (index?.field !== undefined) {
    throw invalidArgument(
      'options.filter',
      'names an index of a field, which only reads and catch-up subscriptions can use',
    );
  }
  return index?.exact ?? readFilter(filter.filter.filter);
}
