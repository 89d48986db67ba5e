/**
 * Metrics of consumer groups. Only the leader has them.
 */
import { Counter, Gauge } from '@prometheus-io/client';
import type { GroupStats } from '../../../domain/consumer-group.ts';
import { METRIC_PREFIX } from './metrics-registry.ts';
import type { MetricsRegistry } from './metrics-registry.ts';

/** The numbers of one consumer group. */
export interface GroupMeasurement extends GroupStats {
  readonly name: string;
  readonly consumers: number;
  /** In microseconds since the epoch. */
  readonly nextDueAt?: number | null;
}

/** Returns undefined if the consumer group has no such number. */
type Reading = (group: GroupMeasurement) => number | undefined;

const GAUGES: Readonly<Record<string, readonly [help: string, value: Reading]>> = {
  consumers: ['Consumers of the consumer group.', ({ consumers }) => consumers],
  in_flight: ['Events that were delivered to consumers, and wait for their answer.', ({ inFlight }) => inFlight],
  delayed: ['Events that failed in a consumer, and wait for a retry.', ({ delayed }) => delayed],
  parked: ['Parked events.', ({ parked }) => parked],
  replaying: ['Replayed events that are not settled yet, and new events behind them.', ({ replaying }) => replaying],
  stopped: ['1 while the consumer group is stopped.', ({ stopped }) => Number(stopped === true)],
  redeliveries: ['Redeliveries since the consumer group last started to run.', (group) => group.redeliveries],
  lag_events: ['Events that the consumer group still has to handle.', ({ lagEvents }) => lagEvents],
  lag_seconds: [
    'How long the oldest event that is not yet acknowledged, skipped or parked has been due.',
    ({ lagMillis }) => lagMillis / 1000,
  ],
  waiting_events: ['Events whose due time has not come yet.', ({ waitingEvents }) => waitingEvents],
  next_due_timestamp_seconds: [
    'When the next event is due in a consumer group with a delay or due times.',
    ({ nextDueAt = null }) => (nextDueAt === null ? undefined : nextDueAt / 1e6),
  ],
  removed_events: [
    'Events that were removed before a consumer group with a delay or due times got to them.',
    (group) => group.removedEvents,
  ],
  possibly_removed_events: [
    'Further removed events, of which too little is left to tell whether the consumer group selects them.',
    (group) => group.possiblyRemovedEvents,
  ],
  lag_is_upper_bound: [
    '1 while the lag in events and seconds is only an upper bound, because not all events are counted yet.',
    (group) => Number(group.lagIsUpperBound),
  ],
};

/** Registers the metrics. `read` is called once for each scrape. */
export function createGroupMetrics(
  { registry }: MetricsRegistry,
  read: () => Promise<readonly GroupMeasurement[]>,
): void {
  let reading: Promise<readonly GroupMeasurement[]> | null = null;
  // The gauges of a scrape are collected together, and share one reading.
  const shared = (): Promise<readonly GroupMeasurement[]> =>
    (reading ??= read().finally(() => {
      reading = null;
    }));
  for (const [name, [help, value]] of Object.entries(GAUGES)) {
    new Gauge({
      name: `${METRIC_PREFIX}consumer_group_${name}`,
      help,
      labelNames: ['group'],
      registers: [registry],
      async collect() {
        const groups = await shared();
        this.reset();
        for (const group of groups) {
          const number = value(group);
          if (number !== undefined) this.set({ group: group.name }, number);
        }
      },
    });
  }
  new Gauge({
    name: `${METRIC_PREFIX}consumer_group_stalled`,
    help: '1 for each consumer group that cannot go on, with the reason.',
    labelNames: ['group', 'reason'],
    registers: [registry],
    async collect() {
      const groups = await shared();
      this.reset();
      for (const { name, stall } of groups) if (stall !== null) this.set({ group: name, reason: stall.reason }, 1);
    },
  });
}

/** Counts the requests of webhooks. */
export interface WebhookObserver {
  /** Returns the function that counts a request of this consumer group. */
  of(group: string): (outcome: (typeof OUTCOMES)[number], millis: number) => void;
  /** Removes the series of a consumer group that was deleted. */
  forget(group: string): void;
}

const OUTCOMES = ['accepted', 'refused', 'failed', 'unavailable'] as const;

/** Registers the metrics of webhooks. */
export function createWebhookMetrics({ registry }: MetricsRegistry): WebhookObserver {
  const requests = new Counter({
    name: `${METRIC_PREFIX}consumer_group_webhook_requests_total`,
    help: 'Requests of the webhook, by outcome: accepted, refused, failed or unavailable.',
    labelNames: ['group', 'outcome'],
    registers: [registry],
  });
  const seconds = new Counter({
    name: `${METRIC_PREFIX}consumer_group_webhook_request_seconds_total`,
    help: 'Time that the requests of the webhook have taken.',
    labelNames: ['group'],
    registers: [registry],
  });
  return {
    of(group) {
      // Prometheus sees the first increase only of a counter that it has seen at 0.
      for (const outcome of OUTCOMES) requests.inc({ group, outcome }, 0);
      return (outcome, millis) => {
        requests.inc({ group, outcome });
        seconds.inc({ group }, millis / 1000);
      };
    },
    forget(group) {
      for (const outcome of OUTCOMES) requests.remove({ group, outcome });
      seconds.remove({ group });
    },
  };
}
