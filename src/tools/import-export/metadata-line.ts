/**
 * Converts between the metadata of a stream and one line of JSON, in the files of `export` and
 * `import`. `"tombstone":true` beside it closes the stream for good. Does no I/O.
 *
 * {"stream":"sensor-7","id":"…","streamMetadata":{"maxCount":1000,"custom":{"owner":"ann"}}}
 *
 * A truncation is not part of it: the file lacks the removed events. With `"onlyAcl":true`, the
 * line has nothing but an ACL, and leaves the other metadata of the stream as it is.
 */
import { InvalidArgumentError } from '../../client/index.ts';
import { metadataMessage } from '../../client/stream-metadata.ts';
import { isStoreError } from '../../domain/errors.ts';
import type { RecordedEvent } from '../../domain/event.ts';
import type { StreamAcl } from '../../domain/removal/metadata-document.ts';
import { givenLists, readDocument, writeDocument } from '../../domain/removal/metadata-document.ts';
import { FIELD_NAMES, givenFields, METADATA_FIELDS } from '../../domain/removal/metadata-fields.ts';
import type { GivenFields } from '../../domain/removal/metadata-fields.ts';
import { decodeRetention } from '../../domain/removal/retention.ts';
import { isSystemStream, METADATA_EVENT_TYPE, subjectOf } from '../../domain/removal/stream-metadata.ts';
import type { StoreIdentity } from '../../domain/store-identity.ts';
import { validateEventId, validateUserStreamId } from '../../domain/validate/validate-text.ts';
import { parseExactJson } from '../../lib/text/exact-json.ts';
import { parseObject } from '../../lib/text/raw-members.ts';
import { EventLineError } from './event-line.ts';
import type { IdOfLine } from './event-line.ts';
import { derivedId } from './line-ids.ts';

/** The metadata that a line sets. */
export interface MetadataLine {
  readonly stream: string;
  /** Makes a repeated import set it once. */
  readonly id: string;
  readonly metadata: LineMetadata;
  readonly tombstone: boolean;
  readonly onlyAcl?: boolean;
  readonly rebuild?: RebuildFacts;
}

/** What `backup extract --removed-since` has seen of a stream, and in which store. */
export interface RebuildFacts extends StoreIdentity {
  /** The file knows the erasures below this position. */
  readonly end: number;
  readonly lastRevision: number;
  /** The number of the stream's events in the file. */
  readonly events: number;
  /** Whether the stream has lost further events, which the archive lacks. */
  readonly hasHoles?: boolean;
  /** The position from which the file undoes removals. Files before 0.8.0 end here. */
  readonly since?: number;
  /** The names that every list of the stream's readers has had since then. */
  readonly readers?: readonly string[] | undefined;
  readonly completesUndo?: boolean;
  readonly isWrittenSince?: boolean;
  readonly isOrderUnsure?: boolean;
}

interface LineMetadata extends GivenFields {
  readonly acl?: { readonly [List in keyof StreamAcl]?: readonly string[] };
  readonly custom?: Readonly<Record<string, unknown>>;
}

const KEYS = new Set([
  'stream',
  'id',
  'revision',
  'position',
  'createdAt',
  'streamMetadata',
  'tombstone',
  'onlyAcl',
  'rebuild',
]);
const METADATA_KEYS = new Set([...FIELD_NAMES.filter((name) => METADATA_FIELDS[name].isExported), 'acl', 'custom']);

/**
 * The line for an event of a metadata stream, without a newline. Null when there is nothing to
 * import: the stream is a system stream, or its only metadata so far has just removed events. A
 * `late` line has no position, and no tombstone, because the file may have events of the stream.
 */
export function formatMetadataLine(event: RecordedEvent, { late = false } = {}): string | null {
  const stream = subjectOf(event.streamId);
  if (stream === null || isSystemStream(stream) || event.type !== METADATA_EVENT_TYPE) return null;
  const tombstone = decodeRetention(event.metadata).state === 'tombstoned';
  const all = portableMetadata(event.data);
  // Of a tombstoned stream, only the ACL has an effect: it still hides the stream.
  const streamMetadata = tombstone ? { acl: all.acl } : all;
  // Empty metadata lifts what an earlier export had.
  if (!tombstone && event.revision === 0 && Object.keys(all).length === 0) return null;
  const { revision, position, id } = event;
  const createdAt = new Date(event.createdAt / 1000).toISOString();
  return JSON.stringify({
    stream,
    revision,
    ...(late ? {} : { position }),
    createdAt,
    id,
    streamMetadata,
    ...(tombstone && !late ? { tombstone } : {}),
  });
}

