/**
 * The port through which subscriptions report their state. Metrics implement it. Implementations
 * must not throw.
 */
export interface SubscriptionObserver {
  /** The number of open subscriptions has changed. */
  subscribers(count: number): void;
  /** A consumer was too slow for live events, and reads from the store again. */
  fellBehind(): void;
  /**
   * The longest live queue among the subscriptions that were visited in one part of a round, in
   * appends and in bytes.
   */
  queueDepth(appends: number, bytes: number): void;
}

/** Ignores all reports. */
export const noSubscriptionObserver: SubscriptionObserver = {
  subscribers: () => undefined,
  fellBehind: () => undefined,
  queueDepth: () => undefined,
};
