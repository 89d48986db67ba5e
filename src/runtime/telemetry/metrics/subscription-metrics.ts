/**
 * Metrics of subscriptions: their number, the length of the longest live queue, and how often
 * consumers fell behind.
 */
import { Counter, Gauge } from '@prometheus-io/client';
import { METRIC_PREFIX } from './metrics-registry.ts';
import type { MetricsRegistry } from './metrics-registry.ts';
import type { SubscriptionObserver } from '../subscription-observer.ts';

export function createSubscriptionMetrics({ registry }: MetricsRegistry): SubscriptionObserver {
  const registers = [registry];
  const gauge = (name: string, help: string): Gauge => new Gauge({ name: METRIC_PREFIX + name, help, registers });
  const subscribers = gauge('subscribers', 'Open subscriptions.');
  const depthAppends = gauge('subscription_queue_appends', 'Appends in the longest queue of a subscriber.');
  const depthBytes = gauge('subscription_queue_bytes', 'Bytes in the largest queue of a subscriber.');
  const fellBehind = new Counter({
    name: `${METRIC_PREFIX}subscriptions_fell_behind_total`,
    help: 'How often a subscriber was too slow for live events and fell back to reading from disk.',
    registers,
  });
  return {
    subscribers: (count) => {
      subscribers.set(count);
    },
    fellBehind: () => {
      fellBehind.inc();
    },
    queueDepth: (appends, bytes) => {
      depthAppends.set(appends);
      depthBytes.set(bytes);
    },
  };
}
