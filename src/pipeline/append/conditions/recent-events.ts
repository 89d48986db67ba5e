/**
 * Types, tags and watched fields of the newest events, in memory. The part of an append condition
 * that must be checked in the order of appends is checked here, without a read of the store. The
 * content of events is not kept, and removed events stay here. So only the store can confirm a
 * match by a field, or any match in a store with removals.
 *
 * Invariants: holds every event from `start` up to the newest decided one, applied or not.
 * Recording begins with the first condition and ends after a whole generation without one, so that
 * it costs nothing while no conditions are used. Two generations bound the memory: when the younger
 * is full, the older is dropped.
 */
import type { DecidedAppend } from '../../../domain/append.ts';
import type { CompiledQuery } from '../../../domain/query/compiled-query.ts';
import { fieldsOf, namesFields, namesTerms } from '../../../domain/query/query.ts';
import type { QueryItem } from '../../../domain/query/query.ts';
import { isSystemStream } from '../../../domain/removal/stream-metadata.ts';
import { partitionPoint } from '../../../lib/collections/partition-point.ts';
import { termOf, WatchedFields } from './watched-fields.ts';

/** Limits of one generation. */
export interface GenerationBounds {
  readonly events: number;
  /** UTF-16 code units of their types, tags, stream ids and terms of fields. */
  readonly characters: number;
}

const DEFAULT_GENERATION: GenerationBounds = { events: 16_384, characters: 4 << 20 };

interface PlacedFacts {
  readonly position: number;
  readonly streamId: string;
  readonly type: string;
  readonly tags: readonly string[];
  /**
   * The last check that tested this event. A check tests each event once for all items without
   * fields, even if several of them may match it.
   */
  testedBy: number;
}

const NONE: readonly PlacedFacts[] = [];
const NO_TERMS: readonly string[] = [];
/** An entry of a map takes as much memory as this many characters. */
const ENTRY_CHARACTERS = 64;

class Generation {
  readonly start: number;
  events = 0;
  characters = 0;
  /** The events outside of system streams, for a condition that every event matches. */
  readonly #ordinary: PlacedFacts[] = [];
  readonly #byType = new Map<string, PlacedFacts[]>();
  readonly #byTag = new Map<string, PlacedFacts[]>();
  readonly #byField = new Map<string, PlacedFacts[]>();
  /** The events whose fields are unknown, and so may have any value. */
  readonly #unexamined: PlacedFacts[] = [];

  constructor(start: number) {
    this.start = start;
  }

  /** `terms` is null if the fields of the event are unknown. */
  add(facts: PlacedFacts, terms: readonly string[] | null): void {
    this.events += 1;
    this.characters += facts.type.length + facts.streamId.length;
    if (!isSystemStream(facts.streamId)) this.#ordinary.push(facts);
    addTo(this.#byType, facts.type, facts);
    for (const tag of facts.tags) {
      this.characters += tag.length + ENTRY_CHARACTERS;
      addTo(this.#byTag, tag, facts);
    }
    if (terms === null) this.#unexamined.push(facts);
    for (const term of terms ?? NO_TERMS) {
      this.characters += term.length + ENTRY_CHARACTERS;
      addTo(this.#byField, term, facts);
    }
  }

  /** Returns, for each field of the item, lists with all events that may have the field. */
  withFields(item: QueryItem): Lists[] {
    return fieldsOf(item).map(({ source, key: keys, value }) => [
      ...keys.map((key) => this.#byField.get(termOf(source, key, value)) ?? NONE),
      this.#unexamined,
    ]);
  }

  /**
   * Lists that together contain every event the item can match: that of its rarest tag, or those of
   * its types. The item must have no fields.
   */
  candidates(item: QueryItem): Lists {
    if (!namesTerms(item)) return [this.#ordinary];
    const { types, tags } = item;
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
  readonly #fields = new WatchedFields();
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
   * Returns the position from which on {@link match} can answer the query.
   */
  begin(nextPosition: number, { query, hasFields }: CompiledQuery): number {
    this.#asked = true;
    this.#young ??= new Generation(nextPosition);
    return Math.max(this.start ?? nextPosition, hasFields ? this.#fields.watch(query, nextPosition) : 0);
  }

  /** To be called between two groups of appends. */
  nextGroup(): void {
    this.#fields.nextGroup();
  }

  /** Adds the events of the newest decided append. */
  add({ streamId, firstPosition, events }: DecidedAppend): void {
    if (this.#young === null) return;
    const examines = !this.#fields.isEmpty && !isSystemStream(streamId);
    for (const [ordinal, event] of events.entries()) {
      const generation = this.#generationFor(firstPosition + ordinal);
      if (generation === null) return;
      const facts = { position: firstPosition + ordinal, streamId, type: event.type, tags: event.tags, testedBy: 0 };
      generation.add(facts, examines ? this.#fields.termsOf(event) : NO_TERMS);
    }
  }

  /** Returns the generation for the next event. One append can fill several. */
  #generationFor(position: number): Generation | null {
    const young = this.#young;
    if (young === null || (young.events < this.#bounds.events && young.characters < this.#bounds.characters))
      return young;
    this.#old = this.#asked ? young : null;
    this.#young = this.#asked ? new Generation(position) : null;
    this.#asked = false;
    this.#fields.dropUnused();
    return this.#young;
  }

  /**
   * The position of an event at or after `from` that the query matches; null when there is none.
   * If the query has fields, the event only may match. `from` must not be below the result of
   * {@link begin}. Each tested event uses up one of `tests`; returns `too-many` when none are left.
   * Events of `ignored` streams do not match.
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
      for (const [number, item] of query.query.items.entries()) {
        const byField = namesFields(item) ? generation.withFields(item) : null;
        for (const list of byField === null ? generation.candidates(item) : shortest(byField)) {
          // Conditions mostly concern the newest few events, so search from the end.
          for (let at = list.length - 1; at >= 0; at--) {
            const facts = list[at];
            if (facts === undefined || facts.position < from) break;
            if (byField === null) {
              if (facts.testedBy === this.#checks) continue;
              facts.testedBy = this.#checks;
            }
            if (tests.left <= 0) return 'too-many';
            tests.left -= 1;
            const isMatch =
              byField === null
                ? query.test(facts)
                : (query.itemsByTerms(facts) & (1 << number)) !== 0 && isInAll(byField, facts);
            if (isMatch && ignored?.has(facts.streamId) !== true) return facts.position;
          }
        }
      }
    }
    return null;
  }
}

/** Lists of events, each in the order of positions. */
type Lists = readonly (readonly PlacedFacts[])[];

function shortest(byField: readonly Lists[]): Lists {
  const sizeOf = (lists: Lists): number => lists.reduce((sum, { length }) => sum + length, 0);
  return byField.reduce((best, lists) => (sizeOf(lists) < sizeOf(best) ? lists : best));
}

function isInAll(byField: readonly Lists[], facts: PlacedFacts): boolean {
  const hasIt = (list: readonly PlacedFacts[]): boolean =>
    list[partitionPoint(list.length, (at) => (list[at]?.position ?? 0) < facts.position)] === facts;
  return byField.every((lists) => lists.some(hasIt));
}

function addTo(index: Map<string, PlacedFacts[]>, term: string, facts: PlacedFacts): void {
  const list = index.get(term);
  if (list === undefined) index.set(term, [facts]);
  else list.push(facts);
}