/** The line for the ACL that this revision of a stream's metadata has, without a newline. */
export function formatAclLine(stream: string, acl: LineMetadata['acl'], revision: number | null): string {
  const id = derivedId(JSON.stringify([stream, revision, acl]));
  return JSON.stringify({ stream, id, streamMetadata: { acl }, onlyAcl: true });
}

/** The members of a document that mean the same in another store: all but the truncation. */
export function portableMetadata(document: Uint8Array): LineMetadata {
  const { acl, custom, ...fields } = readDocument(document);
  return {
    ...givenFields((name) => (METADATA_FIELDS[name].isExported ? fields[name] : null)),
    ...(acl === null ? {} : { acl: givenLists((list) => acl[list]) }),
    ...(custom === '' ? {} : { custom: parseExactJson(custom) as Record<string, unknown> }),
  };
}

/**
 * Parses a line, and validates it like the SDK and the server do. Null: it is not about metadata.
 * Throws {@link EventLineError}.
 */
export function parseMetadataLine(line: string, idOfLine: IdOfLine): MetadataLine | null {
  // Nearly all lines are events, which are parsed elsewhere.
  if (!line.includes('"streamMetadata"')) return null;
  const members = parseObject(line);
  if (members?.['streamMetadata'] === undefined) return null;
  const { stream, id, streamMetadata, tombstone = false, rebuild } = parseExactJson(line) as typeof members;
  refuseUnknown(members, KEYS);
  if (typeof stream !== 'string') throw new EventLineError('"stream" must be text');
  if (typeof tombstone !== 'boolean') throw new EventLineError('"tombstone" must be true or false');
  if (typeof streamMetadata !== 'object' || streamMetadata === null || Array.isArray(streamMetadata)) {
    throw new EventLineError('"streamMetadata" must be an object');
  }
  refuseUnknown(streamMetadata, METADATA_KEYS);
  const metadata = streamMetadata as LineMetadata;
  try {
    validateUserStreamId(stream, () => '"stream"');
    metadataMessage(metadata);
    writeDocument({ ...metadata, custom: metadata.custom === undefined ? '' : JSON.stringify(metadata.custom) });
    const given =
      id === undefined ? idOfLine(stream, line) : validateEventId(typeof id === 'string' ? id : '', () => '"id"');
    const optional = {
      ...(hasOnlyAcl(members) && { onlyAcl: true }),
      ...(rebuild !== undefined && { rebuild: factsOf(rebuild) }),
    };
    return { stream, id: given, metadata, tombstone, ...optional };
  } catch (error) {
    if (isStoreError(error) || error instanceof InvalidArgumentError) throw new EventLineError(error.message);
    throw error;
  }
}

function hasOnlyAcl({ onlyAcl, tombstone, streamMetadata }: Record<string, unknown>): boolean {
  if (onlyAcl === undefined) return false;
  if (onlyAcl === true && tombstone !== true && Object.keys(streamMetadata ?? {}).join() === 'acl') return true;
  throw new EventLineError('"onlyAcl" must be true, in a line that has an "acl" and no other metadata');
}

function factsOf(value: unknown): RebuildFacts {
  const { clusterId, lineage, end, lastRevision, events, since = 0 } = (value ?? {}) as Record<string, unknown>;
  const hasCounts = [end, lastRevision, events, since].every(
    (count) => Number.isSafeInteger(count) && Number(count) >= 0,
  );
  if (hasCounts && typeof clusterId === 'string' && typeof lineage === 'string') return value as RebuildFacts;
  throw new EventLineError('"rebuild" must stay as "graveyar backup extract" has written it');
}

function refuseUnknown(members: object, known: ReadonlySet<string>): void {
  const unknown = Object.keys(members).find((key) => !known.has(key));
  if (unknown !== undefined) {
    throw new EventLineError(`unknown field "${unknown}"; allowed: ${[...known].join(', ')}`);
  }
}
