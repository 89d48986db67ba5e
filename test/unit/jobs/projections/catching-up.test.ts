// How long a creation or update waits for its projection.
import { expect, it } from 'vitest';
import { untilCaughtUp } from '../../../../src/jobs/projections/catching-up.ts';
import { firstCheckpoint } from '../../../../src/jobs/projections/records.ts';
import { yieldToEventLoop } from '../../../../src/lib/clock.ts';
import { ConditionWaiters } from '../../../../src/lib/flow/condition-waiters.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

it.each([
  { behind: 0, perMilli: 0, waits: 0 },
  { behind: 250, perMilli: 1, waits: 250 },
  { behind: 10_000, perMilli: 0, waits: 1000 },
  { behind: 10_001, perMilli: 0, waits: 100 },
  { behind: 900_000, perMilli: 1000, waits: 900 },
  { behind: 1_100_000, perMilli: 1000, waits: 100 },
  { behind: 250, perMilli: 1, deadline: 2000, waits: 250 },
  { behind: 250, perMilli: 1, deadline: 1999, waits: 0 },
  { behind: 250, perMilli: 0, status: 'faulted' as const, waits: 0 },
])('%j', async ({ behind, perMilli, deadline = Infinity, status = 'running' as const, waits }) => {
  const clock = new ManualClock();
  const began = clock.monotonicMillis();
  const checkpoint = firstCheckpoint({ isStarted: true, erasuresEnd: 0, emptyAt: 0 });
  const runner = { changes: new ConditionWaiters(), checkpoint, status, foldedEnd: 0 };
  const ended = untilCaughtUp(runner, behind, began + deadline, clock).then(() => clock.monotonicMillis());
  for (let millis = 50; millis <= 1100; millis += 50) {
    await yieldToEventLoop();
    runner.foldedEnd = millis * perMilli;
    runner.checkpoint = { ...checkpoint, end: runner.foldedEnd };
    clock.advance(50);
    runner.changes.changed();
  }
  expect((await ended) - began).toBe(waits);
});
