/**
 * A bounded queue of messages for one stream. When a new message does not fit, the oldest ones are
 * dropped: Raft recovers from the loss, and the newest messages matter most.
 */
import { isEmptyAppend } from '../../raft/messages.ts';
import { messageSize } from './frames/message-writer.ts';
import type { SizedMessage } from './frames/message-writer.ts';
import type { Message } from '../../raft/messages.ts';

/** Limits of the queue. */
export interface QueueBounds {
  readonly count: number;
  /** Size of the serialized messages. A larger message is accepted, but then waits alone. */
  readonly bytes: number;
}

export class OutgoingQueue {
  readonly #bounds: QueueBounds;
  #messages: SizedMessage[] = [];
  #head = 0;
  #bytes = 0;

  constructor(bounds: QueueBounds) {
    this.#bounds = bounds;
  }

  get size(): number {
    return this.#messages.length - this.#head;
  }

  /** Adds a message. Returns how many old ones were dropped to make room. */
  push(message: Message): number {
    const size = messageSize(message);
    const last = this.#messages.at(-1);
    // An empty append follows each heartbeat. These appends would fill the queue behind a large
    // one.
    if (last !== undefined && isEmptyAppend(last.message) && isEmptyAppend(message)) {
      this.#messages.pop();
      this.#bytes -= last.size;
    }
    this.#messages.push({ message, size });
    this.#bytes += size;
    let dropped = 0;
    while (this.size > 1 && (this.size > this.#bounds.count || this.#bytes > this.#bounds.bytes)) {
      this.#shift();
      dropped++;
    }
    return dropped;
  }

  /**
   * Removes and returns the next messages: up to `bytesMax` bytes, but at least one. Empty when the
   * queue is empty.
   */
  take(bytesMax: number): SizedMessage[] {
    const taken: SizedMessage[] = [];
    let bytes = 0;
    for (let next = this.#messages[this.#head]; next !== undefined; next = this.#messages[this.#head]) {
      if (taken.length > 0 && bytes + next.size > bytesMax) break;
      taken.push(next);
      bytes += next.size;
      this.#shift();
    }
    return taken;
  }

  /** Drops all messages, and returns how many there were. */
  clear(): number {
    const dropped = this.size;
    this.#messages = [];
    this.#head = 0;
    this.#bytes = 0;
    return dropped;
  }

  #shift(): void {
    this.#bytes -= this.#messages[this.#head]?.size ?? 0;
    this.#head++;
    if (this.#head === this.#messages.length) {
      this.#messages = [];
      this.#head = 0;
    } else if (this.#head > 1024 && this.#head * 2 > this.#messages.length) {
      this.#messages = this.#messages.slice(this.#head);
      this.#head = 0;
    }
  }
}
