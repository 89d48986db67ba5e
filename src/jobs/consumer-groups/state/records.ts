/**
 * The events in which consumer groups store their state, as JSON. This file knows their types and
 * members. Pure, except for the random ids of events.
 *
 * Stream `$groups`: one event for each change of a definition. Stream `$group-<name>`: checkpoints,
 * of which only the newest counts. Stream `$group-<name>-parked`: parked events.
 */
import type { DeletionAppend } from '../../../domain/append.ts';
import { DEFAULT_GROUP_SETTINGS, validateGroupSettings, validateGroupSource } from '../../../domain/consumer-group.ts';
import type { GroupSettings, GroupSource, LastCheckpoint } from '../../../domain/consumer-group.ts';
import type { ProposedEvent } from '../../../domain/event.ts';
import { DUE_TIME_LEVEL, SECOND_VERSION_LEVEL } from '../../../domain/feature-level.ts';
import { METADATA_EVENT_TYPE, metadataStreamOf } from '../../../domain/removal/stream-metadata.ts';
import { decodeObject } from '../../../lib/text/raw-members.ts';
import { jsonEvent } from '../../job-events.ts';
import { STORED_SEEK } from './seek-record.ts';
import type { StoredSeek } from './seek-record.ts';
import { STORED_WEBHOOK } from './webhook-record.ts';
import type { StoredWebhook } from './webhook-record.ts';

/** The stream of all definitions. */
export const GROUPS_STREAM = '$groups';

/** A consumer group. */
export interface GroupDefinition {
  readonly name: string;
  readonly source: GroupSource;
  readonly settings: GroupSettings;
  /** Id of the event that created it, so that a repeated request is recognised. */
  readonly id: string;
  /**
   * The place after which the consumer group began. It is null if the group began with the first
   * event, and absent if the start was not recorded.
   */
  readonly startsAfter?: number | null;
  /**
   * Events that were created before this time, in microseconds, are not delivered. A place cannot
   * express that while the time lies in the future. It does not apply up to the place of a seek.
   * With due times, it applies to those, and not to the times of creation.
   */
  readonly startsAt?: number;
  /**
   * Text that the creator stores with the consumer group. The group reads only its tuning there.
   */
  readonly annotation?: string;
  /** Skips streams whose ACL has a reader list with none of these names. Absent: skips none. */
  readonly aclNames?: readonly string[];
  /** The webhook is absent if there never was one, and null if it was removed. */
  readonly webhook?: StoredWebhook | null;
  /** Whether the consumer group delivers nothing. */
  readonly isStopped?: boolean;
  /** It is absent if there never was a seek. */
  readonly seek?: StoredSeek;
  /** If the filter has gained types: the first source, and the progress at the last such change. */
  readonly typesAdded?: { readonly source: GroupSource; readonly after: number | null };
}

/** What an update replaces. The consumer group keeps what is absent. */
export type UpdatedGroup = Pick<
  GroupDefinition,
  'name' | 'settings' | 'annotation' | 'startsAfter' | 'startsAt' | 'webhook' | 'isStopped' | 'seek' | 'typesAdded'
> & { readonly source?: GroupSource };

/** A change in the stream `$groups`. */
export type GroupChange =
  | { readonly kind: 'created'; readonly definition: GroupDefinition }
  | ({ readonly kind: 'updated' } & UpdatedGroup)
  | ({ readonly kind: 'deleted'; readonly name: string } & Partial<LastCheckpoint>);

const CREATED = '$group-created';
/** The format has a type of its own for the definition of a consumer group with a delay. */
const CREATED_DELAYED = '$group-created-delayed';
/** A release without due times must not serve such a consumer group: it would deliver at once. */
const CREATED_SCHEDULED = '$group-created-scheduled';
const UPDATED = '$group-updated';
const DELETED = '$group-deleted';

const NO_BYTES = new Uint8Array(0);

/** Encodes a change. */
export function changeEvent(change: GroupChange): ProposedEvent {
  switch (change.kind) {
    case 'created': {
      const { id, ...rest } = change.definition;
      const { delayMillis, dueAt } = rest.settings;
      if (dueAt !== undefined) return jsonEvent(CREATED_SCHEDULED, rest, id);
      return jsonEvent(delayMillis === undefined ? CREATED : CREATED_DELAYED, rest, id);
    }
    case 'updated': {
      const { kind: _, ...members } = change;
      return jsonEvent(UPDATED, members);
    }
    case 'deleted':
      return jsonEvent(DELETED, {
        name: change.name,
        settledUntil: change.settledUntil,
        startFlags: change.startFlags,
      });
  }
}

