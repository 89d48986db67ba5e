/**
 * The times of imported events. The times of a store never go back and are never in the future, so
 * some must change. This file decides how, and records every change for the result. It does no I/O.
 */
import type { ProposedEvent } from '../../domain/event.ts';
import { limits } from '../../domain/limits.ts';
import { CommandFailure } from '../../runtime/exit/failure.ts';
import type { Clock } from '../../lib/clock.ts';
import { counted } from '../../lib/text/quantities.ts';
import { parseObject } from '../../lib/text/raw-members.ts';
import { EventLineError } from './event-line.ts';
import { formatEventTime } from '../../lib/text/event-time.ts';

/** The advice for an event that cannot have its time. */
const NEEDS_NEW_STORE =
  'event times never go back, so import into a new store before applications write to it; index definitions, consumer groups, users and backup checkpoints are events too, so if you need any before the import, start the new store with --await-import';

/** An event cannot have its time, so repeating the import into this store does not help. */
export class NeedsNewStore extends CommandFailure {
  constructor(problem: string) {
    super(`${problem}\n${NEEDS_NEW_STORE}`);
  }
}

/** The times that one event has changed. */
export interface TimeChange {
  /** The event that is newer than the ones after it, or in the future. */
  readonly cause: string;
  readonly time: string;
  readonly isFuture: boolean;
  events: number;
  secondsMax: number;
}

/** The changed times of an import. */
export interface TimeChanges {
  /** The number of events that have another time than in the source. */
  readonly retimed: number;
  /** The largest changes, in descending order. */
  readonly timeChanges: readonly TimeChange[];
}

const CHANGES_MAX = 10;
/** Concurrent writers move a time by less. A mistyped date moves it by more. */
const MOVE_MICROS_MAX = 3_600_000_000;
const ORIGINAL_TIME = 'originalCreatedAt';
const UNITS = { day: 86_400, hour: 3600, minute: 60 };

export class EventTimes {
  readonly #clock: Clock;
  /** The event with the latest time so far. No later event may get an earlier time. */
  #newest = { place: '', original: 0, time: 0 };
  /** The time that the last event has in the source. */
  #original = 0;
  #change: TimeChange | null = null;
  #changes: readonly TimeChange[];
  #retimed: number;

  /** `earlier` has the changes of the runs that this one continues. */
  constructor(clock: Clock, earlier: TimeChanges = { retimed: 0, timeChanges: [] }) {
    this.#clock = clock;
    this.#changes = earlier.timeChanges;
    this.#retimed = earlier.retimed;
  }

  get changes(): TimeChanges {
    const timeChanges = this.#changes.toSorted((a, b) => b.secondsMax - a.secondsMax).slice(0, CHANGES_MAX);
    return { retimed: this.#retimed, timeChanges };
  }

  /** Returns the time that the next event gets. `place` names the event in the result. */
  next(original: number, place: string): number {
    this.#original = original;
    // The first users of a store that awaits an import have the time 1.
    const possible = Math.max(1, Math.min(original, this.#clock.nowMicros()));
    if (possible > this.#newest.time) {
      this.#newest = { place, original, time: possible };
      this.#change = null;
    }
    const newest = this.#newest;
    if (newest.time === original) return original;
    if (this.#change === null) {
      const isFuture = newest.original > newest.time;
      this.#change = {
        cause: newest.place,
        time: formatEventTime(newest.original),
        isFuture,
        events: 0,
        secondsMax: 0,
      };
      this.#changes = [...this.changes.timeChanges, this.#change];
    }
    this.#retimed += 1;
    this.#change.events += 1;
    this.#change.secondsMax = Math.max(this.#change.secondsMax, Math.abs(newest.time - original) / 1e6);
    return newest.time;
  }

  /** Says why the time of the last event has moved too far. Returns null if it has not. */
  describeJump(): string | null {
    const { place, time, original } = this.#newest;
    if (Math.abs(time - this.#original) <= MOVE_MICROS_MAX) return null;
    const cause =
      time < this.#original
        ? "in the future by this machine's clock"
        : `before that of ${place}, ${formatEventTime(original)}, and event times never go back`;
    return `its time, ${formatEventTime(this.#original)}, is more than an hour ${cause}`;
  }
}

/** Describes the changes in lines for people. */
export function describeChanges({ retimed, timeChanges }: TimeChanges, isDryRun: boolean): string[] {
  if (retimed === 0) return [];
  const causes = timeChanges.map(({ cause, time, isFuture, events, secondsMax }) => {
    const [unit, seconds] = Object.entries(UNITS).find(([, length]) => secondsMax >= 2 * length) ?? [];
    const amount = seconds === undefined ? `${secondsMax} s` : counted(Math.ceil(secondsMax / seconds), unit ?? '');
    const why = isFuture ? "is in the future by this machine's clock" : 'is followed by older events';
    return `  ${cause} (${time}) ${why}, which shifts the time of ${counted(events, 'event')} by up to ${amount}`;
  });
  const verb = isDryRun ? 'would change' : 'changed';
  return [`${counted(retimed, 'time')} ${verb}, because event times never go back; the largest changes:`, ...causes];
}

/** Says why an event of this time cannot follow the newest event of the store. */
export function tooOld(time: number, newest: number): string {
  return `its time, ${formatEventTime(time)}, is before the newest event of the store, ${formatEventTime(newest)}`;
}

/**
 * Adds the time to the metadata, whose other text stays as it is. An erased event gets no content,
 * and the time from an earlier import stays. Throws EventLineError if the metadata cannot take it.
 */
export function withOriginalTime<T extends ProposedEvent>(event: T, time: number): T {
  // Decoding as Latin-1 preserves every byte, also of metadata that is not valid UTF-8.
  const given = Buffer.from(event.metadata).toString('latin1');
  const text = given === '' || given === 'null' ? '{}' : given;
  const members = parseObject(text);
  if (members === null) throw new EventLineError('--original-times needs metadata that is empty or a JSON object');
  if (ORIGINAL_TIME in members || ('erased' in event && event.erased === true)) return event;
  const member = `"${ORIGINAL_TIME}":"${formatEventTime(time)}"${Object.keys(members).length > 0 ? ',' : ''}`;
  const metadata = Buffer.from(text.replace('{', `{${member}`), 'latin1');
  const room = Math.min(limits.metadataBytes, limits.eventBytes - event.data.length);
  if (metadata.length > room) throw new EventLineError(`with --original-times, the metadata exceeds ${room} bytes`);
  return { ...event, metadata };
}
