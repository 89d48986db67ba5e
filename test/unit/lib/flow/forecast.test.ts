// The time left of a long task, and its words.
import { expect, it } from 'vitest';
import { Forecast, STILL_MILLIS } from '../../../../src/lib/flow/forecast.ts';
import { describeShare } from '../../../../src/lib/text/quantities.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

/** Notes one value every ten seconds. */
function measured(remaining: readonly number[]) {
  const clock = new ManualClock();
  const forecast = new Forecast(clock);
  const estimates = remaining.map((value) => {
    clock.advance(10_000);
    return forecast.note(value);
  });
  return { clock, forecast, estimates };
}

it('measures each task by itself', () => {
  const { estimates, forecast } = measured([100, 90, 80, 0, 500, 250]);
  expect(estimates).toEqual([undefined, 90, 80, undefined, undefined, 10]);
  expect(forecast.note(200, 'another')).toBeUndefined();
});

it('follows a rate that changes', () => {
  expect(measured([1e6, ...Array.from({ length: 61 }, (_, step) => 100 - step)]).estimates.at(-1)).toBe(400);
});

it('has no estimate for a task that stands still', () => {
  const { clock, forecast } = measured([100, 90]);
  clock.advance(STILL_MILLIS - 1);
  expect(forecast.note(90)).toBe(90);
  clock.advance(1);
  expect(forecast.note(90)).toBeUndefined();
});

it('has no estimate for a task that works, but does not gain', () => {
  expect(new Set(measured([100, 120, 100, 130, 110]).estimates)).toEqual(new Set([undefined]));
});

it.each([
  [undefined, '99 %'],
  [59, '99 %, less than a minute left'],
  [60, '99 %, about 1 minute left'],
  [7140, '99 %, about 119 minutes left'],
  [7200, '99 %, about 2 hours left'],
])('describes %s seconds', (seconds, text) => {
  expect(describeShare(999, 1000, seconds)).toBe(text);
});