/** Returns the feature level that the change needs. A member below it would misread the group. */
export function levelOf(change: GroupChange): number | undefined {
  if (change.kind === 'created' && change.definition.settings.dueAt !== undefined) return DUE_TIME_LEVEL;
  const source = change.kind === 'created' ? change.definition.source : null;
  const hasBoth = source?.kind === 'all' && source.filter?.kind === 'query' && 'streamPrefix' in source.filter;
  return hasBoth || 'source' in change ? SECOND_VERSION_LEVEL : undefined;
}

/**
 * Decodes a change. Null when this version does not know it, or when it is invalid: the consumer
 * group is then not served.
 */
export function readChange({ id, type, data }: Pick<ProposedEvent, 'id' | 'type' | 'data'>): GroupChange | null {
  const { name, source, settings, ...others } = decodeObject(data) ?? {};
  if (typeof name !== 'string') return null;
  if (type === DELETED) return { kind: 'deleted', name };
  const webhook = STORED_WEBHOOK.nullish().safeParse(others['webhook']);
  if (!webhook.success) return null;
  const optional = { ...(webhook.data === undefined ? {} : { webhook: webhook.data }), ...optionalIn(others) };
  try {
    const complete = { ...DEFAULT_GROUP_SETTINGS, ...(settings as Partial<GroupSettings>) };
    validateGroupSettings(complete, 'settings');
    if (type === UPDATED) return { kind: 'updated', name, settings: complete, ...optional, ...gained(source, others) };
    if (![CREATED, CREATED_DELAYED, CREATED_SCHEDULED].includes(type)) return null;
    validateGroupSource(source as GroupSource, 'source');
    const definition = { name, source: source as GroupSource, settings: complete, id, ...optional };
    const { aclNames } = others;
    if (aclNames === undefined) return { kind: 'created', definition };
    return isTexts(aclNames) ? { kind: 'created', definition: { ...definition, aclNames } } : null;
  } catch {
    return null;
  }
}

/** Throws if the source of an update is invalid. */
function gained(source: unknown, { typesAdded }: Record<string, unknown>): Partial<UpdatedGroup> {
  if (source === undefined) return {};
  validateGroupSource(source as GroupSource, 'source');
  return { source, typesAdded } as Partial<UpdatedGroup>;
}

function optionalIn(members: Record<string, unknown>): Partial<UpdatedGroup> {
  const { annotation, startsAfter, startsAt, isStopped } = members;
  const { data: seek } = STORED_SEEK.optional().safeParse(members['seek']);
  return {
    ...(typeof annotation === 'string' && { annotation }),
    ...((startsAfter === null || isCount(startsAfter)) && { startsAfter }),
    ...(typeof startsAt === 'number' && { startsAt }),
    ...(typeof isStopped === 'boolean' && { isStopped }),
    ...(seek !== undefined && { seek }),
  };
}

/** Whether the time at which the consumer group starts excludes an event by its creation. */
export function isTooEarly(
  { startsAt = 0, seek, settings }: Pick<GroupDefinition, 'startsAt' | 'seek' | 'settings'>,
  place: number,
  createdAt: number,
): boolean {
  return createdAt < startsAt && settings.dueAt === undefined && place > (seek?.outcome.after ?? -1);
}

function isTexts(value: unknown): value is string[] {
  return Array.isArray(value) && value.every((item) => typeof item === 'string');
}

/** An append that deletes a system stream. */
export function deletion(streamId: string): DeletionAppend {
  const event = { ...jsonEvent(METADATA_EVENT_TYPE, {}), data: NO_BYTES };
  return { streamId: metadataStreamOf(streamId), events: [event], expectedVersion: { kind: 'any' }, change: 'delete' };
}

/** Whether it is a place, a revision or a number of something. */
export function isCount(value: unknown): value is number {
  return typeof value === 'number' && Number.isSafeInteger(value) && value >= 0;
}

/** Whether the value is an array of safe integers that are not negative. */
export function isCounts(value: unknown): value is number[] {
  return Array.isArray(value) && value.every(isCount);
}
