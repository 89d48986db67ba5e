/**
 * The events of a consumer group that are in memory because they are not settled, and the memory
 * that they take.
 */
import type { DispatchEntry, FeedEvent } from './entry.ts';
import type { RemovedStreams } from './removed-streams.ts';

/** Estimated memory of an event, besides its texts and its content. */
const ENTRY_BYTES = 320;
const NOTHING = new Uint8Array(0);

export class OpenEvents {
  readonly #entries = new Map<number, DispatchEntry>();
  /** Bytes of all contents. */
  contentBytes = 0;
  /** Length of all keys. */
  #text = 0;

  get size(): number {
    return this.#entries.size;
  }

  /** Estimated memory besides the contents. */
  get fixedBytes(): number {
    return this.#entries.size * ENTRY_BYTES + this.#text;
  }

  get all(): Iterable<DispatchEntry> {
    return this.#entries.values();
  }

  /** Creation time of the oldest event that is not being parked; Infinity: there is none. */
  get oldestCreatedAt(): number {
    let oldest = Infinity;
    for (const { createdAt, state } of this.#entries.values()) {
      if (state !== 'parking') oldest = Math.min(oldest, createdAt);
    }
    return oldest;
  }

  get(place: number): DispatchEntry | undefined {
    return this.#entries.get(place);
  }

  /** Adds an event that waits. Null: it is there already. */
  add(event: FeedEvent, attempts: number, isFresh: boolean, dueAt: number): DispatchEntry | null {
    const { place, streamId, revision, key, createdAt, link, problem, content } = event;
    const known = this.#entries.get(place);
    if (known !== undefined) {
      // Another key has claimed it after its erasure, so its own key would not find it again.
      known.isFresh = false;
      return null;
    }
    // One literal: after a spread, V8 keeps the added fields in a second allocation.
    const state = 'waiting';
    const entry: DispatchEntry = {
      place,
      streamId,
      revision,
      key,
      createdAt,
      link,
      problem,
      content,
      size: content?.length ?? 0,
      isReloaded: false,
      isFresh,
      wasAwaited: false,
      state,
      attempts,
      dueAt,
    };
    this.#entries.set(place, entry);
    this.contentBytes += content?.length ?? 0;
    this.#text += key.length;
    return entry;
  }

  delete(entry: DispatchEntry): void {
    if (!this.#entries.delete(entry.place)) return;
    this.takeContent(entry);
    this.#text -= entry.key.length;
  }

  /** Sets the content of an event that has none. */
  load(entry: DispatchEntry, { streamId, content }: Pick<FeedEvent, 'streamId' | 'content'>): void {
    entry.streamId = streamId;
    entry.content = content;
    entry.isReloaded = true;
    this.contentBytes += content?.length ?? 0;
  }

  /** Removes the content of an event from memory, and returns it. */
  takeContent(entry: DispatchEntry): Uint8Array {
    const { content } = entry;
    if (content === null) return NOTHING;
    entry.content = null;
    entry.isReloaded = false;
    this.contentBytes -= content.length;
    return content;
  }

  /** Keeps the oldest contents that fit into `bytes`, and those that a consumer has asked for. */
  shed(bytes: number): void {
    if (this.contentBytes === 0) return;
    let left = bytes;
    for (const entry of this.#entries.values()) {
      left -= entry.content?.length ?? 0;
      if (left < 0 && !entry.isReloaded) this.takeContent(entry);
    }
  }

  /** Drops the contents of all events; with `removed`, only of those that may no longer exist. */
  forgetContents(removed: RemovedStreams | null): void {
    for (const entry of this.#entries.values()) {
      const { streamId } = entry;
      if (removed === null || streamId === null || removed.has(streamId)) this.takeContent(entry);
    }
  }
}
