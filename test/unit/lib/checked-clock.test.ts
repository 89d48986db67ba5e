// What a clock knows about its own jumps, and which clocks of other members outvote it.
import { expect, it } from 'vitest';
import { STEADY_MILLIS, CheckedClock } from '../../../src/lib/checked-clock.ts';
import { silentLogger } from '../../../src/runtime/telemetry/logger.ts';
import { ManualClock } from '../../support/manual-clock.ts';

const DAY_SECONDS = 86_400;
const DAY = DAY_SECONDS * 1e6;

function jumped(micros: number) {
  const system = new ManualClock();
  const clock = new CheckedClock(system, silentLogger);
  system.micros += micros;
  expect(clock.nowMicros()).toBe(system.micros);
  return { system, clock };
}

it.each([
  [60e6, undefined],
  [61e6, 'jumped ahead by 1 minute'],
  [-60e6, undefined],
  [-61e6, 'jumped back by 1 minute'],
  [DAY, 'jumped ahead by 24 hours'],
  [-10 * DAY, 'jumped back by 10 days'],
])('follows a jump of %d µs, and reports: %s', (micros, problem) => {
  expect(jumped(micros).clock.problem).toBe(problem);
});

it('believes a jump when the clock has been steady', () => {
  const { system, clock } = jumped(DAY);
  system.jump(STEADY_MILLIS - 1);
  expect([clock.openJump?.micros, clock.problem]).toEqual([DAY, 'jumped ahead by 24 hours']);
  system.jump(1);
  expect([clock.openJump, clock.problem]).toEqual([undefined, undefined]);
});

it('still reports a jump that was taken back', async () => {
  const { system, clock } = jumped(DAY);
  const { openJump: jump } = clock;
  system.micros -= DAY;
  expect(clock.nowMicros()).toBe(system.micros);
  expect([jump?.micros, clock.openJump]).toEqual([DAY, undefined]);
  expect(clock.problem).toBe('jumped ahead by 24 hours, and the jump has since been undone');
  expect(await jump?.undone.promise).toBe(-DAY);
});

/** Member 1 of a cluster. All times are seconds by which a clock is ahead of the true time. */
function member(voters: readonly number[]) {
  const [truth, system] = [new ManualClock(), new ManualClock()];
  const clock = new CheckedClock(system, silentLogger);
  return {
    clock,
    set: (seconds: number) => void (system.micros = truth.micros + seconds * 1e6),
    pass: (millis: number) => [truth, system].forEach((one) => one.jump(millis)),
    hear: (id: number, seconds: number | null) => {
      if (seconds !== null) clock.take(id, truth.micros + seconds * 1e6);
      clock.compare(voters);
    },
    shows: () => (clock.nowMicros() - truth.micros) / 1e6,
  };
}

it.each<readonly [string, number, readonly (number | null)[], number]>([
  ['a minute ahead', 60, [0, 0], 60],
  ['more than a minute ahead', 61, [0, 0], 0],
  ['a minute behind', -60, [0, 0], -60],
  ['more than a minute behind', -61, [0, 0], 0],
  ['ahead of two that differ', DAY_SECONDS, [-5, 3], 3],
  ['right, beside a wrong one', 0, [DAY_SECONDS, 0], 0],
  ['between two wrong ones', 0, [DAY_SECONDS, -DAY_SECONDS], 0],
  ['one of two', DAY_SECONDS, [0], DAY_SECONDS],
  ['beside an older release', DAY_SECONDS, [0, null], DAY_SECONDS],
  ['contradicted by two of four', DAY_SECONDS, [0, 0, null], DAY_SECONDS],
  ['contradicted by two of five', DAY_SECONDS, [0, 0, null, DAY_SECONDS], DAY_SECONDS],
  ['contradicted by three of five', DAY_SECONDS, [0, 0, null, 0], 0],
])('a clock that is %s (%d s, the others %j) shows %d s', (_, own, others, shown) => {
  const { set, hear, shows } = member([1, ...others.map((__, i) => i + 2)]);
  set(own);
  for (const [i, seconds] of others.entries()) hear(i + 2, seconds);
  expect(shows()).toBe(shown);
});

