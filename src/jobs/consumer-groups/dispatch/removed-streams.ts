/**
 * Streams from which events may have been removed or erased since a moment. Bounded: after too many
 * streams, any may be one of them.
 */
const STREAMS_MAX = 1_000;

export class RemovedStreams {
  /** Null: any stream. */
  #streams: Set<string> | null = new Set();

  get isEmpty(): boolean {
    return this.#streams?.size === 0;
  }

  has(streamId: string): boolean {
    return this.#streams?.has(streamId) ?? true;
  }

  removed(streamIds: Iterable<string>): void {
    for (const streamId of streamIds) this.#streams?.add(streamId);
    if ((this.#streams?.size ?? 0) > STREAMS_MAX) this.#streams = null;
  }

  clear(): void {
    if (!this.isEmpty) this.#streams = new Set();
  }
}
