/**
 * The output of a projection: its emitted events, links and results. They are ordinary events. This
 * file gives them their streams, ids and tags. Pure, except for the random ids.
 *
 * Invariant: the tags of an output event name every projection that has led to it, and none of
 * those gets the event. So a chain of events ends, however the scripts feed each other.
 */
import { hash, randomUUID } from 'node:crypto';
import type { ProposedEvent, RecordedEvent } from '../../domain/event.ts';
import { limits } from '../../domain/limits.ts';
import { LINK_TYPE } from '../../domain/query/derived-stream.ts';
import { isSystemStream, SYSTEM_PREFIX } from '../../domain/removal/stream-metadata.ts';
import { invalidArgument, validateStreamId } from '../../domain/validate/validate-text.ts';
import { decodeObject, parseObject } from '../../lib/text/raw-members.ts';
import type { Definition } from './records.ts';
import type { Emitted, ScriptDefinition } from './sandbox/script.ts';
import { SYSTEM_SCRIPTS } from './sandbox/system-scripts.ts';
import { partitionHash } from './states.ts';

/** The default result streams of all projections begin with this. */
export const RESULTS_PREFIX = '$projections-';
/** Every result has a tag that begins with this, and so has every link to a result. */
export const RESULT_TAG = '$result';

const TRACKED_TYPE = '$StreamTracked';
/** The data of these types is no JSON. `$@` is the type of `linkStreamTo`. */
const TEXT_TYPES = [LINK_TYPE, TRACKED_TYPE, '$@'];
/** KurrentDB's clients would not see events in these streams, or would expect an effect. */
const NEVER_STORED = /^\$(?:ce-|et-|idx-|all$|settings$)/;
const AUTHOR_TAG = '$projection:';
const VIA_TAG = '$via:';
/** The id of an output event begins with a checksum of this many digits. */
const CHECKSUM_DIGITS = 8;
/** The id of an output event ends with this many digits of its projection's id. */
export const MARK_DIGITS = 6;
/** A longer id might not fit beside the metadata of the script. */
const CORRELATION_ID = /^.{1,255}$/su;

/** The event or erasure that has led to output. */
export interface Cause {
  readonly id: string;
  /** The names of the projections that have led to it. */
  readonly ancestors: readonly string[];
  /** The output gets it as its `$correlationId`. */
  readonly correlationId?: string;
}

/**
 * Returns the id with its checksum. An application that reacts to output may copy its tags, and in
 * another stream also its id. The checksum tells such an event from output.
 */
function withChecksum(id: string, streamId: string): string {
  const rest = id.slice(CHECKSUM_DIGITS);
  return hash('sha256', rest + streamId, 'hex').slice(0, CHECKSUM_DIGITS) + rest;
}

/** Returns the tag of the projection's own output. */
export function authorTag(name: string): string {
  return AUTHOR_TAG + name;
}

/** Returns the tag of the results of one partition. */
export function resultTag({ id }: Definition, partition: string): string {
  return `${RESULT_TAG}:${partitionHash(id, partition)}`;
}

/** Returns the names of the projections that have led to output, beginning with its author. */
export function ancestorsOf({ id, streamId, tags }: RecordedEvent): string[] {
  const named = tags.filter((tag) => tag.startsWith(AUTHOR_TAG) || tag.startsWith(VIA_TAG));
  if (named.length === 0 || id !== withChecksum(id, streamId)) return [];
  return named.map((tag) => tag.slice(tag.indexOf(':') + 1));
}

/** Returns the event as the cause of further output. */
export function causeOf(event: RecordedEvent): Cause {
  return { id: event.id, ancestors: ancestorsOf(event) };
}

/**
 * Returns whether the projection wrote the event. The tag alone would also match the output of an
 * earlier projection with this name, and the events of an application that copies tags.
 */
export function isOutputOf(definition: Definition, event: RecordedEvent): boolean {
  return hasOutputId(definition, event.id, event.streamId) && event.tags.includes(authorTag(definition.name));
}

/** Returns whether the projection has made this id for an event of this stream. */
export function hasOutputId({ id }: Definition, eventId: string, streamId: string): boolean {
  return eventId.endsWith(id.slice(-MARK_DIGITS)) && eventId === withChecksum(eventId, streamId);
}

/** Returns a new id for which {@link hasOutputId} holds. */
export function outputId({ id }: Definition, streamId: string): string {
  return withChecksum(markedId(id), streamId);
}

/** Returns a new UUID that ends with the digits by which a projection recognizes its output. */
export function markedId(projectionId: string): string {
  return randomUUID().slice(0, -MARK_DIGITS) + projectionId.slice(-MARK_DIGITS);
}

