/**
 * Tracks which addresses could not be reached and why, and whether any address ever could.
 * Independent of connections.
 *
 * Invariant: keeps the reasons of at most {@link REASONS_MAX} addresses, those that failed last.
 */
import type { Clock } from '../../../lib/clock.ts';
import { dropOldest } from '../../../lib/collections/drop-oldest.ts';

const REASONS_MAX = 16;

/** The reachability of one client's addresses. */
export class Reachability {
  readonly #clock: Clock;
  readonly #connectMillis: number;
  /** The reason by address; the latest failure is last. */
  readonly #reasons = new Map<string, string>();
  #everReached = false;
  #failingSince: number | null = null;

  /** Gives up `connectMillis` after the first failure, if no address was reached by then. */
  constructor(clock: Clock, connectMillis: number) {
    this.#clock = clock;
    this.#connectMillis = connectMillis;
  }

  /** Records an answer from the address. */
  reached(address: string): void {
    this.#everReached = true;
    this.#reasons.delete(address);
  }

  /** Records that the deadline passed. Keeps an earlier reason, because it says more. */
  late(address: string, reason: string): void {
    if (!this.#reasons.has(address)) this.failed(address, reason);
  }

  failed(address: string, reason: string): void {
    this.#failingSince ??= this.#clock.monotonicMillis();
    this.#reasons.delete(address);
    this.#reasons.set(address, reason);
    dropOldest(this.#reasons, REASONS_MAX);
  }

  get everReached(): boolean {
    return this.#everReached;
  }

  get givenUp(): boolean {
    if (this.#everReached || this.#failingSince === null) return false;
    return this.#clock.monotonicMillis() - this.#failingSince >= this.#connectMillis;
  }

  /** Lists the unreachable addresses with their reasons. */
  get message(): string {
    const addresses = [...this.#reasons.keys()].sort();
    const [first, ...others] = new Set(this.#reasons.values());
    if (others.length === 0) return `cannot reach ${addresses.join(', ')}: ${first ?? 'no connection'}`;
    return `cannot reach ${addresses.map((address) => `${address} (${this.#reasons.get(address) ?? ''})`).join(', ')}`;
  }
}
