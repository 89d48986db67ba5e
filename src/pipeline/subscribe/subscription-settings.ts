/**
 * Settings of subscriptions, with their defaults.
 */
import { limits } from '../../domain/limits.ts';
import { assert } from '../../lib/assert.ts';
import { MiB } from '../../lib/sizes.ts';

export interface SubscriptionSettings {
  /** The maximum number of subscriptions at once; beyond: OVERLOADED. */
  readonly subscriptionsMax: number;
  /**
   * The maximum number of instructions in all distinct regular expressions of subscriptions;
   * beyond: OVERLOADED.
   */
  readonly regexInstructionsMax: number;
  /**
   * Appends that may wait for one consumer. Must exceed the number that is applied at once;
   * otherwise fast consumers fall behind too.
   */
  readonly queueAppendsMax: number;
  /** Bytes that may wait for one consumer. */
  readonly queueBytesMax: number;
  /**
   * Consumers drop queued events once this many bytes of newer appends have been applied, and read
   * them from the store later. Bounds the memory of all live queues together.
   */
  readonly windowBytesMax: number;
  /** A checkpoint is sent when this many positions were examined since the last message. */
  readonly checkpointPositions: number;
  /** A checkpoint is sent after this time if the position has advanced since the last message. */
  readonly checkpointMillis: number;
  /** Once a catch-up is at most this many positions behind, live events are queued for it. */
  readonly attachWithin: number;
  readonly batchBytesMax: number;
  /**
   * How long a subscription waits until this member has reached its start; then DEADLINE_EXCEEDED.
   */
  readonly endWaitMillis: number;
}

const defaultSubscriptionSettings: SubscriptionSettings = {
  subscriptionsMax: 10_000,
  regexInstructionsMax: 10_000,
  queueAppendsMax: 8192,
  queueBytesMax: 8 * MiB,
  windowBytesMax: 128 * MiB,
  checkpointPositions: 65_536,
  checkpointMillis: 10_000,
  attachWithin: 4096,
  batchBytesMax: limits.responseBytes,
  endWaitMillis: 10_000,
};

/** The defaults, with `some` replaced. Every value must be at least 1. */
export function subscriptionSettings(some: Partial<SubscriptionSettings>): SubscriptionSettings {
  const settings = { ...defaultSubscriptionSettings, ...some };
  for (const [name, value] of Object.entries(settings)) {
    assert(
      Number.isSafeInteger(value) && value >= 1,
      `subscription setting ${name} must be at least 1, but is ${value}`,
    );
  }
  return settings;
}
