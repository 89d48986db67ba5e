/**
 * Tells the caches of a client's command handlers that the client has removed events of a stream.
 * Streams share a fixed number of counters, so the memory does not grow. A removal from another
 * stream with the same counter only costs a load.
 */
import { crc32 } from 'node:zlib';

const COUNTERS = 4096;

/** The removals of one client. */
export class ClientRemovals {
  readonly #counts = new Map<number, number>();
  #countOfAll = 0;

  /** Records that the stream may have lost events or their content. */
  record(streamId: string): void {
    const counter = crc32(streamId) % COUNTERS;
    this.#counts.set(counter, (this.#counts.get(counter) ?? 0) + 1);
  }

  /** Records that any stream may have lost events or their content. */
  recordAll(): void {
    this.#countOfAll += 1;
  }

  /** Returns a function that is true once a later removal from the stream has been recorded. */
  watch(streamId: string): () => boolean {
    const counter = crc32(streamId) % COUNTERS;
    const count = this.#counts.get(counter);
    const countOfAll = this.#countOfAll;
    return () => this.#counts.get(counter) !== count || this.#countOfAll !== countOfAll;
  }
}
