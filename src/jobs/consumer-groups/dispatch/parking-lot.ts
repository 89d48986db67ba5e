/**
 * The parked events of a consumer group, as its dispatcher knows them: how many there are, which
 * are not durable yet, and which keys they hold.
 */
import { isKeyed } from '../../../domain/consumer-group.ts';
import type { GroupSettings } from '../../../domain/consumer-group.ts';
import type { Parking } from './checkpoint.ts';
import type { DispatchEntry } from './entry.ts';
import { HeldKeys } from './held-keys.ts';

/** The most parked events of one consumer group. Beyond that, events are retried instead. */
export const PARKED_MAX = 100_000;

export class ParkingLot {
  /** Null: parked events hold nothing. */
  readonly #held: HeldKeys | null;
  /** In the order in which they were parked. */
  readonly #pending: Parking[] = [];
  #pendingBytes = 0;
  /** Parked events that are durable. */
  durable: number;
  /** While events are taken out, no more are parked behind them: those would keep the key held. */
  isUnparking = false;

  constructor(settings: GroupSettings, durable: number) {
    this.#held = isKeyed(settings) && settings.parkedPolicy === 'hold' ? new HeldKeys() : null;
    this.durable = durable;
  }

  /** Parked events that are not durable yet. */
  get pending(): readonly Parking[] {
    return this.#pending;
  }

  /** Estimated memory. */
  get bytes(): number {
    return this.#pendingBytes + (this.#held?.bytes ?? 0);
  }

  get isFull(): boolean {
    return this.durable + this.#pending.length >= PARKED_MAX;
  }

  /** Whether an earlier event with the same key is parked, and holds this one. */
  holds({ key, place }: DispatchEntry): boolean {
    return this.#held?.holds(key, place) === true;
  }

  /** Records an event that was parked earlier, and is counted already. */
  hold(key: string, place: number): void {
    this.#held?.add(key, place);
  }

  /** Parks an event. */
  add({ place, link, key, attempts }: DispatchEntry, reason: string): void {
    const parking = { place, key, attempts, reason, ...(link !== undefined && { link }) };
    this.#pending.push(parking);
    this.#pendingBytes += bytesOf(parking);
    this.#held?.add(key, place);
  }

  /** The first `count` pending events are durable. */
  written(count: number): void {
    for (const parking of this.#pending.splice(0, count)) this.#pendingBytes -= bytesOf(parking);
    this.durable += count;
  }

  /** Removes durable events. */
  delete(places: readonly number[]): void {
    this.#held?.delete(new Set(places));
    this.durable -= places.length;
  }
}

/** Estimated memory of an event that is being parked. */
function bytesOf({ key, reason }: Parking): number {
  return key.length + reason.length + 100;
}
