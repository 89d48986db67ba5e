// The note of an idle store, in the table of the CQL engine.
import { setImmediate } from 'node:timers/promises';
import { expect, it } from 'vitest';
import { DEFAULT_APPEND_OPTIONS } from '../../../../src/pipeline/append/append-options.ts';
import { EventClock } from '../../../../src/pipeline/append/event-clock.ts';
import type { ClusterAdmin } from '../../../../src/storage/ports/cluster-admin.ts';
import type { ClockNote } from '../../../../src/storage/ports/replicated-node.ts';
import { keepIdleTime } from '../../../../src/server/clock/idle-time.ts';
import { clockNoteIn } from '../../../../src/storage/cql/server/clock-note.ts';
import { silentLogger } from '../../../../src/runtime/telemetry/logger.ts';
import { memoryTables } from '../../../support/cql/memory-tables.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

const DAY_MILLIS = 86_400_000;
const STEP_MILLIS = 30 * DAY_MILLIS;
const NEWEST = new ManualClock().micros;

/** Starts on a day after the newest event, and idles. Returns the day that an event then gets. */
async function run(clockNote: ClockNote, day: number, idleDays = 0): Promise<number> {
  const clock = new ManualClock();
  clock.jump(day * DAY_MILLIS);
  const eventClock = new EventClock({ ...DEFAULT_APPEND_OPTIONS, clock, clockStepMillisMax: STEP_MILLIS });
  const node = { clockNote, admin: { status: () => ({ newestEventAt: NEWEST }) } as ClusterAdmin };
  const settings = { dataDirectory: '', maxClockStep: STEP_MILLIS };
  const stop = await keepIdleTime(settings, { node, eventClock, clock, logger: silentLogger });
  await setImmediate();
  clock.jump(idleDays * DAY_MILLIS);
  await setImmediate();
  await stop();
  return (eventClock.next(NEWEST) - NEWEST) / 1000 / DAY_MILLIS;
}

it.each([
  [130, 130],
  [131, 0],
])('after 100 idle days, a start on day %i gives events day %i', async (day, expected) => {
  const note = clockNoteIn(memoryTables(3).state);
  await run(note, 0, 100);
  expect(await run(note, day)).toBe(expected);
});

it.each([String(2 * NEWEST), 'damaged'])('the wrong note %s vouches for nothing, and is replaced', async (text) => {
  const note = clockNoteIn(memoryTables(3).state);
  await note.write(text);
  expect([await run(note, 40), await run(note, 20), await run(note, 40)]).toEqual([0, 20, 40]);
});

it('a note with a changed digit vouches for nothing, unless an earlier release has written it', async () => {
  const note = clockNoteIn(memoryTables(3).state);
  await run(note, 0, 100);
  const changed = (await note.read())?.replace(/^\d+/, String(NEWEST + 400 * DAY_MILLIS * 1000)) ?? '';
  await note.write(changed);
  expect(await run(note, 400)).toBe(0);
  await note.write(changed.trim());
  expect(await run(note, 400)).toBe(400);
});
