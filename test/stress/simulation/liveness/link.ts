/**
 * One direction of the route between two hosts: its delay, its bandwidth and its faults.
 *
 * Invariant: packets leave one after the other, so all connections share the bandwidth.
 */
import type { SeededRandom } from '../../../support/seeded-random.ts';
import type { Scheduler } from '../virtual/scheduler.ts';

/** The headers of Ethernet, IP and TCP, and the payload that follows them at most. */
const HEADER_BYTES = 66;
const PAYLOAD_BYTES = 1_448;

export interface LinkQuality {
  readonly delayMicros: number;
  /** A packet takes up to this much more or less than the delay. */
  readonly jitterMicros: number;
  readonly megabits: number;
}

export class Link {
  quality: LinkQuality;
  /** Loses every packet. */
  isCut = false;
  /** A firewall loses the packets of the connections that were opened in this direction. */
  isFiltered = false;
  readonly #scheduler: Scheduler;
  readonly #random: SeededRandom;
  #busyUntil = 0;

  constructor(quality: LinkQuality, scheduler: Scheduler, random: SeededRandom) {
    this.quality = quality;
    this.#scheduler = scheduler;
    this.#random = random;
  }

  /** Draws the microseconds that a packet travels. */
  delay(): number {
    const { delayMicros, jitterMicros } = this.quality;
    return this.#random.between(delayMicros - jitterMicros, delayMicros + jitterMicros);
  }

  /** Queues bytes behind all earlier ones. Returns the microseconds until the last has left. */
  occupy(bytes: number): number {
    const { now } = this.#scheduler;
    const bits = 8 * (bytes + HEADER_BYTES * Math.ceil(bytes / PAYLOAD_BYTES));
    this.#busyUntil = Math.max(now, this.#busyUntil) + Math.ceil(bits / this.quality.megabits);
    return this.#busyUntil - now;
  }
}
