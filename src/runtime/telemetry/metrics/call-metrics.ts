/**
 * Metrics of the API layer: calls by method and code, their duration, and calls in flight.
 */
import { Counter } from '@prometheus-io/client';
import type { CallObserver } from '../call-observer.ts';
import type { HistogramSeries, NumberSeries } from './fast-metrics.ts';
import { METRIC_PREFIX } from './metrics-registry.ts';
import type { MetricsRegistry } from './metrics-registry.ts';

/** The names of the canonical gRPC codes, by number. */
const CODES =
  'OK CANCELLED UNKNOWN INVALID_ARGUMENT DEADLINE_EXCEEDED NOT_FOUND ALREADY_EXISTS PERMISSION_DENIED RESOURCE_EXHAUSTED FAILED_PRECONDITION ABORTED OUT_OF_RANGE UNIMPLEMENTED INTERNAL UNAVAILABLE DATA_LOSS UNAUTHENTICATED'.split(
    ' ',
  );

interface MethodMetrics {
  readonly inFlight: NumberSeries;
  readonly seconds: HistogramSeries;
  readonly byCode: Map<number, NumberSeries>;
}

/**
 * Creates the observer and registers its metrics. The set of methods is fixed, which bounds the
 * number of metrics.
 */
export function createCallMetrics(metrics: MetricsRegistry): CallObserver {
  const calls = metrics.fastNumber('counter', 'calls_total', 'Finished calls, by method and gRPC code.');
  const inFlight = metrics.fastNumber('gauge', 'calls_in_flight', 'Calls in progress, by method.');
  const seconds = metrics.fastHistogram('call_seconds', 'Time from the arrival of a call to its end, by method.');
  const refused = new Counter({
    name: `${METRIC_PREFIX}connections_refused_total`,
    help: 'Connections refused because the connection limit was reached.',
    registers: [metrics.registry],
  });
  const methods = new Map<string, MethodMetrics>();
  const metricsOf = (method: string): MethodMetrics =>
    methods.getOrInsertComputed(method, () => ({
      inFlight: inFlight.add({ method }),
      seconds: seconds.add({ method }),
      byCode: new Map(),
    }));
  const finish = (method: string, code: number, millis: number): MethodMetrics => {
    const found = metricsOf(method);
    found.seconds.observe(millis / 1000);
    const series = found.byCode.getOrInsertComputed(code, () => calls.add({ method, code: CODES[code] ?? 'UNKNOWN' }));
    series.value += 1;
    return found;
  };
  return {
    callStarted: (method) => {
      metricsOf(method).inFlight.value += 1;
    },
    callFinished: (method, code, millis) => {
      finish(method, code, millis).inFlight.value -= 1;
    },
    sessionAppendFinished: (code, millis) => void finish('session append', code, millis),
    sharedLoadFinished: (code, millis) => void finish('shared load', code, millis),
    connectionRefused: () => refused.inc(),
  };
}
