/**
 * Types and tags of the newest events, in memory. The part of an append condition that must be
 * checked in the order of appends is checked here, without a read of the store.
 *
 * Invariants: holds every event from `start` up to the newest decided one, applied or not.
 * Recording begins with the first condition and ends after a whole generation without one, so that
 * it costs nothing while no conditions are used. Two generations bound the memory: when the younger
 * is full, the older is dropped.
 */
import type { DecidedAppend } from '../../../domain/append.ts';
import type { CompiledQuery } from '../../../domain/query/compiled-query.ts';
import type { QueryItem } from '../../../domain/query/query.ts';
import { isSystemStream } from '../../../domain/removal/stream-metadata.ts';

/** Limits of one generation. */
export interface GenerationBounds {
  readonly events: number;
  /** UTF-16 code units of their types, tags and stream ids. */
  readonly characters: number;
}

const DEFAULT_GENERATION: GenerationBounds = { events: 16_384, characters: 4 << 20 };

interface PlacedFacts {
  readonly position: number;
  readonly streamId: string;
  readonly type: string;
  readonly tags: readonly string[];
  /**
   * The last check that tested this event. A check tests each event once, even if several items of
   * the query may match it.
   */
  testedBy: number;
}

const NONE: readonly PlacedFacts[] = [];

class Generation {
  readonly start: number;
  events = 0;
  characters = 0;
  /** The events outside of system streams, for a condition that every event matches. */
  readonly #ordinary: PlacedFacts[] = [];
  readonly #byType = new Map<string, PlacedFacts[]>();
  readonly #byTag = new Map<string, PlacedFacts[]>();

  constructor(start: number) {
    this.start = start;
  }

  add(facts: PlacedFacts): void {
    this.events += 1;
    this.characters += facts.type.length + facts.streamId.length;
    if (!isSystemStream(facts.streamId)) this.#ordinary.push(facts);
    addTo(this.#byType, facts.type, facts);
    for (const tag of facts.tags) {
      this.characters += tag.length;
      addTo(this.#byTag, tag, facts);
    }
  }

  /**
   * Lists that together contain every event the item can match: that of its rarest tag, or those of
   * its types.
   */
  candidates({ types, tags }: QueryItem): readonly (readonly PlacedFacts[])[] {
    if (types.length === 0 && tags.length === 0) return [this.#ordinary];
    const ofTypes = types.map((type) => this.#byType.get(type) ?? NONE);
    let length = types.length === 0 ? Infinity : ofTypes.reduce((sum, list) => sum + list.length, 0);
    let candidates = ofTypes;
    for (const tag of tags) {
      const ofTag = this.#byTag.get(tag) ?? NONE;
      if (ofTag.length >= length) continue;
      length = ofTag.length;
      candidates = [ofTag];
    }
    return candidates;
  }
}

export class RecentEvents {
  readonly #bounds: GenerationBounds;
  #young: Generation | null = null;
  #old: Generation | null = null;
  /** Whether a condition was checked since the younger generation began. */
  #asked = false;
  #checks = 0;

  constructor(bounds: GenerationBounds = DEFAULT_GENERATION) {
    this.#bounds = bounds;
  }

  /** The position from which on all events are held; null while none are. */
  get start(): number | null {
    return this.#old?.start ?? this.#young?.start ?? null;
  }

  /**
   * To be called for each condition. Events are held from `nextPosition` on, if not from earlier.
   */
  begin(nextPosition: number): void {
    this.#asked = true;
    this.#young ??= new Generation(nextPosition);
  }

  /** Discards everything, because events may have been removed. */
  clear(): void {
    this.#young = null;
    this.#old = null;
  }

  /** Adds the events of the newest decided append. */
  add({ streamId, firstPosition, events }: DecidedAppend): void {
    if (this.#young === null) return;
    if (this.#young.events >= this.#bounds.events || this.#young.characters >= this.#bounds.characters) {
      this.#old = this.#young;
      this.#young = this.#asked ? new Generation(firstPosition) : null;
      if (this.#young === null) this.#old = null;
      this.#asked = false;
    }
    for (const [ordinal, { type, tags }] of events.entries()) {
      this.#young?.add({ position: firstPosition + ordinal, streamId, type, tags, testedBy: 0 });
    }
  }

  /**
   * The position of an event at or after `from` that the query matches; null when there is none.
   * `from` must not be below {@link start}. Each tested event uses up one of `tests`; returns
   * `too-many` when none are left. Events of `ignored` streams do not match.
   */
  match(
    query: CompiledQuery,
    from: number,
    tests: { left: number },
    ignored: ReadonlySet<string> | null = null,
  ): number | null | 'too-many' {
    this.#checks += 1;
    for (const generation of [this.#young, this.#old]) {
      if (generation === null) continue;
      for (const item of query.query.items) {
        for (const list of generation.candidates(item)) {
          // Conditions mostly concern the newest few events, so search from the end.
          for (let at = list.length - 1; at >= 0; at--) {
            const facts = list[at];
            if (facts === undefined || facts.position < from) break;
            if (facts.testedBy === this.#checks) continue;
            facts.testedBy = this.#checks;
            if (tests.left <= 0) return 'too-many';
            tests.left -= 1;
            if (query.test(facts) && ignored?.has(facts.streamId) !== true) return facts.position;
          }
        }
      }
    }
    return null;
  }
}

function addTo(index: Map<string, PlacedFacts[]>, term: string, facts: PlacedFacts): void {
  const list = index.get(term);
  if (list === undefined) index.set(term, [facts]);
  else list.push(facts);
}
