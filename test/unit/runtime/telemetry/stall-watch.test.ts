// Stalls of the event loop are counted and logged with their cause.
import { expect, it, onTestFinished } from 'vitest';
import { yieldToEventLoop } from '../../../../src/lib/clock.ts';
import { silentLogger } from '../../../../src/runtime/telemetry/logger.ts';
import type { LogFields } from '../../../../src/runtime/telemetry/logger.ts';
import { MetricsRegistry } from '../../../../src/runtime/telemetry/metrics/metrics-registry.ts';
import { QUIET_MILLIS } from '../../../../src/runtime/telemetry/repeated-warnings.ts';
import {
  LONG_STALL_MILLIS,
  SAMPLE_MILLIS,
  STALL_MILLIS,
  watchStalls,
} from '../../../../src/runtime/telemetry/stall-watch.ts';

function watched() {
  const total = { now: 0, running: 0, queued: 0, collecting: 0 };
  const timers: (() => void)[] = [];
  const clock = {
    nowMicros: () => 0,
    monotonicMillis: () => total.now,
    setTimer: (_: number, callback: () => void) => {
      timers.push(callback);
      return () => undefined;
    },
  };
  const lines: unknown[][] = [];
  const log = (level: string) => (_: string, fields?: LogFields) =>
    lines.push([level, fields?.['millis'], fields?.['cause']]);
  const logger = { ...silentLogger, info: log('info'), debug: log('debug') };
  const registry = new MetricsRegistry();
  const thread = {
    read: () => ({ ...total }),
    collecting: () => Promise.resolve(total.collecting),
    close: () => undefined,
  };
  onTestFinished(watchStalls(registry, { logger, clock }, thread));
  const stall = (millis: number, { running = 0, queued = 0, collecting = 0 } = {}): Promise<void> => {
    total.now += SAMPLE_MILLIS + millis;
    total.running += running;
    total.queued += queued;
    total.collecting = collecting;
    timers.shift()?.();
    return yieldToEventLoop();
  };
  return { stall, lines, registry };
}

it.each([
  ['work', { running: 110, collecting: 10 }],
  ['garbage-collection', { running: 110, collecting: 90 }],
  ['no-processor', { running: 10, queued: 90, collecting: 90 }],
  ['blocked', { running: 15, queued: 5 }],
])('names the cause %s', async (cause, times) => {
  const { stall, lines, registry } = watched();
  await stall(100, times);
  expect(lines).toEqual([['debug', 100, cause]]);
  expect(await registry.print()).toContain(`graveyar_stall_seconds_total{cause="${cause}"} 0.1\n`);
});

it('logs only long stalls by default, and not each of them', async () => {
  const { stall, lines } = watched();
  const lengths = [
    STALL_MILLIS - 1,
    STALL_MILLIS,
    LONG_STALL_MILLIS - 1,
    LONG_STALL_MILLIS,
    LONG_STALL_MILLIS,
    QUIET_MILLIS,
  ];
  for (const millis of lengths) await stall(millis);
  expect(lines.map(([level]) => level)).toEqual(['debug', 'debug', 'info', 'debug', 'info']);
});
