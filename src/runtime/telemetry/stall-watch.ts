/**
 * Notices when the main thread has not run its event loop for a while, and finds out why. Every
 * call waits during such a stall, and a long one starts an election.
 *
 * The watch samples the thread on a timer, so it underestimates a stall by up to one interval.
 */
import { closeSync, existsSync, openSync, readSync } from 'node:fs';
import { PerformanceObserver } from 'node:perf_hooks';
import type { PerformanceEntry } from 'node:perf_hooks';
import { defined } from '../../lib/assert.ts';
import { yieldToEventLoop } from '../../lib/clock.ts';
import type { CancelTimer, Clock } from '../../lib/clock.ts';
import type { Logger } from './logger.ts';
import type { MetricsRegistry } from './metrics/metrics-registry.ts';
import { QUIET_MILLIS } from './repeated-warnings.ts';

export const SAMPLE_MILLIS = 20;
/** A sample that is this late shows a stall, which is counted, and logged at the level `debug`. */
export const STALL_MILLIS = 10;
/** A stall of this length is logged at the level `info`, at most once in {@link QUIET_MILLIS}. */
export const LONG_STALL_MILLIS = 250;

const CAUSES = {
  'garbage-collection': 'the server collected garbage',
  work: 'the server was busy with calls or other work of its own',
  'no-processor': 'the server waited for a processor: the machine is busy, or the CPU limit is too low',
  blocked: 'the server waited for its disk, or the process or the machine was paused',
} as const;

type Cause = keyof typeof CAUSES;

/** What the main thread has spent its time on, in milliseconds. */
export interface ThreadTimes {
  /** Returns the total time on a processor, and the total time in the queue for a processor. */
  read(): { readonly running: number; readonly queued: number };
  /** Resolves with the time of the garbage collections that began between two monotonic times. */
  collecting(from: number, to: number): Promise<number>;
  close(): void;
}

/** Starts the watch, and returns a function that stops it. */
export function watchStalls(
  registry: MetricsRegistry,
  { logger, clock }: { readonly logger: Logger; readonly clock: Clock },
  thread: ThreadTimes = mainThreadTimes(),
): CancelTimer {
  const help = `Time in which the event loop stood still for ${STALL_MILLIS} ms or more, by the main cause.`;
  const metric = registry.fastNumber('counter', 'stall_seconds_total', help);
  const seconds = new Map(Object.keys(CAUSES).map((cause) => [cause, metric.add({ cause })]));
  let loggedAt = -Infinity;
  const report = async (from: number, to: number, running: number, queued: number): Promise<void> => {
    const millis = Math.round(to - from - SAMPLE_MILLIS);
    const cause = causeOf(millis, running, queued, await thread.collecting(from, to));
    defined(seconds.get(cause), 'a series for each cause').value += millis / 1000;
    const isNews = millis >= LONG_STALL_MILLIS && to - loggedAt >= QUIET_MILLIS;
    if (isNews) loggedAt = to;
    logger[isNews ? 'info' : 'debug']('the event loop stalled', { millis, cause, reason: CAUSES[cause] });
  };
  let sampledAt = clock.monotonicMillis();
  let last = thread.read();
  const sample = (): void => {
    const now = clock.monotonicMillis();
    const times = thread.read();
    if (now - sampledAt >= SAMPLE_MILLIS + STALL_MILLIS) {
      void report(sampledAt, now, times.running - last.running, times.queued - last.queued);
    }
    sampledAt = now;
    last = times;
    cancel = clock.setTimer(SAMPLE_MILLIS, sample);
  };
  let cancel = clock.setTimer(SAMPLE_MILLIS, sample);
  return () => {
    cancel();
    thread.close();
  };
}

function causeOf(millis: number, running: number, queued: number, collecting: number): Cause {
  // The time of a collection includes its wait for a processor, so that wait is judged first.
  if (queued > running && queued >= millis / 2) return 'no-processor';
  if (collecting >= millis / 2) return 'garbage-collection';
  return running + queued >= millis / 2 ? 'work' : 'blocked';
}

/** Linux keeps the time in the queue here, as the second number, in nanoseconds. */
const SCHEDULER_FILE = '/proc/thread-self/schedstat';
const COLLECTIONS_KEPT = 64;

function mainThreadTimes(): ThreadTimes {
  const descriptor = existsSync(SCHEDULER_FILE) ? openSync(SCHEDULER_FILE, 'r') : null;
  const buffer = Buffer.alloc(128);
  let collections: readonly PerformanceEntry[] = [];
  const keep = (entries: readonly PerformanceEntry[]): void => {
    collections = [...collections, ...entries].slice(-COLLECTIONS_KEPT);
  };
  const observer = new PerformanceObserver((list) => keep(list.getEntries()));
  observer.observe({ entryTypes: ['gc'] });
  return {
    read: () => {
      const { user, system } = process.threadCpuUsage();
      const length = descriptor === null ? 0 : readSync(descriptor, buffer, 0, buffer.length, 0);
      const [, queued = '0'] = buffer.toString('latin1', 0, length).split(' ');
      return { running: (user + system) / 1000, queued: Number(queued) / 1e6 };
    },
    collecting: async (from, to) => {
      // Node reports a collection at the end of the turn of the event loop.
      await yieldToEventLoop();
      keep(observer.takeRecords());
      const within = collections.filter(({ startTime }) => startTime >= from && startTime < to);
      return within.reduce((sum, { duration }) => sum + duration, 0);
    },
    close: () => {
      observer.disconnect();
      if (descriptor !== null) closeSync(descriptor);
    },
  };
}
