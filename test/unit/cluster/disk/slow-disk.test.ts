// When a member calls its disk slow, and when it stops doing so.
import { describe, expect, it, vi } from 'vitest';
import { SlowDisk } from '../../../../src/cluster/disk/slow-disk.ts';
import { systemClock } from '../../../../src/lib/clock.ts';
import { silentLogger } from '../../../../src/runtime/telemetry/logger.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

function subject() {
  let now = 0;
  const logger = { ...silentLogger, warn: vi.fn(), info: vi.fn() };
  const disk = new SlowDisk({ ...systemClock, monotonicMillis: () => now }, logger, 100);
  const pass = (millis: number) => {
    for (const end = now + millis; now < end;) if (++now % 100 === 0) disk.tick();
  };
  const freeze = (millis: number) => {
    now += millis;
    for (let missed = 0; missed < 5; missed++) disk.tick();
  };
  const sync = (times: number, millis: number, bytes = 0, wait = pass) => {
    for (let n = 0; n < times; n++) {
      disk.began(bytes);
      wait(millis);
      disk.ended();
    }
    return disk.millis;
  };
  return { disk, logger, pass, freeze, sync };
}

describe('a disk', () => {
  it.each([
    [199, 0, undefined],
    [200, 0, 200],
    [999, 8e6, undefined],
    [1000, 8e6, 1000],
    [2034, 0, 2000],
  ])('whose syncs take %i ms for %i bytes shows %s', (millis, bytes, shown) => {
    expect(subject().sync(100, millis, bytes)).toBe(shown);
  });

  it('that hangs is named after five seconds, once, and its time grows', () => {
    const { disk, logger, pass } = subject();
    disk.began(0);
    pass(5000);
    expect(disk.millis).toBeUndefined();
    pass(95_000);
    expect(disk.millis).toBe(100_000);
    expect(logger.warn.mock.calls).toMatchObject([['the disk is slow', { syncMillis: 5100 }]]);
  });

  it('is named although ticks are further apart than its syncs', () => {
    const clock = new ManualClock();
    const disk = new SlowDisk(clock, silentLogger, 900);
    for (let n = 0; n < 30; n++) {
      disk.began(0);
      if (n % 3 === 0) disk.tick();
      clock.advance(300);
      disk.ended();
    }
    expect(disk.millis).toBe(300);
  });

  it('is not blamed for a busy or frozen process', () => {
    const { sync, freeze } = subject();
    expect([sync(100, 500, 0, freeze), sync(3, 60_000, 0, freeze)]).toEqual([undefined, undefined]);
  });

  it.each([
    [200, 0],
    [100, 1],
  ])('with %i fast syncs between stalls of a second causes %i warnings', (fast, warnings) => {
    const { logger, sync } = subject();
    for (let n = 0; n < 50; n++) {
      sync(1, 1000);
      sync(fast, 5);
    }
    expect(logger.warn).toHaveBeenCalledTimes(warnings);
  });

  it.each([
    [9000, 2000],
    [10_000, undefined],
  ])('with one fast sync %i ms after the slow ones shows %s', (millis, shown) => {
    const { sync, pass } = subject();
    sync(100, 2000);
    pass(millis);
    expect(sync(2, 100)).toBe(shown);
  });

  it('without syncs is not called fast, and its next slow sync names it again', () => {
    const { disk, logger, sync, pass } = subject();
    sync(3, 2000);
    pass(59_900);
    expect(disk.millis).toBe(2000);
    pass(100);
    expect([disk.millis, logger.info.mock.calls]).toEqual([
      undefined,
      [['the disk has had no slow sync for a minute']],
    ]);
    expect(sync(1, 2000)).toBe(2000);
  });
});
