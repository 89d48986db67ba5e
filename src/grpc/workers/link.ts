/**
 * Calls methods of an object in another thread, without results. The calls of one turn of the event
 * loop travel in one message: a message costs 20 µs, a call in it well under 1 µs.
 *
 * Invariants: calls arrive in order. Bytes are copied when the call is made, and again when it
 * arrives, so keeping them does not keep the batch.
 */
import { Socket } from 'node:net';
import type { Transferable } from 'node:worker_threads';
import { KiB } from '../../lib/sizes.ts';
import { PREFIX_BYTES } from '../../wire/message-prefix.ts';

/** The methods of the other side. Their arguments must be cloneable, bytes, or a new socket. */
export type Methods<T> = { readonly [Name in keyof T]: (...values: never[]) => void };

/** One message between threads. */
export interface MessageBatch {
  /** For each call: its name, the number of its arguments, and those. */
  readonly values: unknown[];
  /** The indexes of the values that stand for a part of `bytes`. Such a value is its length. */
  readonly parts: readonly number[];
  readonly bytes: ArrayBuffer | null;
  /** The work that the batch means for its receiver: one for each call and each KiB. */
  readonly weight: number;
}

/** Bytes of this length and more get a buffer that moves to the other thread. */
export const MOVED_BYTES = 128 * 1024;
/** A batch of this weight is sent at once, so that the receiver can begin. */
const BATCH_WEIGHT = 256;

type Post = (batch: MessageBatch, moved: Transferable[]) => void;
type Scheduler = (flush: () => void) => void;

/** The sending side of a link. */
export class WorkerLink<Remote extends Methods<Remote>> {
  readonly #post: Post;
  readonly #flushSoon: () => void;
  readonly #flushLate: () => void;
  readonly #scratch = new Uint8Array(BATCH_WEIGHT * KiB + MOVED_BYTES);
  #filled = 0;
  #values: unknown[] = [];
  #parts: number[] = [];
  #moved: Transferable[] = [];
  #weight = 0;

  /**
   * `post` sends a batch. `flushSoon` decides how long calls are collected, and `flushLate` the
   * same for those of {@link note}.
   */
  constructor(post: Post, flushSoon: Scheduler, flushLate = flushSoon) {
    this.#post = post;
    this.#flushSoon = this.#oncePending(flushSoon);
    this.#flushLate = this.#oncePending(flushLate);
  }

  /** Calls a method of the other side. A socket moves there at once. */
  call<Name extends keyof Remote>(name: Name, ...values: Parameters<Remote[Name]>): void {
    this.#add(name, values, this.#flushSoon);
  }

  /** Like {@link call}, for news that is not worth waking the other thread for. */
  note<Name extends keyof Remote>(name: Name, ...values: Parameters<Remote[Name]>): void {
    this.#add(name, values, this.#flushLate);
  }

  #add(name: keyof Remote, values: readonly unknown[], schedule: () => void): void {
    this.#values.push(name, values.length);
    for (const value of values) {
      if (value instanceof Socket) this.#moved.push(value);
      this.#values.push(value instanceof Uint8Array ? this.#take(value) : value);
    }
    this.#weight += 1;
    if (this.#weight >= BATCH_WEIGHT || this.#moved.length > 0) this.#flush();
    else schedule();
  }

  /** The value that stands for the bytes. A call may have only one such argument. */
  #take(bytes: Uint8Array): unknown {
    this.#weight += bytes.length / KiB;
    if (bytes.length < MOVED_BYTES) {
      this.#parts.push(this.#values.length);
      this.#scratch.set(bytes, this.#filled);
      this.#filled += bytes.length;
      return bytes.length;
    }
    const own = surrendered.has(bytes) ? bytes : Buffer.allocUnsafeSlow(bytes.length);
    if (own !== bytes) own.set(bytes);
    this.#moved.push(own.buffer as ArrayBuffer);
    return own;
  }

  /** Returns a function that schedules a flush, unless it has scheduled one already. */
  #oncePending(scheduler: Scheduler): () => void {
    let isPending = false;
    const flush = (): void => {
      isPending = false;
      if (this.#weight > 0) this.#flush();
    };
    return () => {
      if (isPending) return;
      isPending = true;
      scheduler(flush);
    };
  }

  #flush(): void {
    const bytes = this.#parts.length === 0 ? null : this.#scratch.buffer.slice(0, this.#filled);
    const batch = { values: this.#values, parts: this.#parts, bytes, weight: Math.ceil(this.#weight) };
    const moved = bytes === null ? this.#moved : [...this.#moved, bytes];
    this.#values = [];
    this.#parts = [];
    this.#moved = [];
    this.#filled = this.#weight = 0;
    this.#post(batch, moved);
  }
}

const surrendered = new WeakSet<Uint8Array>();

/**
 * Says that the caller will not use the bytes after it has passed them to a link. If they are large
 * and alone in their buffer, they then move without a copy.
 */
export function surrender(bytes: Uint8Array): Uint8Array {
  // The prefix of a gRPC message may precede the bytes in their buffer.
  if (bytes.length >= MOVED_BYTES && bytes.buffer.byteLength - bytes.length <= PREFIX_BYTES) surrendered.add(bytes);
  return bytes;
}

/** Makes the calls of a batch on `receiver`. */
export function deliver<Local extends Methods<Local>>({ values, parts, bytes }: MessageBatch, receiver: Local): void {
  let offset = 0;
  for (const index of parts) {
    const length = values[index] as number;
    values[index] = Buffer.from(new Uint8Array(bytes as ArrayBuffer, offset, length));
    offset += length;
  }
  for (let at = 0; at < values.length;) {
    const method = receiver[values[at] as keyof Local] as unknown as (...each: unknown[]) => void;
    const end = at + 2 + (values[at + 1] as number);
    method.apply(receiver, values.slice(at + 2, end));
    at = end;
  }
}
