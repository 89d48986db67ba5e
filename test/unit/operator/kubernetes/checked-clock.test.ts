// The operator's time follows neither its own clock nor the API server's when only one jumps.
import { expect, it, vi } from 'vitest';
import { AGREEMENT_MILLIS, checkedClock } from '../../../../operator/kubernetes/checked-clock.ts';
import { silentLogger } from '../../../../src/runtime/telemetry/logger.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

const DAY = 24 * 3_600_000;

function start() {
  const own = new ManualClock();
  const began = own.micros / 1000;
  const warn = vi.fn<typeof silentLogger.warn>();
  const clock = checkedClock(own, { ...silentLogger, warn });
  const truth = (): number => began + own.monotonicMillis();
  /** Sets the errors of both clocks, and returns that of the operator's time a second later. */
  const errorWith = (ofOwn: number, ofApi: number | string | undefined): number => {
    own.micros = (truth() + ofOwn) * 1000;
    clock.compare(typeof ofApi === 'number' ? new Date(truth() + ofApi).toUTCString() : ofApi);
    own.advance(1000);
    return clock.nowMicros() / 1000 - truth();
  };
  return { errorWith, warn };
}

it.each([60 * DAY, -60 * DAY])('ignores a jump of either clock by %i ms, and logs each once', (jump) => {
  const { errorWith, warn } = start();
  const errors = [errorWith(0, 0), errorWith(jump, 0), errorWith(jump, 0), errorWith(0, 0), errorWith(0, jump)];
  expect(errors).toEqual([0, 0, 0, 0, 0]);
  expect(warn.mock.calls.map(([, fields]) => fields)).toEqual([{ aheadMillis: jump }, { aheadMillis: -jump }]);
});

it('ignores a jump before the next response arrives', () => {
  const { errorWith } = start();
  expect([errorWith(0, 0), errorWith(DAY, undefined)]).toEqual([0, 0]);
});

it('follows the API server until the clocks have agreed once', () => {
  const { errorWith } = start();
  expect([errorWith(DAY, 0), errorWith(0, DAY), errorWith(0, 0)]).toEqual([0, DAY, 0]);
});

it('follows a step of both clocks, as after a suspension', () => {
  const { errorWith } = start();
  expect([errorWith(0, 0), errorWith(DAY, DAY), errorWith(0, DAY)]).toEqual([0, DAY, DAY]);
});

it.each([
  [AGREEMENT_MILLIS, AGREEMENT_MILLIS],
  [AGREEMENT_MILLIS + 1, 0],
])('with an own clock that is %i ms ahead, is %i ms ahead', (ahead, error) => {
  expect(start().errorWith(ahead, 0)).toBe(error);
});

it.each([undefined, 'yesterday'])('follows its own clock while the header Date is %s', (date) => {
  expect(start().errorWith(DAY, date)).toBe(DAY);
});
