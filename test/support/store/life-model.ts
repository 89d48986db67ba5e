/**
 * A simple model of the life cycle of streams, to compare the store with: lists of events that are
 * marked when something removes them. Shares no code with src.
 */

/** One event of the model. */
export interface ModelledEvent {
  readonly id: number;
  readonly revision: number;
  /** Microseconds. */
  readonly createdAt: number;
  removed: boolean;
  /** Its content is gone. */
  erased: boolean;
}

interface ModelledStream {
  readonly events: ModelledEvent[];
  maxCount: number | null;
  maxAgeSeconds: number | null;
  /** Deleted until the next append. */
  deleted: boolean;
  tombstoned: boolean;
  /** Revision of the metadata; -1 without metadata. */
  metadataRevision: number;
}

export type Expectation = 'any' | 'none' | 'exists' | number;
export type Outcome =
  | 'done'
  | 'APPEND_CONDITION_FAILED'
  | 'WRONG_EXPECTED_VERSION'
  | 'STREAM_TOMBSTONED'
  | 'STREAM_NOT_FOUND'
  | 'BEYOND_END';

export class LifeModel {
  readonly #streams = new Map<string, ModelledStream>();

  /** `alone`: only if no event with its tags is visible in the whole store. */
  append(name: string, ids: readonly number[], expected: Expectation, now: number, alone = false): Outcome {
    const stream = this.#stream(name);
    const refusal = this.#refuse(stream, expected);
    if (refusal !== null) return refusal;
    if (alone && this.tagged(now).length > 0) return 'APPEND_CONDITION_FAILED';
    for (const id of ids)
      stream.events.push({ id, revision: stream.events.length, createdAt: now, removed: false, erased: false });
    stream.deleted = false;
    return 'done';
  }

  setMetadata(
    name: string,
    rules: { maxCount: number | null; maxAgeSeconds: number | null; truncateBefore: number | null },
    now: number,
  ): Outcome {
    const stream = this.#stream(name);
    if (stream.tombstoned) return 'STREAM_TOMBSTONED';
    // Events that the old rules have removed stay removed.
    const visible = this.#visible(stream, now);
    for (const event of stream.events) event.removed = !visible.includes(event);
    for (const event of stream.events) if (event.revision < (rules.truncateBefore ?? 0)) event.removed = true;
    stream.maxCount = rules.maxCount;
    stream.maxAgeSeconds = rules.maxAgeSeconds;
    stream.metadataRevision += 1;
    return 'done';
  }

  delete(name: string, expected: Expectation, kind: 'soft' | 'tombstone'): Outcome {
    const stream = this.#stream(name);
    if (stream.tombstoned) return kind === 'tombstone' ? 'done' : 'STREAM_TOMBSTONED';
    if (kind === 'soft' && stream.events.length === 0) return 'STREAM_NOT_FOUND';
    const refusal = this.#refuse(stream, expected);
    if (refusal !== null) return refusal;
    if (kind === 'soft' && stream.deleted) return 'done';
    for (const event of stream.events) event.removed = true;
    stream.deleted = kind === 'soft';
    stream.tombstoned = kind === 'tombstone';
    stream.metadataRevision += 1;
    return 'done';
  }

  hasOnlyMetadata(name: string): boolean {
    const { events, metadataRevision } = this.#stream(name);
    return events.length === 0 && metadataRevision >= 0;
  }

  /** Erases revisions `from` to `to`; null: to the last event of the stream. */
  erase(name: string, from: number, to: number | null, expected: Expectation): Outcome {
    const stream = this.#stream(name);
    if (stream.events.length === 0) return 'STREAM_NOT_FOUND';
    if (to !== null && to >= stream.events.length) return 'BEYOND_END';
    const refusal = stream.tombstoned ? null : this.#refuse(stream, expected);
    if (refusal !== null) return refusal;
    for (const event of stream.events) {
      if (event.revision >= from && event.revision <= (to ?? Infinity)) event.erased = true;
    }
    return 'done';
  }

  /**
   * Ids of the visible events by revision, those of erased events negative, or why the stream
   * cannot be read.
   */
  read(name: string, now: number): readonly number[] | Outcome {
    const stream = this.#stream(name);
    if (stream.tombstoned) return 'STREAM_TOMBSTONED';
    if (stream.events.length === 0 || stream.deleted) return 'STREAM_NOT_FOUND';
    return this.#visible(stream, now).map(shown);
  }

  /** Ids of all visible events, those of erased events negative, in no particular order. */
  all(now: number): readonly number[] {
    return [...this.#streams.values()].flatMap((stream) => this.#visible(stream, now).map(shown));
  }

  /** Likewise, only the events that still have their tags. */
  tagged(now: number): readonly number[] {
    return this.all(now).filter((id) => id > 0);
  }

  /** Names of the existing streams. */
  names(): readonly string[] {
    return [...this.#streams]
      .filter(([, { events, deleted, tombstoned }]) => events.length > 0 && !deleted && !tombstoned)
      .map(([name]) => name)
      .sort();
  }

  /** Whether a read shows the event with this revision. */
  isVisible(name: string, revision: number, now: number): boolean {
    const stream = this.#stream(name);
    return !stream.tombstoned && this.#visible(stream, now).some((event) => event.revision === revision);
  }

  /** Whether a deletion or change of metadata has removed the event, not only its limits since. */
  isRemovedByChange(name: string, revision: number): boolean {
    return this.#stream(name).events[revision]?.removed === true;
  }

  /** Whether the content of the event with this revision is gone. */
  isErased(name: string, revision: number): boolean {
    return this.#stream(name).events[revision]?.erased === true;
  }

  /** Number of events that the stream ever had. */
  length(name: string): number {
    return this.#stream(name).events.length;
  }

  #visible({ events, maxCount, maxAgeSeconds }: ModelledStream, now: number): readonly ModelledEvent[] {
    return events.filter(({ removed, revision, createdAt }) => {
      if (removed) return false;
      if (maxCount !== null && revision < events.length - maxCount) return false;
      return maxAgeSeconds === null || now - createdAt <= maxAgeSeconds * 1_000_000;
    });
  }

  #refuse({ events, deleted, tombstoned }: ModelledStream, expected: Expectation): Outcome | null {
    if (tombstoned) return 'STREAM_TOMBSTONED';
    const exists = events.length > 0 && !deleted;
    const holds =
      expected === 'any' ||
      (expected === 'none' && !exists) ||
      (expected === 'exists' && exists) ||
      (typeof expected === 'number' && events.length > 0 && expected === events.length - 1);
    return holds ? null : 'WRONG_EXPECTED_VERSION';
  }

  #stream(name: string): ModelledStream {
    let stream = this.#streams.get(name);
    if (stream === undefined) {
      stream = {
        events: [],
        maxCount: null,
        maxAgeSeconds: null,
        deleted: false,
        tombstoned: false,
        metadataRevision: -1,
      };
      this.#streams.set(name, stream);
    }
    return stream;
  }
}

function shown({ id, erased }: ModelledEvent): number {
  return erased ? -id : id;
}
