// The time of events: steps of the clock on both sides of the limit, and the time until the clock
// is followed again.
import { beforeEach, describe, expect, it } from 'vitest';
import { DEFAULT_APPEND_OPTIONS } from '../../../../src/pipeline/append/append-options.ts';
import { EventClock } from '../../../../src/pipeline/append/event-clock.ts';

const SECOND = 1_000_000;
const MINUTE = 60 * SECOND;
const DAY = 24 * 60 * MINUTE;
const START = 1_800_000_000 * SECOND;

/** A clock whose wall time can be set independently of the elapsed time. */
let wall: number;
let elapsed: number;
const clock = {
  nowMicros: () => wall + elapsed,
  monotonicMillis: () => elapsed / 1000,
  setTimer: () => () => undefined,
};
let told: (number | null)[];
let logged: [string, unknown][];

function eventClock(): EventClock {
  const log = (message: string, fields?: Readonly<Record<string, unknown>>): void => {
    logged.push([message, fields?.['aheadSeconds']]);
  };
  return new EventClock({
    ...DEFAULT_APPEND_OPTIONS,
    clock,
    clockStepMillisMax: (10 * DAY) / 1000,
    observer: { ...DEFAULT_APPEND_OPTIONS.observer, clockHeld: (millis) => void told.push(millis) },
    logger: { ...DEFAULT_APPEND_OPTIONS.logger, warn: log, info: log },
  });
}

beforeEach(() => {
  wall = START;
  elapsed = 0;
  told = [];
  logged = [];
});

describe('the time of imported events', () => {
  it('is kept, unless it is in the future or before the newest event', () => {
    const time = eventClock();
    expect([START - DAY, START + 1].map((created) => time.kept(created, START - 2 * DAY))).toEqual([
      START - DAY,
      START,
    ]);
    expect(time.kept(START - DAY, START - 1)).toBe(START - 1);
    expect(time.kept(START, START + DAY)).toBe(START + DAY);
  });
});

describe('the time of events', () => {
  it('is that of the clock, and never goes back', () => {
    const time = eventClock();
    expect(time.next(0)).toBe(START);
    elapsed += MINUTE;
    expect(time.next(START)).toBe(START + MINUTE);
    wall -= DAY;
    expect(time.next(START + MINUTE)).toBe(START + MINUTE);
    expect(told).toEqual([]);
  });

  it('does not come to trust a jump while no event needs a time', () => {
    const time = eventClock();
    wall += 11 * DAY;
    expect(time.trusted(START)).toBeNull();
    elapsed += DAY;
    expect([time.trusted(START), time.next(START)]).toEqual([null, START]);
  });

  it('reports once when the newest event is ahead of the clock, and when the clock has caught up', () => {
    const time = eventClock();
    time.next(START + MINUTE);
    expect(logged).toEqual([]);
    for (let i = 0; i < 2; i += 1) expect(time.next(START + 2 * MINUTE)).toBe(START + 2 * MINUTE);
    const warning = [expect.stringContaining('the newest event is ahead of the system clock'), 120];
    expect(logged).toEqual([warning]);
    elapsed += MINUTE;
    time.next(START + 2 * MINUTE);
    expect(logged).toEqual([warning, ['the system clock has caught up with the newest event', undefined]]);
  });

  it('follows a step of the clock up to the limit at once, and advances independently beyond it', () => {
    const time = eventClock();
    time.next(START);
    wall += 10 * DAY;
    expect(time.next(START)).toBe(START + 10 * DAY);
    wall += 10 * DAY + 1000;
    elapsed += MINUTE;
    const held = time.next(START + 10 * DAY);
    expect(held).toBe(START + 10 * DAY + MINUTE);
    expect(told).toHaveLength(1);
    wall = START + 10 * DAY;
    elapsed += MINUTE;
    expect(time.next(held)).toBe(START + 10 * DAY + 2 * MINUTE);
    expect(told.at(-1)).toBeNull();
  });

  it('ignores a clock that is years ahead of the newest event at the start, until it is steady', () => {
    wall = START + 3650 * DAY;
    const time = eventClock();
    expect(time.next(START)).toBe(START);
    elapsed += 14 * MINUTE;
    expect(time.next(START)).toBe(START + 14 * MINUTE);
    elapsed += MINUTE;
    expect(time.next(START + 14 * MINUTE)).toBe(START + 3650 * DAY + 15 * MINUTE);
    expect(told).toEqual([expect.any(Number), null]);
  });

  it('restarts the wait for a steady clock when the clock jumps again', () => {
    const time = eventClock();
    time.next(START);
    wall += 100 * DAY;
    time.next(START);
    elapsed += 14 * MINUTE;
    wall += 100 * DAY;
    time.next(START);
    elapsed += 14 * MINUTE;
    expect(time.next(START)).toBe(START + 28 * MINUTE);
  });

  it('has an upper limit, whatever the clock shows', () => {
    wall = Number.MAX_SAFE_INTEGER + 10 * DAY;
    const time = eventClock();
    for (let step = 0; step < 3; step++) {
      expect(Number.isSafeInteger(time.next(step * START))).toBe(true);
      elapsed += 20 * MINUTE;
    }
  });
});
