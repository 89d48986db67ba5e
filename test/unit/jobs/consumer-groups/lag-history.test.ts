// The leader keeps an hour of each consumer group's lag, within its memory.
import { expect, it } from 'vitest';
import { LAG_STEP_MILLIS, LagHistory } from '../../../../src/jobs/consumer-groups/lag/lag-history.ts';
import { ByteBudget } from '../../../../src/lib/flow/byte-budget.ts';
import { openGroups } from '../../../support/consumer-groups/groups-in-memory.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

const { signal } = new AbortController();

it('samples without a caller, and not into a new consumer group of the same name', async () => {
  const clock = new ManualClock();
  const subject = await openGroups(clock);
  const { groups } = subject;
  const lags = async (): Promise<number[]> => groups.history.of(await groups.status('g', signal)).lagEvents;
  await subject.create('g');
  groups.sampleLag();
  for (const expected of [[1], [1, 2]]) {
    await subject.appendOrder();
    clock.jump(LAG_STEP_MILLIS);
    await expect.poll(lags).toEqual(expected);
  }
  await groups.delete('g');
  await subject.create('g');
  expect(await lags()).toEqual([]);
  await groups.stop();
  expect(subject.memory.used).toBe(0);
});

it('keeps an hour of increasing times, and an eighth of the budget', async () => {
  const subject = await openGroups();
  await subject.create('g');
  const status = await subject.groups.status('g', signal);
  const memory = new ByteBudget('test', 8_000);
  const history = new LagHistory(memory);
  for (const now of [0, 1, 3_600]) history.add([status], now);
  expect(history.of(status).time).toEqual([1, 3_600]);
  history.add([status], 50);
  expect(history.of(status).time).toEqual([1, 50]);
  for (let now = 51; now < 150; now++) {
    history.add([status], now);
    expect(memory.used).toBeLessThanOrEqual(1_000);
  }
});
