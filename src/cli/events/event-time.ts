/**
 * The text of event times. They are printed as ISO 8601 in UTC, and read as people type them,
 * to the microsecond: further digits are dropped.
 */
import { parseDuration } from '../../runtime/config/duration.ts';
import { EXIT } from '../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../runtime/exit/failure.ts';
import { formatEventTime } from '../../lib/text/event-time.ts';
import { HOUR_MICROS, localOffset, localReadings } from '../../lib/text/local-time.ts';
import { microsOf, TIME } from '../../lib/text/parse-time.ts';
import type { TimeZone } from '../../lib/text/parse-time.ts';

export { formatEventTime };

/** Matches other forms in which day and month are clear: `2026/01/31`, and the output of `date`. */
const OTHER_TIME = /^\d{4}[/-]\d\d?[/-]\d|^(?=.*\b\d{4}\b).*\b(jan|feb|ma[ry]|apr|ju[nl]|aug|sep|oct|nov|dec)/i;
/** `date` prints each of these names for several zones. The numbers are offsets in hours. */
const SHARED_ZONES: Readonly<Record<string, readonly number[]>> = {
  CST: [-6, -5, 8],
  CDT: [-5, -4],
  PST: [-8, 8],
  IST: [1, 2, 5.5],
};
const SHARED_NAME = new RegExp(`(?<![a-z])(?:${Object.keys(SHARED_ZONES).join('|')})\\b`, 'i');
/** Matches an offset after the time of day, or an unambiguous zone name that `Date` knows. */
const CLEAR_ZONE = /:[\d.]+(?: *[ap]m)?(?: +\d{4})? *[+-]\d|(?<![a-z])(?:Z|UTC?|GMT|[EM][SD]T|PDT)\b/i;
const MONTHS = ['jan', 'feb', 'mar', 'apr', 'may', 'jun', 'jul', 'aug', 'sep', 'oct', 'nov', 'dec'];

/** The zone with this name or offset. Throws a usage error that names the flag. */
export function timeZoneOf(flag: string, name: string): TimeZone {
  try {
    // BST may be Britain or Bangladesh, and other abbreviations are as ambiguous.
    if (/^(?!UTC|GMT)[a-z]{3}$/i.test(name)) throw new RangeError('the abbreviation is ambiguous');
    const { timeZoneId } = new Temporal.ZonedDateTime(0n, name);
    return (micros) =>
      Temporal.Instant.fromEpochMilliseconds(Math.floor(micros / 1000)).toZonedDateTimeISO(timeZoneId)
        .offsetNanoseconds / 1000;
  } catch (cause) {
    throw new CommandFailure(`${flag}: "${name}" is not a zone like UTC, Europe/Berlin or +05:30`, EXIT.usage, {
      cause,
    });
  }
}

/**
 * Parses the time in a flag to microseconds since the epoch. As in JavaScript, a day alone begins
 * at midnight UTC, and a time without a zone is local. Throws a usage error that names the flag,
 * also for an ambiguous time.
 */
export function eventTimeOf(flag: string, text: string): number {
  const readings = readingsOf(text.trim()).filter((reading) => reading >= 0);
  const [time] = readings;
  if (time === undefined) {
    const forms = '2026-01-31 (from midnight UTC), "2026-01-31 13:45" (local time), 2026-01-31T13:45:00Z or "2h ago"';
    throw new CommandFailure(`${flag}: "${text}" is not a time like ${forms}`, EXIT.usage);
  }
  if (readings.length === 1) return time;
  const why = SHARED_NAME.test(text) ? 'several zones have that name' : 'local clocks are changed at that time';
  const choice = readings.map(formatEventTime).join(' or ');
  throw new CommandFailure(`${flag}: "${text}" is ambiguous, because ${why}: write ${choice}`, EXIT.usage);
}

/** Returns the time of a text like "2h ago", in microseconds, or null for any other text. */
export function relativeTimeOf(text: string, now: number): number | null {
  const ago = parseDuration(/^(.+) ago$/i.exec(text.trim())?.[1] ?? '');
  return ago === null ? null : Math.max(0, now - ago * 1000);
}

/** Returns the instants that the text may mean, in microseconds. NaN stands for an invalid one. */
function readingsOf(text: string): readonly number[] {
  const parts = TIME.exec(text)?.groups;
  if (parts !== undefined) {
    const time = microsOf(parts) ?? NaN;
    return parts['zone'] === undefined && parts['hour'] !== undefined ? localReadings(time) : [time];
  }
  if (!OTHER_TIME.test(text) || isBeyondMonth(text)) return [];
  // `Date` takes these names for American zones, even after an offset that says otherwise.
  const bare = text.replace(SHARED_NAME, '');
  if (CLEAR_ZONE.test(bare.replace(/\(.*\)/, ''))) return [Date.parse(bare) * 1000];
  const wall = Date.parse(`${bare} UTC`) * 1000;
  const offsets = SHARED_ZONES[SHARED_NAME.exec(text)?.[0].toUpperCase() ?? ''];
  if (offsets === undefined) return text.includes(':') ? localReadings(wall) : [Date.parse(text) * 1000];
  // `Date` reads the name as an American zone. That reading is taken if this machine has the same
  // offset.
  const american = Date.parse(text) * 1000;
  if (american + localOffset(american) === wall) return [american];
  return offsets.map((hours) => wall - hours * HOUR_MICROS);
}

/**
 * Returns whether one of the other forms names a day that its month lacks. `Date` would carry it
 * over.
 */
function isBeyondMonth(text: string): boolean {
  const day = /(?<![\d:+])(?:29|30|31)(?![\d:])/.exec(text)?.[0];
  // The year cannot be just any four digits, because those may be a zone.
  const year = /\b(?:19|[2-9]\d)\d\d\b/.exec(text)?.[0];
  const named = MONTHS.findIndex((name) => new RegExp(`\\b${name}`, 'i').test(text)) + 1;
  const month = /^\d{4}[/-](\d+)/.exec(text)?.[1] ?? named;
  return Number(day) > new Date(Date.UTC(Number(year), Number(month), 0)).getUTCDate();
}
