/**
 * The heads of recently written or loaded streams, in memory. A decision about such a stream needs
 * no read of the engine.
 *
 * Invariants: a head held here equals the applied one, because {@link RecentHeads.take} replaces it
 * with each write of the state. A stream without a head here is unknown, not missing. Two
 * generations limit the count and the total length of ids: when the younger one is full, the older
 * one is dropped.
 */
import type { StreamHead } from '../../domain/append.ts';

/** Limits of one generation. A head takes about 200 bytes besides its id. */
const HEADS_MAX = 32_768;
const ID_CHARACTERS_MAX = 4 << 20;

/** Limits of one generation. */
export interface HeadBounds {
  readonly heads: number;
  /** UTF-16 units of all ids. */
  readonly characters: number;
}

export class RecentHeads {
  readonly #bounds: HeadBounds;
  #young = new Map<string, StreamHead>();
  #old: ReadonlyMap<string, StreamHead> = new Map();
  #characters = 0;
  #generation = 0;

  constructor(bounds: HeadBounds = { heads: HEADS_MAX, characters: ID_CHARACTERS_MAX }) {
    this.#bounds = bounds;
  }

  /** Number of heads held. */
  get size(): number {
    return this.#young.size + this.#old.size;
  }

  /** The head of the stream, if it is known. */
  get(streamId: string): StreamHead | undefined {
    return this.#young.get(streamId) ?? this.#old.get(streamId);
  }

  /** Increases whenever heads are dropped. */
  get generation(): number {
    return this.#generation;
  }

  /** Adds the heads that one write has changed. They must be applied. */
  take(heads: ReadonlyMap<string, StreamHead>): void {
    for (const [streamId, head] of heads) this.#set(streamId, head);
  }

  /**
   * Adds an applied head whose read began in `generation`. If a write has outdated it since, the
   * newer head is here, or a generation has passed.
   */
  learn(streamId: string, head: StreamHead, generation: number): void {
    if (generation === this.#generation && this.get(streamId) === undefined) this.#set(streamId, head);
  }

  #set(streamId: string, head: StreamHead): void {
    if (!this.#young.has(streamId)) this.#characters += streamId.length;
    this.#young.set(streamId, head);
    if (this.#young.size < this.#bounds.heads && this.#characters < this.#bounds.characters) return;
    this.#old = this.#young;
    this.#young = new Map();
    this.#characters = 0;
    this.#generation += 1;
  }
}
