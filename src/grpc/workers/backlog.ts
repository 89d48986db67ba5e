/**
 * Bounds the work that a worker has sent and the main thread has not done. A worker that is too far
 * ahead stops its whole thread. It then reads no socket, just like a busy server without workers,
 * so TCP holds its clients back. The main thread never waits for a worker, so they cannot deadlock.
 *
 * Invariant: in one turn of its event loop, the main thread gets at most {@link BACKLOG_MAX} and
 * one batch from each worker. Node would otherwise deliver a thousand batches before it runs any
 * timer.
 */
import { yieldToEventLoop } from '../../lib/clock.ts';

/** In the weight of batches: about 400 unary calls, or 2 MiB. */
export const BACKLOG_MAX = 2_048;

/**
 * A worker calls this. It counts a batch that the worker has sent, and blocks while the main thread
 * is too far behind.
 */
export function awaitMain(backlog: Int32Array, weight: number): void {
  for (let now = Atomics.add(backlog, 0, weight) + weight; now > BACKLOG_MAX; now = Atomics.load(backlog, 0)) {
    Atomics.wait(backlog, 0, now);
  }
}

/** The main thread's side of a worker's backlog. */
export class WorkerBacklog {
  readonly cell: Int32Array = new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT));
  #done = 0;

  /** Counts a batch as done, at the end of this turn of the event loop. */
  done(weight: number): void {
    if (this.#done === 0) void yieldToEventLoop().then(this.#publish);
    this.#done += weight;
  }

  readonly #publish = (): void => {
    if (Atomics.sub(this.cell, 0, this.#done) > BACKLOG_MAX) Atomics.notify(this.cell, 0);
    this.#done = 0;
  };
}
