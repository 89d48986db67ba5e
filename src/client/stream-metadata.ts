/**
 * Converts stream metadata and deletions to and from their messages.
 */
import { randomUUID } from 'node:crypto';
import { ACL_LISTS, allLists, givenLists } from '../domain/removal/metadata-document.ts';
import { FIELD_NAMES, givenFields, METADATA_FIELDS } from '../domain/removal/metadata-fields.ts';
import { parseWithDigits, stringifyWithDigits } from '../lib/text/exact-json.ts';
import { errorMessage } from '../lib/error-message.ts';
import type {
  DeleteStreamRequest,
  GetStreamMetadataResponse,
  SetStreamMetadataRequest,
  Roles,
  StreamMetadata as MetadataMessage,
} from '../wire/gen/graveyar/v1/event_store.ts';
import type { ChangeOptions } from './append/append-options.ts';
import { removalId } from './append/removal-id.ts';
import { checkBoolean, checkKeys, checkList, checkOptionalWhole, checkText, invalid } from './arguments.ts';
import { InvalidArgumentError } from './errors.ts';
import { expectedMessage } from './new-event.ts';
import type { Expected } from './new-event.ts';
import { checkStore } from './read/read-requests.ts';

/**
 * Users and roles that may access a stream. A missing list leaves the decision to the users' roles.
 */
export interface StreamAcl {
  readonly read?: readonly string[];
  readonly write?: readonly string[];
  readonly delete?: readonly string[];
  readonly metadataRead?: readonly string[];
  readonly metadataWrite?: readonly string[];
}

/**
 * Retention settings, access control and custom metadata of a stream. A missing limit removes
 * nothing.
 */
export interface StreamMetadata {
  /** Keeps only the newest `maxCount` events. */
  readonly maxCount?: number;
  /** Removes events older than this. */
  readonly maxAgeSeconds?: number;
  /** Removes the existing events below this revision. */
  readonly truncateBefore?: number;
  /** Keeps no ids of removed appends. That saves space, but a retry of one counts as new. */
  readonly forgetRemovedIds?: boolean;
  /** A stream that has an ACL refuses metadata without one. `{}` removes the ACL. */
  readonly acl?: StreamAcl;
  /**
   * Further members, stored as a JSON object. A number with more digits than `number` holds is read
   * rounded. It keeps its digits when you write this object back, or a spread of it.
   */
  // eslint-disable-next-line @typescript-eslint/no-explicit-any -- with `unknown`, no interface would fit
  readonly custom?: Readonly<Record<string, any>> & { readonly [Symbol.toStringTag]?: never };
}

/** Metadata that was read. Its custom members must be checked before they are used. */
interface StoredMetadata extends StreamMetadata {
  readonly custom?: Readonly<Record<string, unknown>>;
}

/** The current metadata of a stream. */
export interface StreamMetadataState {
  readonly metadata: StoredMetadata;
  /** Pass it as `expectedVersion` to change the metadata. Null when it was never set. */
  readonly revision: number | null;
  /** Whether the stream is deleted: it does not exist until its next append. */
  readonly deleted: boolean;
}

/** Converts a GetStreamMetadataResponse. */
export function metadataStateOf({ metadata, revision, deleted }: GetStreamMetadataResponse): StreamMetadataState {
  return { metadata: metadata === undefined ? {} : fromMessage(metadata), revision: revision ?? null, deleted };
}

/**
 * Builds a SetStreamMetadataRequest. It generates a missing id here, so every attempt sends the
 * same change.
 */
export function setMetadataRequest(
  streamId: string,
  metadata: StreamMetadata,
  {
    expectedVersion = 'any',
    id = randomUUID(),
    store,
    backdated,
  }: ChangeOptions & { readonly id?: string; readonly backdated?: boolean },
): SetStreamMetadataRequest {
  const message = metadataMessage(metadata);
  return {
    streamId: checkText(streamId, 'streamId'),
    ...(checkBoolean(backdated ?? false, 'backdated')
      ? { metadata: undefined, backdatedMetadata: message }
      : { metadata: message }),
    expectedVersion: expectedMessage(expectedVersion),
    id: checkText(id, 'id'),
    store: checkStore(store),
  };
}

