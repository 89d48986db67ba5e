/**
 * Links: events that point to another event.
 */
import { isStoreError } from '../../../domain/errors.ts';
import type { RecordedEvent } from '../../../domain/event.ts';
import { LINK_TYPE, linkTarget } from '../../../domain/query/derived-stream.ts';
import { validateStreamId } from '../../../domain/validate/validate-text.ts';
import { wireEvents } from '../../../jobs/consumer-groups/feed/wire-events.ts';
import type { CallerPipeline } from '../../../pipeline/event-pipeline.ts';
import type { ReadResp_ReadEvent as ReadEvent } from '../../../wire/gen/bigint/kurrent/v1/streams.ts';
import type { Positions } from '../values/position.ts';
import { eventMessage } from './recorded-event.ts';

/** After other errors, the event may exist, and a consumer must not skip it. */
const UNREACHABLE = new Set([
  'STREAM_NOT_FOUND',
  'STREAM_TOMBSTONED',
  'BEYOND_END',
  'PERMISSION_DENIED',
  'INVALID_ARGUMENT',
]);
const NO_BYTES = new Uint8Array(0);

/** An event as a stream or a view lists it. */
export interface ListedEvent extends RecordedEvent {
  /** The event that this link points to, if it is already loaded and the caller may read it. */
  readonly target?: RecordedEvent | null;
}

/** How a client wants events. */
export interface EventForm {
  /** Ids as numbers instead of text. */
  readonly structured: boolean;
  /** Whether to replace links with the events that they point to. */
  readonly resolveLinks: boolean;
  /** The `$ce-` or `$et-` stream that the client reads. Null: it reads stored events. */
  readonly derived: string | null;
  readonly positions: Positions;
}

/**
 * What a client gets for an event. A link whose event is gone comes alone. `pipeline`: as the
 * caller may use it.
 */
export async function resolvedEvent(
  stored: ListedEvent,
  { structured, resolveLinks, derived, positions }: EventForm,
  pipeline: CallerPipeline,
  signal: AbortSignal,
): Promise<ReadEvent> {
  const position = { $case: 'commitPosition', commitPosition: BigInt(positions.ofEvent(stored).commit) } as const;
  const listed =
    derived === null ? stored : linkTo(stored, derived, positions.numbering(derived).write(stored.position));
  const message = eventMessage(listed, structured, positions);
  if (!resolveLinks || !isLink(listed)) return { event: message, link: undefined, position };
  const target = isLink(stored) ? (stored.target ?? (await linkedEvent(pipeline, stored, signal))) : stored;
  return { event: target === null ? undefined : eventMessage(target, structured, positions), link: message, position };
}

/** It has the id of its event, so that consumers may acknowledge either. */
function linkTo(event: RecordedEvent, streamId: string, revision: number): RecordedEvent {
  const data = isLink(event) ? event.data : Buffer.from(`${event.revision}@${event.streamId}`);
  return { ...event, streamId, revision, type: LINK_TYPE, contentType: '', data, metadata: NO_BYTES };
}

/** Whether the event points to another one. */
function isLink({ type }: RecordedEvent): boolean {
  return type === LINK_TYPE;
}

/**
 * The event that a link points to. Null: it does not exist, or the caller of `pipeline` may not
 * read it.
 */
async function linkedEvent(
  pipeline: CallerPipeline,
  { data }: RecordedEvent,
  signal: AbortSignal,
): Promise<RecordedEvent | null> {
  const target = linkTarget(data);
  if (target === null) return null;
  const { streamId, revision: fromRevision } = target;
  const consistency = { kind: 'local' } as const;
  const read = { streamId, direction: 'forwards', fromRevision, limit: 1, consistency } as const;
  try {
    validateStreamId(streamId, () => 'link');
    for await (const { wire } of pipeline.readStream(read, signal)) {
      for (const { event } of wireEvents(wire)) return event.revision === fromRevision ? event : null;
    }
  } catch (error) {
    if (!isStoreError(error) || !UNREACHABLE.has(error.code)) throw error;
  }
  return null;
}
