/**
 * Decodes requests about consumer groups. Requests are validated completely, except that the
 * pipeline compiles regular expressions.
 */
import { randomUUID } from 'node:crypto';
import {
  GROUP_NUMBERS,
  validateGroupName,
  validateGroupSettings,
  validateGroupSource,
  waitsUntilDue,
} from '../../../domain/consumer-group.ts';
import type { GroupNumbers, GroupSettings, GroupSource } from '../../../domain/consumer-group.ts';
import { dueAtConflict, plainDueAt } from '../../../domain/due-at.ts';
import { impliedPolicy, NEW_GROUP } from '../../../domain/parked-policy.ts';
import { limits } from '../../../domain/limits.ts';
import { streamPrefixOf } from '../../../domain/query/filter.ts';
import type { Filter } from '../../../domain/query/filter.ts';
import { invalidArgument, validateEventId, validateText } from '../../../domain/validate/validate-text.ts';
import type { GroupStart, GroupCreation } from '../../../jobs/consumer-groups/consumer-groups.ts';
import type { Redefinition } from '../../../jobs/consumer-groups/group-directory.ts';
import { annotationWithout, settingsInEffect } from '../../../jobs/consumer-groups/state/tuning.ts';
import {
  AddGroupTypesRequest,
  CreateGroupRequest,
  ListGroupsRequest,
  SeekGroupRequest,
  UpdateGroupRequest,
} from '../../../wire/gen/graveyar/v1/consumer_groups.ts';
import type {
  GroupSettings as SettingsMessage,
  GroupSource as SourceMessage,
} from '../../../wire/gen/graveyar/v1/consumer_groups.ts';
import type { SeekRequest } from '../../../jobs/consumer-groups/seek.ts';
import { PARKED_POLICIES, STRATEGIES, wordOf, wordsOf } from '../../../wire/consumer-group-words.ts';
import { decodeRequest } from '../../../wire/request-reader.ts';
import type { ProtobufDecoder } from '../../../wire/request-reader.ts';
import { toFilter, toMicros } from '../filter-request.ts';
import { toPageSize } from '../list-streams-request.ts';
import { toStoreIdentity } from '../store-identity.ts';
import { asImported } from './imported-group.ts';

/** A page of consumer groups to list. */
export interface GroupListing {
  readonly after: string | null;
  readonly limit: number;
}

/** Reads a CreateGroupRequest message. Throws INVALID_ARGUMENT. */
export function readCreateGroup(message: Uint8Array): GroupCreation {
  const request = decodeRequest(CreateGroupRequest, message);
  const group = toNewGroup(request);
  return request.imported === undefined ? group : asImported(group, request.imported);
}

/** Validates a decoded CreateGroupRequest. Throws INVALID_ARGUMENT. */
export function toNewGroup({
  name,
  source,
  delayedSource,
  start,
  store,
  settings,
  id,
}: CreateGroupRequest): GroupCreation {
  validateGroupName(name, 'name');
  const isDelayed = waitsUntilDue(settings ?? {});
  if (isDelayed && source !== undefined) {
    const field = settings?.dueAt === undefined ? 'settings.delay_millis' : 'settings.due_at';
    throw invalidArgument(field, 'cannot be set with source', 'delayed_source in place of source');
  }
  if (!isDelayed && delayedSource !== undefined)
    throw invalidArgument('settings.delay_millis', 'must be set with delayed_source', 'at least 1, or due_at');
  return {
    name,
    source: isDelayed ? toSource(delayedSource, 'delayed_source') : toSource(source, 'source'),
    start: toStart(start),
    store: toStoreIdentity(store, 'store'),
    settings: changedSettings(settings, NEW_GROUP, GROUP_NUMBERS),
    id: id === '' ? randomUUID() : validateEventId(id, () => 'id'),
  };
}

/** Reads a SeekGroupRequest message. Throws INVALID_ARGUMENT. */
export function readSeekGroup(message: Uint8Array): SeekRequest {
  const { name, to, store, id, dryRun } = decodeRequest(SeekGroupRequest, message);
  validateGroupName(name, 'name');
  if (to === undefined) throw invalidArgument('to', 'is not set', 'after, from_time, start or end');
  return {
    name,
    to: toStart(to.$case === 'start' ? undefined : to),
    store: toStoreIdentity(store, 'store'),
    id: id === undefined ? randomUUID() : validateEventId(id, () => 'id'),
    isDryRun: dryRun,
  };
}

