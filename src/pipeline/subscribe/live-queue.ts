/**
 * The live events that wait for one consumer, bounded in appends and in bytes.
 *
 * A record is a view into the bytes of its group, so one small record keeps the whole group in
 * memory. The queue therefore counts the bytes of each group once.
 */
import { assert, defined } from '../../lib/assert.ts';
import type { StoredAppend } from '../../storage/record/stored-append.ts';
import type { BatchBuilder } from '../read/batch-builder.ts';
import { NoticeRecord } from '../read/removal-notices.ts';
import type { LiveEvents } from './live-consumer.ts';

export interface LiveQueueBounds {
  /** Appends that may wait. */
  readonly appends: number;
  /** Bytes that may wait. An empty queue accepts a group of any size. */
  readonly bytes: number;
}

interface Entry {
  readonly events: LiveEvents;
  /**
   * Bytes that are freed with this entry: the size of its group for the last entry of the group,
   * else 0.
   */
  bytes: number;
}

export class LiveQueue {
  readonly #bounds: LiveQueueBounds;
  #entries: Entry[] = [];
  #head = 0;
  #bytes = 0;
  /** Within the first entry: the next range, and the first ordinal in it that was not taken yet. */
  #pair = 0;
  #ordinal = 0;

  constructor(bounds: LiveQueueBounds) {
    this.#bounds = bounds;
  }

  /** Appends that wait. */
  get length(): number {
    return this.#entries.length - this.#head;
  }

  get bytes(): number {
    return this.#bytes;
  }

  get oldest(): LiveEvents | null {
    return this.#entries[this.#head]?.events ?? null;
  }

  /**
   * Estimates the size of the next batch, which holds up to `bytesMax` bytes or a single event.
   */
  batchBytes(bytesMax: number): number {
    const first = this.oldest;
    if (first === null) return 0;
    const ordinal = Math.max(first.ranges[this.#pair] ?? 0, this.#ordinal);
    let bytes = 0;
    for (let at = this.#head; at < this.#entries.length && bytes < bytesMax; at += 1) {
      const { append, ranges } = defined(this.#entries[at], 'an entry').events;
      bytes += append.wireLength(ranges[0] ?? 0, ranges.at(-1) ?? 0);
    }
    return Math.max(Math.min(bytes, bytesMax), first.append.wireLength(ordinal, ordinal + 1));
  }

  /** Whether an event of the stream waits. */
  holds(streamId: string): boolean {
    for (let at = this.#head; at < this.#entries.length; at += 1) {
      const append = this.#entries[at]?.events.append;
      if (append?.streamId === streamId && !(append instanceof NoticeRecord)) return true;
    }
    return false;
  }

  /** The streams of the next appends, one for each append, at most `most`. */
  streamIds(most: number): readonly string[] {
    return this.#entries.slice(this.#head, this.#head + most).map(({ events }) => events.append.streamId);
  }

  /**
   * Adds events of an append that is later than all before. Returns false, and adds nothing, when
   * there is no room.
   */
  offer(events: LiveEvents): boolean {
    const { buffer } = events.append.bytes;
    const last = this.length > 0 ? this.#entries[this.#entries.length - 1] : undefined;
    const shared = last !== undefined && last.events.append.bytes.buffer === buffer;
    if (this.length >= this.#bounds.appends) return false;
    if (!shared && last !== undefined && this.#bytes + buffer.byteLength > this.#bounds.bytes) return false;
    const entry: Entry = { events, bytes: buffer.byteLength };
    if (shared) last.bytes = 0;
    else this.#bytes += entry.bytes;
    this.#entries.push(entry);
    return true;
  }

  /**
   * Moves events of the next `most` appends into the batch until it is full or the queue is empty.
   * Skips ordinals of an append below what `firstToDeliver` returns for it.
   */
  moveTo(builder: BatchBuilder, firstToDeliver: (append: StoredAppend) => number, most = Infinity): void {
    for (let left = most; left > 0 && this.length > 0 && !builder.isFull(); left--) {
      const { events } = defined(this.#entries[this.#head], 'the first entry');
      const { append, ranges } = events;
      const skip = Math.max(this.#ordinal, firstToDeliver(append));
      while (this.#pair < ranges.length && !builder.isFull()) {
        const to = defined(ranges[this.#pair + 1], 'the end of a range');
        const from = Math.max(defined(ranges[this.#pair], 'the start of a range'), this.#ordinal, skip);
        this.#ordinal = from < to ? builder.add(append, from, to) : to;
        if (this.#ordinal >= to) this.#pair += 2;
      }
      if (this.#pair >= ranges.length) this.#shift();
    }
  }

  clear(): void {
    this.#entries = [];
    this.#head = 0;
    this.#bytes = 0;
    this.#pair = 0;
    this.#ordinal = 0;
  }

  #shift(): void {
    const entry = defined(this.#entries[this.#head], 'the first entry');
    this.#bytes -= entry.bytes;
    this.#head += 1;
    this.#pair = 0;
    this.#ordinal = 0;
    assert(this.#bytes >= 0, () => `a live queue has ${this.#bytes} bytes`);
    if (this.#head === this.#entries.length) {
      this.#entries = [];
      this.#head = 0;
      assert(this.#bytes === 0, () => `an empty live queue has ${this.#bytes} bytes`);
    } else if (this.#head >= 64 && this.#head * 2 >= this.#entries.length) {
      this.#entries = this.#entries.slice(this.#head);
      this.#head = 0;
    }
  }
}