/** Returns the event to store. */
export function outputEvent(
  definition: Definition,
  { streamId, type, data, metadata }: Emitted,
  cause: Cause,
  tags: readonly string[],
): ProposedEvent {
  return {
    id: outputId(definition, streamId),
    type,
    data: Buffer.from(data),
    contentType: TEXT_TYPES.includes(type) || data === '' ? '' : 'application/json',
    metadata: Buffer.from(
      withMember(withMember(metadata, '$correlationId', cause.correlationId), '$causedBy', cause.id),
    ),
    tags: [authorTag(definition.name), ...new Set(cause.ancestors.map((ancestor) => VIA_TAG + ancestor)), ...tags],
  };
}

/** Returns the cause with the `$correlationId` of the event that the script was handling. */
export function withCorrelation(cause: Cause, { metadata }: RecordedEvent): Cause {
  if (metadata.length === 0) return cause;
  const id = decodeObject(metadata)?.['$correlationId'];
  return typeof id === 'string' && CORRELATION_ID.test(id) ? { ...cause, correlationId: id } : cause;
}

/** Adds a member, unless the script has set it. Encoding anew would round large integers. */
function withMember(metadata: string, name: string, value: string | undefined): string {
  if (value === undefined) return metadata;
  const member = `"${name}":${JSON.stringify(value)}`;
  if (metadata === '' || metadata === '{}') return `{${member}}`;
  return parseObject(metadata)?.[name] === undefined ? `{${member},${metadata.slice(1)}` : metadata;
}

/** Returns the note that the projection has created a stream. */
export function trackingNote(name: string, streamId: string): Emitted {
  return { streamId: `${RESULTS_PREFIX}${name}-emittedstreams`, type: TRACKED_TYPE, data: streamId, metadata: '' };
}

/** Returns the stream that has the results, or with partitions a link to each result. */
export function resultStream(name: string, script: ScriptDefinition): string {
  return script.resultStream ?? `${RESULTS_PREFIX}${name}-result`;
}

/** Returns the texts between which a partition's key stands in the id of its result stream. */
export function aroundPartition(name: string, script: ScriptDefinition): string[] {
  return (script.partitionResultStream ?? `${RESULTS_PREFIX}${name}-{0}-result`).split('{0}');
}

/** Returns the stream with the results of a partition. A key that does not fit becomes a hash. */
export function partitionResultStream({ id, name }: Definition, script: ScriptDefinition, partition: string): string {
  if (partition === '') return resultStream(name, script);
  const around = aroundPartition(name, script);
  const streamId = around.join(partition);
  const fits = Buffer.byteLength(streamId) <= limits.streamIdBytes && !/[\p{Cc}\p{Cs}]/u.test(partition);
  return fits ? streamId : around.join(partitionHash(id, partition));
}

/** Throws INVALID_ARGUMENT unless the projection may have output in a stream of this name. */
export function validateTarget({ name, kurrentRules }: Definition, streamId: string, field: string): void {
  validateStreamId(streamId, () => field);
  // The scripts of the built-in projections are our own.
  if (!streamId.startsWith(SYSTEM_PREFIX) || SYSTEM_SCRIPTS.has(name)) return;
  if (kurrentRules === true && !isSystemStream(streamId) && !NEVER_STORED.test(streamId)) return;
  if (streamId.startsWith(`${RESULTS_PREFIX}${name}-`)) return;
  throw invalidArgument(field, `writes to the reserved stream "${streamId}"`, 'a name that does not begin with "$"');
}

/** Throws INVALID_ARGUMENT if the output has no room for the tags of all its causes. */
export function validateChain({ tags }: ProposedEvent): void {
  const most = limits.tagsPerEvent;
  if (tags.length <= most) return;
  const limit = `a chain of ${most} server projections, or of ${most - 1} if the last one writes a result`;
  throw invalidArgument('output', 'comes from an event that has passed through too many projections', limit);
}

/** A projection's name, and what its script declares. */
export type NamedScript = readonly [name: string, script: ScriptDefinition];

/**
 * Returns whether a default result stream of the first projection can be one of the second. The
 * partition `b-c` of `a` and the partition `c` of `a-b` would share `$projections-a-b-c-result`.
 */
export function coversResultsOf([name, script]: NamedScript, [otherName, other]: NamedScript): boolean {
  const hasDefaults = ({ partitioning, partitionResultStream: pattern }: ScriptDefinition): boolean =>
    partitioning !== 'none' && pattern === null;
  // KurrentDB allows such names.
  if (script.kurrentRules || other.kurrentRules) return false;
  if (!script.outputsResults || !other.outputsResults || !otherName.startsWith(`${name}-`)) return false;
  return hasDefaults(script) && (hasDefaults(other) || other.resultStream === null);
}
