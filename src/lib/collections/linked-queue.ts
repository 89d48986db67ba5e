/**
 * A first-in, first-out queue whose items contain the links. Any item can be removed in constant
 * time, and adding an item allocates nothing. The queue counts the bytes of its items; its owner
 * enforces limits.
 */
import { assert } from '../assert.ts';

/** The fields of an item. Only the queue writes the links. */
export interface QueueItem<T extends QueueItem<T>> {
  /** Memory that the item accounts for, in bytes. Must not change while the item is in a queue. */
  readonly bytes: number;
  previous: T | null;
  next: T | null;
  /** The queue that contains the item; null when there is none. */
  queue: LinkedQueue<T> | null;
}

/** A queue. An item can be in one queue at a time. */
export class LinkedQueue<T extends QueueItem<T>> {
  /** Number of items, and the sum of their bytes. */
  count = 0;
  bytes = 0;
  #first: T | null = null;
  #last: T | null = null;

  /** The item that `shift` returns next; null when the queue is empty. */
  get first(): T | null {
    return this.#first;
  }

  /** Adds an item at the end. */
  push(item: T): void {
    this.#enter(item);
    item.previous = this.#last;
    if (this.#last === null) this.#first = item;
    else this.#last.next = item;
    this.#last = item;
  }

  /** Adds an item at the front. */
  putBack(item: T): void {
    this.#enter(item);
    item.next = this.#first;
    if (this.#first === null) this.#last = item;
    else this.#first.previous = item;
    this.#first = item;
  }

  /** Removes and returns the first item; null when the queue is empty. */
  shift(): T | null {
    const item = this.#first;
    if (item !== null) this.remove(item);
    return item;
  }

  /** Whether the item is in this queue. */
  has(item: T): boolean {
    return item.queue === this;
  }

  /** Removes an item from any place in this queue. It must be in this queue. */
  remove(item: T): void {
    assert(this.has(item), 'the item is not in this queue');
    if (item.previous === null) this.#first = item.next;
    else item.previous.next = item.next;
    if (item.next === null) this.#last = item.previous;
    else item.next.previous = item.previous;
    item.previous = null;
    item.next = null;
    item.queue = null;
    this.count -= 1;
    this.bytes -= item.bytes;
  }

  #enter(item: T): void {
    assert(item.queue === null, 'the item is already in a queue');
    item.queue = this;
    this.count += 1;
    this.bytes += item.bytes;
  }
}
