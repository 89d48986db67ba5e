// When a job runs, and that only one leader writes its checkpoints.
import { EventEmitter, on } from 'node:events';
import { expect, it, onTestFinished } from 'vitest';
import { FencedCheckpoint } from '../../../src/jobs/fenced-checkpoint.ts';
import { LeaderJob } from '../../../src/jobs/leader-job.ts';
import { yieldToEventLoop } from '../../../src/lib/clock.ts';
import { createPipeline } from '../../../src/pipeline/create-pipeline.ts';
import { silentLogger } from '../../../src/runtime/telemetry/logger.ts';
import { proposed } from '../../support/events.ts';
import { ManualClock } from '../../support/manual-clock.ts';
import { MemoryStore } from '../../support/store/memory-store.ts';

/** A job on a follower. Its instances never finish draining. */
function scene(starts: 'on-demand' | 'at-once') {
  const [clock, changes] = [new ManualClock(), new EventEmitter()];
  const state = { self: false, fails: false };
  const calls: string[] = [];
  const job = new LeaderJob({
    name: 'the job',
    logger: silentLogger,
    starts,
    clock,
    leadership: {
      leader: () => ({ leaderId: 1, endpoint: null, self: state.self }),
      watch: (signal) => on(changes, 'change', { signal }),
    },
    start: (signal) => {
      calls.push('start');
      const drain = (): Promise<void> => new Promise(() => calls.push('drain'));
      const instance = { signal, drain, end: () => void calls.push('end') };
      return state.fails ? Promise.reject(new Error('unreadable')) : Promise.resolve(instance);
    },
  });
  const lead = async (self: boolean): Promise<void> => {
    state.self = self;
    changes.emit('change');
    await yieldToEventLoop();
  };
  return { job, clock, state, calls, lead };
}

it('runs on demand while this member leads', async () => {
  const { job, calls, lead } = scene('on-demand');
  await expect(job.current()).rejects.toMatchObject({ code: 'NOT_LEADER' });
  await lead(true);
  expect(calls).toEqual([]);
  const first = await job.current();
  expect(await job.current()).toBe(first);
  await lead(false);
  expect(first.signal.reason).toMatchObject({ code: 'NOT_LEADER' });
  await lead(true);
  const second = await job.current();
  job.discard(first.signal, new Error('late'));
  expect([calls, second.signal.aborted]).toEqual([['start', 'end', 'start'], false]);
});

it('starts by itself, and again after a failure or a discarded instance', async () => {
  const { job, clock, state, calls, lead } = scene('at-once');
  state.fails = true;
  await lead(true);
  state.fails = false;
  clock.advance(999);
  expect(calls).toEqual(['start']);
  clock.advance(1);
  expect(calls).toEqual(['start', 'start']);
  job.discard((await job.current()).signal, new Error('outdated'));
  await yieldToEventLoop();
  clock.advance(1_000);
  expect(calls).toEqual(['start', 'start', 'end', 'start']);
});

it('drains for a limited time when it stops, and never starts again', async () => {
  const { job, clock, calls, lead } = scene('at-once');
  await lead(true);
  const stopped = job.stop();
  await yieldToEventLoop();
  expect(calls).toEqual(['start', 'drain']);
  clock.advance(2_000);
  await stopped;
  clock.advance(2_000);
  await expect(job.current()).rejects.toMatchObject({ code: 'NOT_SERVING' });
  expect(calls).toEqual(['start', 'drain', 'end']);
});

it('refuses the checkpoint of a leader that has not read the last one', async () => {
  const [clock, { signal }] = [new ManualClock(), new AbortController()];
  const store = await MemoryStore.open(clock);
  const pipeline = createPipeline(store, { clock });
  onTestFinished(async () => {
    await pipeline.stop();
    await store.close();
  });
  const after = (revision: number | null): FencedCheckpoint =>
    new FencedCheckpoint({ pipeline, clock, logger: silentLogger, random: () => 0 }, '$job', revision);
  const deposed = after(null);
  for (const id of [0, 1]) await deposed.write(proposed(id), [], signal);
  await after(1).write(proposed(2), [], signal);
  await expect(deposed.write(proposed(3), [], signal)).rejects.toMatchObject({ code: 'NOT_SERVING' });
  expect(store.appliedEnd).toBe(3);
});
