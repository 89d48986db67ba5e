/**
 * The keys by which a consumer group orders events.
 *
 * Keys are stored in checkpoints and with parked events, which no erasure reaches. So the key of a
 * tag is its hash.
 */
import { hash } from 'node:crypto';
import type { GroupSettings } from '../../../domain/consumer-group.ts';
import type { EventFacts } from '../../../domain/event.ts';

const HASHED = /^\$#[\w-]{16}$/u;
/** Erased events whose key is remembered. One that is forgotten may be delivered again. */
const CLAIMS_MAX = 4_096;

export class EventKeys {
  /** Null: events are ordered by their streams. */
  readonly #tagPrefix: string | null;
  /** The keys of erased events, by place. */
  readonly #claims = new Map<number, string>();

  constructor({ strategy, tagPrefix }: GroupSettings) {
    this.#tagPrefix = strategy === 'by-tag' ? tagPrefix : null;
  }

  /** Estimated memory. */
  get bytes(): number {
    return this.#claims.size * 100;
  }

  /** The key of an event. */
  of({ streamId, tags }: EventFacts): string {
    const prefix = this.#tagPrefix;
    return prefix === null ? streamId : this.current(tags.find((tag) => tag.startsWith(prefix)) ?? streamId);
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
  claim(event: { readonly place: number; readonly key: string; readonly isErased: boolean }, key: string): boolean {
    if (this.#tagPrefix === null || !event.isErased) return event.key === key;
    const owner = this.#claims.get(event.place);
    if (owner !== undefined) return owner === key;
    if (this.#claims.size >= CLAIMS_MAX) this.#claims.clear();
    this.#claims.set(event.place, key);
    return true;
  }
}
