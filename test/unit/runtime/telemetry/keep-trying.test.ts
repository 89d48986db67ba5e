// Background tasks log and count their failures, and stop on a bug.
import { randomUUID } from 'node:crypto';
import { expect, it } from 'vitest';
import { catchingUp, notServing } from '../../../../src/domain/errors.ts';
import { InvariantViolation } from '../../../../src/lib/assert.ts';
import {
  FailureLog,
  HANDOVER_MILLIS,
  keepRepeating,
  keepTrying,
  REASONS_MAX,
  REMINDER_MILLIS,
  taskFailures,
} from '../../../../src/runtime/telemetry/keep-trying.ts';
import { silentLogger } from '../../../../src/runtime/telemetry/logger.ts';
import type { LogFields } from '../../../../src/runtime/telemetry/logger.ts';
import { MetricsRegistry } from '../../../../src/runtime/telemetry/metrics/metrics-registry.ts';
import { ManualClock } from '../../../support/manual-clock.ts';
import { settle } from '../../../support/store/controlled-store.ts';

const PAUSE_MILLIS = 1000;

function subject() {
  const clock = new ManualClock();
  const lines: LogFields[] = [];
  const note = (message: string, fields?: LogFields): void => void lines.push({ message, ...fields });
  const logger = { ...silentLogger, warn: note, info: note };
  const stopping = new AbortController();
  const task = randomUUID();
  const pass = async (pauses: number): Promise<void> => {
    await settle();
    for (let n = 0; n < pauses; n++) {
      clock.advance(PAUSE_MILLIS);
      await settle();
    }
  };
  const background = { task, clock, logger, signal: stopping.signal, pauseMillis: PAUSE_MILLIS };
  return { background, task, lines, stopping, pass };
}

it('warns of a missing leader only when that lasts, and of other failures at once', () => {
  const clock = new ManualClock();
  const levels: string[] = [];
  const logger = { ...silentLogger, info: () => levels.push('info'), warn: () => levels.push('warn') };
  const failures = new FailureLog(randomUUID(), { clock, logger });
  const failAfter = (millis: number, error: Error = notServing('no leader')): string[] => {
    levels.length = 0;
    clock.advance(millis);
    failures.failed(error);
    return [...levels];
  };
  expect([failAfter(0), failAfter(HANDOVER_MILLIS - 1), failAfter(1)]).toEqual([['info'], [], ['warn']]);
  failures.succeeded();
  expect([failAfter(0), failAfter(0, new Error('no disk'))]).toEqual([['info'], ['warn']]);
});

it('counts every failure, logs a lasting one each minute, and logs the recovery', async () => {
  const { background, task, lines, pass } = subject();
  let error: Error | null = new Error('no answer');
  const done = keepTrying(background, () => (error === null ? Promise.resolve() : Promise.reject(error)));
  await pass(REMINDER_MILLIS / PAUSE_MILLIS - 1);
  expect(lines).toEqual([{ message: `cannot ${task}; retrying`, reason: 'no answer', failures: 1 }]);
  await pass(1);
  error = null;
  await pass(1);
  await done;
  expect(lines.slice(1)).toMatchObject([{ failures: 61 }, { message: 'a background task has recovered', task }]);
  const registry = new MetricsRegistry();
  await registry.print();
  expect(await registry.print()).toContain(`graveyar_background_failures_total{task="${task}"} 61\n`);
});

it('logs a limited number of different reasons', async () => {
  const { background, lines, pass } = subject();
  void keepTrying(background, () => Promise.reject(new Error(randomUUID())));
  await pass(2 * REASONS_MAX);
  expect(lines).toHaveLength(REASONS_MAX);
});

it.each([new TypeError('x is not a function'), new InvariantViolation('1 is 2')])('stops on %s', async (bug) => {
  const { background, task } = subject();
  await expect(keepRepeating(background, () => Promise.reject(bug))).rejects.toBe(bug);
  expect(taskFailures().get(task)).toBe(1);
});

it('does not take bad input for a bug', async () => {
  const { background, task, pass } = subject();
  void keepTrying(background, () => Promise.resolve(new URL('no address')));
  await pass(1);
  expect(taskFailures().get(task)).toBe(2);
});

it('repeats after each success, and ends silently when it is stopped', async () => {
  const { background, task, lines, stopping, pass } = subject();
  let attempts = 0;
  const done = keepRepeating(background, () => {
    if (++attempts === 3) stopping.abort();
    stopping.signal.throwIfAborted();
    return Promise.resolve();
  });
  await pass(4);
  await done;
  expect([attempts, lines, taskFailures().get(task)]).toEqual([3, [], 0]);
});

it('waits for a snapshot without counting or logging failures', async () => {
  const { background, task, lines, pass } = subject();
  let attempts = 0;
  const done = keepTrying(background, () => (++attempts < 3 ? Promise.reject(catchingUp()) : Promise.resolve()));
  await pass(2);
  await done;
  expect([attempts, lines, taskFailures().get(task)]).toEqual([3, [], 0]);
});
