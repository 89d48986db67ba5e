/**
 * Carries a span's context in the metadata of events, as further keys of a JSON object.
 *
 * Invariant: the context never makes an append fail, and never replaces what the application wrote.
 * Retries are recognized by event ids, so another context does not make an event a new one.
 */
import { limits } from '../../domain/limits.ts';
import type { Event } from '../../wire/gen/graveyar/v1/event_store.ts';
import { isBuffer } from '../arguments.ts';
import type { NewEvent } from '../new-event.ts';
import type { Carrier } from './open-telemetry.ts';

/** The messages of one stream's events. */
export interface EncodedPart {
  readonly streamId: string;
  readonly events: readonly Event[];
}

/** The events of one part of an append, as the application gave them. */
export interface GivenPart {
  readonly events: readonly NewEvent[];
}

const OPENING_BRACE = 0x7b;

/**
 * Adds `carrier` to each event that has no metadata, or a JSON object without a context. Bytes stay
 * as they are, and so do events in system streams and events that would exceed a limit.
 */
export function addContext(parts: readonly EncodedPart[], given: readonly GivenPart[], carrier: Carrier): void {
  const keys = Object.keys(carrier);
  if (keys.length === 0) return;
  const alone = Buffer.from(JSON.stringify(carrier));
  const ending = Buffer.concat([Buffer.from(','), alone.subarray(1)]);
  let free = parts.flatMap(({ events }) => events).reduce((left, event) => left - sizeOf(event), limits.appendBytes);
  for (const [part, { streamId, events }] of parts.entries()) {
    if (streamId.startsWith('$')) continue;
    for (const [at, event] of events.entries()) {
      const own = event.metadata;
      if (isBuffer(given[part]?.events[at]?.metadata) || (own.length > 0 && own[0] !== OPENING_BRACE)) continue;
      if (keys.some((key) => own.includes(key) && Object.hasOwn(carrierIn(own) ?? {}, key))) continue;
      const metadata = own.length <= '{}'.length ? alone : Buffer.concat([own.subarray(0, -1), ending]);
      const growth = metadata.length - own.length;
      if (metadata.length > Math.min(limits.metadataBytes, limits.eventBytes - event.data.length)) continue;
      if (growth > free) continue;
      event.metadata = metadata;
      free -= growth;
    }
  }
}

/**
 * Returns the object in an event's metadata, which may be parsed already. Returns null if the
 * metadata is not a JSON object.
 */
export function carrierIn(metadata: unknown): Carrier | null {
  if (!ArrayBuffer.isView(metadata)) return typeof metadata === 'object' ? (metadata as Carrier | null) : null;
  const bytes = Buffer.from(metadata.buffer, metadata.byteOffset, metadata.byteLength);
  try {
    return bytes[0] === OPENING_BRACE ? (JSON.parse(bytes.toString()) as Carrier) : null;
  } catch {
    return null;
  }
}

/** Returns what counts towards `limits.appendBytes`. */
function sizeOf({ data, metadata, type, contentType, tags }: Event): number {
  return data.length + metadata.length + Buffer.byteLength(type + contentType + tags.join(''));
}
