/**
 * Metrics of the append pipeline: outcomes and duration of appends, size of groups, time to
 * durability, length of the queue.
 */
import type { FastMetric, NumberSeries } from './fast-metrics.ts';
import type { MetricsRegistry } from './metrics-registry.ts';
import type { PipelineObserver } from '../pipeline-observer.ts';

const COUNT_BUCKETS = [1, 2, 4, 8, 16, 32, 64, 128, 256, 512, 1024, 4096, 16_384];
const BYTES_BUCKETS = [1024, 4096, 16_384, 65_536, 262_144, 1_048_576, 4_194_304, 16_777_216, 67_108_864];

export function createPipelineMetrics(metrics: MetricsRegistry): PipelineObserver {
  return { ...createAppendMetrics(metrics), ...createGroupMetrics(metrics), ...createQueueMetrics(metrics) };
}

function createAppendMetrics(metrics: MetricsRegistry): Pick<PipelineObserver, 'appendAnswered'> {
  const appends = byOutcome(metrics.fastNumber('counter', 'appends_total', 'Answered appends, by outcome.'));
  const events = metrics.fastNumber('counter', 'append_events_total', 'Events of accepted appends.').add();
  const seconds = metrics
    .fastHistogram('append_seconds', 'Time from the arrival of an append in the queue to its answer.')
    .add();
  return {
    appendAnswered: (outcome, count, millis) => {
      appends(outcome).value += 1;
      if (outcome === 'accepted') events.value += count;
      seconds.observe(millis / 1000);
    },
  };
}

function createGroupMetrics(metrics: MetricsRegistry): Pick<PipelineObserver, 'groupDecided' | 'groupCommitted'> {
  const appends = metrics.fastHistogram('group_appends', 'Appends committed in one group.', COUNT_BUCKETS).add();
  const events = metrics
    .fastHistogram('group_events', 'Events committed in one group of appends.', COUNT_BUCKETS)
    .add();
  const size = metrics.fastHistogram('group_bytes', 'Size of one group of appends, in bytes.', BYTES_BUCKETS).add();
  const groups = byOutcome(
    metrics.fastNumber('counter', 'groups_total', 'Groups of appends submitted to the store, by outcome.'),
  );
  const help = 'Time until a group of appends was durable, including the wait for the disk, the write and the sync.';
  const seconds = metrics.fastHistogram('commit_seconds', help).add();
  return {
    groupDecided: (appendCount, eventCount, bytes) => {
      appends.observe(appendCount);
      events.observe(eventCount);
      size.observe(bytes);
    },
    groupCommitted: (outcome, millis) => {
      groups(outcome).value += 1;
      seconds.observe(millis / 1000);
    },
  };
}

function createQueueMetrics(metrics: MetricsRegistry): Pick<PipelineObserver, 'queueMeasured' | 'clockHeld'> {
  const gauge = (name: string, help: string): NumberSeries => metrics.fastNumber('gauge', name, help).add();
  const appends = gauge('append_queue_appends', 'Appends waiting for the leader to validate them.');
  const size = gauge('append_queue_bytes', 'Memory of the appends waiting for the leader to validate them, in bytes.');
  const groupsInFlight = gauge('groups_in_flight', 'Groups of appends that are validated, but not yet answered.');
  const clockAhead = gauge(
    'clock_ahead_seconds',
    'How far the system clock is ahead of event time after a jump that event time does not follow; otherwise 0.',
  );
  return {
    queueMeasured: (appendCount, bytes, inFlight) => {
      appends.value = appendCount;
      size.value = bytes;
      groupsInFlight.value = inFlight;
    },
    clockHeld: (aheadMillis) => {
      clockAhead.value = (aheadMillis ?? 0) / 1000;
    },
  };
}

/** Returns the series of an outcome, which it adds when the outcome first occurs. */
function byOutcome(metric: FastMetric<NumberSeries>): (outcome: string) => NumberSeries {
  const found = new Map<string, NumberSeries>();
  return (outcome) => found.getOrInsertComputed(outcome, () => metric.add({ outcome }));
}