/** Reads an UpdateGroupRequest message. Throws INVALID_ARGUMENT. */
export function readUpdateGroup(message: Uint8Array): { readonly name: string; readonly change: Redefinition } {
  const { name, settings } = decodeRequest(UpdateGroupRequest, message);
  validateGroupName(name, 'name');
  const change: Redefinition = (definition) => {
    // A persistent subscription may have values beyond our ranges, which callers send back.
    const current = settingsInEffect(definition);
    const changed = GROUP_NUMBERS.filter((one) => settings?.[one] !== undefined && settings[one] !== current[one]);
    const { annotation } = definition;
    const isDelayed = current.delayMillis !== undefined;
    if (settings?.delayMillis !== undefined && (settings.delayMillis !== 0) !== isDelayed) {
      const problem = `cannot be ${isDelayed ? 'removed from' : 'added to'} consumer group "${name}"`;
      throw invalidArgument('settings.delay_millis', problem, 'a new consumer group');
    }
    const conflict = settings?.dueAt && dueAtConflict(current.dueAt, plainDueAt(settings.dueAt));
    if (conflict)
      throw invalidArgument('settings.due_at', `consumer group "${name}" ${conflict}`, 'a new consumer group');
    return {
      settings: changedSettings(settings, definition.settings, changed),
      ...(annotation !== undefined && { annotation: annotationWithout(annotation, changed) }),
    };
  };
  return { name, change };
}

/** Reads an AddGroupTypesRequest message. Throws INVALID_ARGUMENT. */
export function readAddGroupTypes(message: Uint8Array): { readonly name: string; readonly filter: Filter } {
  const request = decodeRequest(AddGroupTypesRequest, message);
  validateGroupName(request.name, 'name');
  const filter = toFilter(request.filter, 'filter');
  if (filter === null) throw invalidArgument('filter', 'must be set');
  return { name: request.name, filter };
}

/** Reads a message that has only the name of a consumer group. Throws INVALID_ARGUMENT. */
export function readGroupName(decoder: ProtobufDecoder<{ readonly name: string }>, message: Uint8Array): string {
  const { name } = decodeRequest(decoder, message);
  validateGroupName(name, 'name');
  return name;
}

/** Reads a ListGroupsRequest message. Throws INVALID_ARGUMENT. */
export function readListGroups(message: Uint8Array): GroupListing {
  const { pageSize, after } = decodeRequest(ListGroupsRequest, message);
  const limit = toPageSize(pageSize);
  validateText(after, 0, limits.streamIdBytes, () => 'after');
  return { after: after === '' ? null : after, limit };
}

function toSource(message: SourceMessage | undefined, field: string): GroupSource {
  const { kind } = message ?? {};
  if (kind === undefined) throw invalidArgument(field, 'must be set', 'stream_id or all');
  const source: GroupSource =
    kind.$case === 'streamId'
      ? { kind: 'stream', streamId: kind.streamId }
      : {
          kind: 'all',
          filter: toFilter(kind.all.filter, `${field}.all.filter`),
          includeSystem: kind.all.includeSystem,
        };
  validateGroupSource(source, field);
  if (source.kind === 'all') refuseWildcard(source.filter, `${field}.all.filter`);
  return source;
}

/** Grants write a prefix with a star. With that prefix, a consumer group would get nothing. */
function refuseWildcard(filter: Filter | null, field: string): void {
  const [name, prefix] = filter?.kind === 'type-prefix' ? ['type', filter.prefix] : ['stream', streamPrefixOf(filter)];
  if (!prefix.endsWith('*')) return;
  const allowed = 'the prefix without it, or a regular expression for a real "*"';
  throw invalidArgument(`${field}.${name}_prefix`, 'ends with "*", which is no wildcard here', allowed);
}

function toStart(start: CreateGroupRequest['start']): GroupStart {
  switch (start?.$case) {
    case undefined:
      return { kind: 'beginning' };
    case 'after':
      return { kind: 'after', value: start.after };
    case 'end':
      return { kind: 'end' };
    case 'fromTime':
      return { kind: 'time', micros: toMicros(start.fromTime.seconds, start.fromTime.nanos) };
  }
}

/** Fields that are not set, and numbers that are not in `names`, stay as they were `before`. */
function changedSettings(
  message: SettingsMessage | undefined,
  before: GroupSettings,
  names: readonly (keyof GroupNumbers)[],
): GroupSettings {
  if (message === undefined) return before;
  const { delayMillis = 0 } = message;
  const changed: GroupSettings = {
    ...before,
    ...Object.fromEntries(names.map((name) => [name, message[name] ?? before[name]])),
    strategy: named(STRATEGIES, message.strategy, 'settings.strategy') ?? before.strategy,
    tagPrefix: message.tagPrefix ?? before.tagPrefix,
    ...(delayMillis > 0 && { delayMillis }),
    ...(message.dueAt && { dueAt: plainDueAt(message.dueAt) }),
  };
  const policy = named(PARKED_POLICIES, message.parkedPolicy, 'settings.parked_policy');
  const settings = { ...changed, parkedPolicy: policy ?? impliedPolicy(changed, before.parkedPolicy) };
  validateGroupSettings(settings, 'settings');
  return settings;
}

/** The word for a number of an enumeration; null for 0, which means that it is not set. */
function named<Word extends string>(words: Readonly<Record<Word, number>>, value: number, field: string): Word | null {
  if (value === 0) return null;
  const word = wordOf(words, value);
  if (word === null) throw invalidArgument(field, `is ${value}`, wordsOf(words).join(', '));
  return word;
}