/** Options of `GraveyarClient.deleteStream`. */
export interface DeleteOptions extends ChangeOptions {
  /** Deletes the stream permanently: it can never be read or appended to again. Default: false. */
  readonly tombstone?: boolean;
  /**
   * Any text that identifies this deletion. A repeated call with the same text gets the first
   * answer, and keeps the events that were appended since. By default, each call deletes anew.
   */
  readonly deletionId?: string | undefined;
  /** For imports: the UUID of the metadata event that records it, instead of a `deletionId`. */
  readonly metadataEventId?: string | undefined;
}

/** Builds a DeleteStreamRequest. Every attempt sends the same id, so retries delete once. */
export function deleteStreamRequest(
  streamId: string,
  { expectedVersion = 'any', tombstone = false, store, deletionId, metadataEventId }: DeleteOptions,
): DeleteStreamRequest {
  if (deletionId !== undefined && metadataEventId !== undefined)
    throw invalid('deletionId', 'is set together with metadataEventId', 'one of them');
  const deletion = deletionMessage({ streamId, expectedVersion, tombstone }, deletionId);
  return { ...deletion, id: checkText(metadataEventId ?? deletion.id, 'metadataEventId'), store: checkStore(store) };
}

/** A stream to delete. */
export interface StreamDeletion {
  readonly streamId: string;
  /** Default: any. */
  readonly expectedVersion?: Expected;
  /** Deletes the stream permanently. Default: false. */
  readonly tombstone?: boolean;
}

/** Returns the message of a deletion. `path` precedes the names of fields in errors. */
export function deletionMessage(
  { streamId, expectedVersion = 'any', tombstone = false }: StreamDeletion,
  deletionId: string | undefined,
  path = '',
): DeleteStreamRequest {
  return {
    streamId: checkText(streamId, `${path}streamId`),
    expectedVersion: expectedMessage(expectedVersion),
    tombstone: checkBoolean(tombstone, `${path}tombstone`),
    id: removalId(deletionId, 'deletionId', { streamId, tombstone }),
  };
}

/** Converts metadata to its message. Throws InvalidArgumentError. */
export function metadataMessage(metadata: StreamMetadata): MetadataMessage {
  checkKeys(metadata, [...FIELD_NAMES, 'acl', 'custom'], 'metadata');
  const { acl, custom } = metadata;
  if (acl !== undefined) checkKeys(acl, ACL_LISTS, 'metadata.acl');
  const roles = (list: keyof StreamAcl): Roles | undefined =>
    acl?.[list] === undefined ? undefined : { names: checkList(acl[list], `metadata.acl.${list}`, checkText) };
  const fields = givenFields((name) => {
    const check = METADATA_FIELDS[name].min === null ? checkBoolean : checkOptionalWhole;
    return metadata[name] === undefined ? undefined : check(metadata[name], `metadata.${name}`);
  });
  return { ...fields, acl: acl && allLists(roles), custom: customText(custom) };
}

function customText(custom: StreamMetadata['custom']): string {
  if (custom === undefined) return '';
  try {
    return stringifyWithDigits(custom);
  } catch (error) {
    const reason = errorMessage(error);
    throw new InvalidArgumentError(
      `custom metadata cannot be encoded as JSON: ${reason}`,
      'metadata.custom',
      'a JSON object',
    );
  }
}

function fromMessage(message: MetadataMessage): StreamMetadata {
  const { acl, custom } = message;
  return {
    ...givenFields((name) => message[name]),
    ...(acl === undefined ? {} : { acl: givenLists((list) => acl[list]?.names) }),
    ...(custom === '' ? {} : { custom: parseWithDigits(custom) }),
  };
}
