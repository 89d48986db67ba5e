/**
 * Seeded random numbers for all tests (Chris Doty-Humphrey's sfc32): equal seeds give equal numbers
 * on every machine.
 *
 * In the simulation, only one part uses a stream, so a change in one part does not change the draws
 * of the others. {@link SeededRandom.fork} creates such streams.
 */
import { hashText } from './hash.ts';

export class SeededRandom {
  #a: number;
  #b: number;
  #c: number;
  #counter = 1;

  /** @param seed any safe integer >= 0; @param label names the stream */
  constructor(seed: number, label = '') {
    this.#a = seed >>> 0;
    this.#b = Math.floor(seed / 2 ** 32) >>> 0;
    this.#c = hashText(label);
    for (let i = 0; i < 12; i++) this.next();
  }

  /** The next 32 bits, as an unsigned integer. */
  next(): number {
    const sum = (((this.#a + this.#b) | 0) + this.#counter) | 0;
    this.#counter = (this.#counter + 1) | 0;
    this.#a = this.#b ^ (this.#b >>> 9);
    this.#b = (this.#c + (this.#c << 3)) | 0;
    this.#c = (((this.#c << 21) | (this.#c >>> 11)) + sum) | 0;
    return sum >>> 0;
  }

  /** A number in [0, 1). */
  fraction(): number {
    return this.next() / 2 ** 32;
  }

  /** An integer in [low, high], both included. */
  between(low: number, high: number): number {
    return low + (this.next() % (high - low + 1));
  }

  /** An integer in [0, count). `count` is at least 1. */
  below(count: number): number {
    return this.next() % count;
  }

  /**
   * True with this probability. Draws a number even when the result is certain, so that streams
   * stay aligned.
   */
  chance(probability: number): boolean {
    return this.next() < probability * 2 ** 32;
  }

  /** One of the items, or undefined when there are none. */
  pick<T>(items: readonly T[]): T | undefined {
    const at = this.next();
    return items.length === 0 ? undefined : items[at % items.length];
  }

  /** One of the names, by weight. At least one weight is above 0. */
  weighted<K extends string>(weights: Readonly<Record<K, number>>): K {
    const names = Object.keys(weights) as K[];
    let total = 0;
    for (const name of names) total += weights[name];
    let at = (this.next() / 2 ** 32) * total;
    for (const name of names) {
      at -= weights[name];
      if (at < 0) return name;
    }
    return names[names.length - 1] as K;
  }

  /** The items in random order, in a new array. */
  shuffled<T>(items: readonly T[]): T[] {
    const result = [...items];
    for (let i = result.length - 1; i > 0; i--) {
      const j = this.below(i + 1);
      [result[i], result[j]] = [result[j] as T, result[i] as T];
    }
    return result;
  }

  /** A new stream, determined by the state of this one and the label. */
  fork(label: string): SeededRandom {
    return new SeededRandom(this.next() + (this.next() & 0xfffff) * 2 ** 32, label);
  }
}
