/**
 * Bounds the HTTP/2 streams that anybody can keep open at no cost: calls that need no credentials,
 * and calls that have ended while the client keeps its side open. The oldest one is reset to make
 * room, so that a health check always gets its answer.
 */
import { dropStream } from '../call-stream.ts';
import type { CallStream } from '../call-stream.ts';

export class ExpendableStreams {
  readonly #max: number;
  /** The oldest one first. */
  readonly #open = new Set<CallStream>();

  /** `max`: how many may be open at once. */
  constructor(max: number) {
    this.#max = max;
  }

  /** Counts the stream until it closes. Idempotent. */
  add(stream: CallStream): void {
    if (stream.destroyed || this.#open.has(stream)) return;
    this.#open.add(stream);
    stream.once('close', () => this.#open.delete(stream));
    for (const oldest of this.#open) {
      if (this.#open.size <= this.#max) return;
      this.#open.delete(oldest);
      dropStream(oldest);
    }
  }
}
