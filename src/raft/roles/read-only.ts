/**
 * Reads that wait for proof that their leader still leads (Raft dissertation, section 6.4).
 *
 * A queue in order of arrival. When a quorum acknowledges a heartbeat that was sent after a read
 * arrived, this confirms that read and all earlier ones.
 */
import { defined } from '../../lib/assert.ts';
import type { Message } from '../messages.ts';

/** A read request, and the commit index when it arrived. */
export interface PendingRead {
  readonly request: Message;
  readonly index: number;
  /** The nodes that have confirmed the leader. The value is always true. */
  readonly acks: Map<number, boolean>;
}

/** The context of a read request, which identifies it. */
export function readContext(request: Message): Uint8Array {
  return defined(request.entries[0], 'the entry of a read request with its context').data;
}

/** A context as a map key, with one character per byte. */
function keyOf(context: Uint8Array): string {
  let key = '';
  for (const byte of context) key += String.fromCharCode(byte);
  return key;
}

export class ReadOnly {
  // The insertion order is the order of arrival.
  readonly #pending = new Map<string, PendingRead>();
  #lastContext: Uint8Array | null = null;

  /** Number of waiting reads. */
  get size(): number {
    return this.#pending.size;
  }

  /**
   * Queues a request. Ignores one whose context is already queued, because it is the same request
   * sent again.
   */
  add(index: number, request: Message): void {
    const context = readContext(request);
    const key = keyOf(context);
    if (this.#pending.has(key)) return;
    this.#pending.set(key, { request, index, acks: new Map() });
    this.#lastContext = context;
  }

  /**
   * Records that `id` confirmed the leader for the read with this context. Returns all nodes that
   * did so, or null if no such read is waiting.
   */
  acknowledge(id: number, context: Uint8Array): ReadonlyMap<number, boolean> | null {
    const read = this.#pending.get(keyOf(context));
    if (read === undefined) return null;
    read.acks.set(id, true);
    return read.acks;
  }

  /**
   * Removes and returns the read with this context and all earlier ones, in order of arrival. Empty
   * if no such read is waiting.
   */
  advance(context: Uint8Array): readonly PendingRead[] {
    const target = keyOf(context);
    if (!this.#pending.has(target)) return [];
    const released: PendingRead[] = [];
    for (const [key, read] of this.#pending) {
      released.push(read);
      this.#pending.delete(key);
      if (key === target) break;
    }
    if (this.#pending.size === 0) this.#lastContext = null;
    return released;
  }

  /**
   * Context of the latest waiting read, to be sent with the next heartbeat. Null if there is none.
   */
  get lastContext(): Uint8Array | null {
    return this.#lastContext;
  }
}