it.each<readonly [string, number, readonly (number | null)[], readonly number[] | null]>([
  ['one of three agrees', 0, [60, null], null],
  ['one of three is later', 0, [61, null], [0, 61]],
  ['one of three is earlier', DAY_SECONDS, [0, null], [0, DAY_SECONDS]],
  ['two of three agree', DAY_SECONDS, [0, 0], null],
  ['all three differ', 0, [DAY_SECONDS, -DAY_SECONDS], [-DAY_SECONDS, DAY_SECONDS]],
  ['the other of two differs', 0, [-DAY_SECONDS], [-DAY_SECONDS, 0]],
  ['two of five agree, and one differs', 0, [0, DAY_SECONDS, null, null], [0, DAY_SECONDS]],
  ['three of five agree', 0, [0, DAY_SECONDS, 0, null], null],
  ['nobody was heard', DAY_SECONDS, [null, null], null],
])('if %s (%d s, the others %j), the time is in doubt between %j', (_, own, others, expected) => {
  const { clock, set, hear, shows } = member([1, ...others.map((__, i) => i + 2)]);
  set(own);
  for (const [i, seconds] of others.entries()) hear(i + 2, seconds);
  const secondsOf = (micros: number): number => (micros - clock.nowMicros()) / 1e6 + shows();
  const { doubt } = clock;
  expect(doubt && [secondsOf(doubt.earliest), secondsOf(doubt.latest)]).toEqual(expected);
});

it('learners and removed members do not count', () => {
  const { set, hear, shows } = member([1, 2, 3]);
  set(DAY_SECONDS);
  for (const id of [2, 4, 5]) hear(id, 0);
  expect(shows()).toBe(DAY_SECONDS);
});

it.each([
  ['a learner', [], 0],
  ['a member that was removed before', [4], DAY_SECONDS],
])('when %s becomes the fourth voter, forgetting %j, a wrong clock shows %d s', (_, removed, shown) => {
  const { clock, set, hear, shows } = member([1, 2, 3]);
  set(DAY_SECONDS);
  for (const id of [2, 3, 4]) hear(id, 0);
  clock.forget(removed);
  clock.compare([1, 2, 3, 4]);
  expect(shows()).toBe(shown);
});

it.each([DAY_SECONDS, -DAY_SECONDS])(
  'catches a jump of %d s at its first reading, long after the last answer',
  (jump) => {
    const { set, hear, pass, shows } = member([1, 2, 3]);
    for (const id of [2, 3]) hear(id, 0);
    pass(3_600_000);
    set(jump);
    expect(shows()).toBe(0);
  },
);

it('follows a correction of all clocks with the first answer', () => {
  const { set, hear, shows } = member([1, 2, 3]);
  for (const id of [2, 3]) hear(id, 0);
  set(DAY_SECONDS);
  hear(2, DAY_SECONDS);
  expect(shows()).toBe(DAY_SECONDS);
});

it('two clocks are a majority only if they are wrong at the same time', () => {
  const { hear, shows } = member([1, 2, 3]);
  for (const id of [2, 3]) hear(id, 0);
  hear(2, DAY_SECONDS);
  hear(3, DAY_SECONDS);
  expect(shows()).toBe(0);
  hear(2, DAY_SECONDS);
  expect(shows()).toBe(DAY_SECONDS);
});

it('a return that the majority outvotes changes no time', async () => {
  const { clock, set, hear, shows } = member([1, 2, 3]);
  set(DAY_SECONDS);
  for (const id of [2, 3]) hear(id, DAY_SECONDS);
  const { openJump: jump } = clock;
  set(0);
  expect([shows(), await jump?.undone.promise]).toEqual([DAY_SECONDS, 0]);
});
