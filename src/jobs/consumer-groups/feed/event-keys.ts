/**
 * The keys by which a consumer group orders events.
 *
 * Keys are stored in checkpoints and with parked events, which no erasure reaches. So the key of a
 * tag is its hash.
 */
import { hash } from 'node:crypto';
import { isByCorrelation } from '../../../domain/consumer-group.ts';
import type { GroupSettings } from '../../../domain/consumer-group.ts';
import { decodeObject } from '../../../lib/text/raw-members.ts';
import type { EventSummary } from '../../../storage/record/event-summaries.ts';
import { readEvent } from '../../../storage/record/read-event.ts';

const HASHED = /^\$#[\w-]{16}$/u;
/** Erased events whose key is remembered. One that is forgotten may be delivered again. */
const CLAIMS_MAX = 4_096;

export class EventKeys {
  /** Null: events are ordered by their streams. */
  readonly #tagPrefix: string | null;
  readonly #isByCorrelation: boolean;
  /** The keys of erased events, by place. */
  readonly #claims = new Map<number, string>();

  constructor(settings: GroupSettings) {
    this.#tagPrefix = settings.strategy === 'by-tag' ? settings.tagPrefix : null;
    this.#isByCorrelation = isByCorrelation(settings);
  }

  /** Estimated memory. */
  get bytes(): number {
    return this.#claims.size * 100;
  }

  /** The key of an event of the response `wire`. */
  of({ streamId, tags, start, end }: EventSummary, wire: Uint8Array): string {
    const prefix = this.#tagPrefix;
    if (prefix === null) return streamId;
    const tag = tags.find((one) => one.startsWith(prefix));
    if (tag !== undefined || !this.#isByCorrelation) return this.current(tag ?? streamId);
    const id = decodeObject(readEvent(wire, start, end).metadata)?.[prefix];
    return this.current(typeof id === 'string' || typeof id === 'number' ? `${prefix}:${id}` : streamId);
  }

  /** Whether an erasure may have taken what the key of the event was made of. */
  hasLostKey({ erased, erasedFields }: EventSummary): boolean {
    const prefix = this.#tagPrefix;
    if (prefix === null || erasedFields === undefined) return erased;
    const overlaps = (lost: string): boolean => lost.startsWith(prefix) || prefix.startsWith(lost);
    return erasedFields.tags.some(overlaps) || (this.#isByCorrelation && erasedFields.metadata.includes(prefix));
  }

  /** The key for one that was stored, possibly by a release that did not hash tags. */
  current(key: string): string {
    if (this.#tagPrefix === null || !key.startsWith(this.#tagPrefix) || HASHED.test(key)) return key;
    return `$#${hash('sha256', key, 'base64url').slice(0, 16)}`;
  }

  /**
   * Whether an event is delivered with this key. An erased event may have had any tag when it was
   * postponed. It must not be skipped, so it belongs to the first key that claims it.
   */
  claim(event: { readonly place: number; readonly key: string; readonly hasLostKey: boolean }, key: string): boolean {
    if (this.#tagPrefix === null || !event.hasLostKey) return event.key === key;
    const owner = this.#claims.get(event.place);
    if (owner !== undefined) return owner === key;
    if (this.#claims.size >= CLAIMS_MAX) this.#claims.clear();
    this.#claims.set(event.place, key);
    return true;
  }
}
