/**
 * Parses times in the form of RFC 3339, to the microsecond: further digits are dropped. Pure.
 */
import { localReadings } from './local-time.ts';

/** These match RFC 3339, and the variants of it that ISO 8601 and SQL tools write. */
const DAY = /(?<year>\d{4})(?:-(?<month>\d\d)(?:-(?<day>\d\d))?)?/.source;
const CLOCK = /(?<hour>\d\d?):(?<minute>\d\d)(?::(?<second>\d\d)(?:[.,](?<fraction>\d+))?)?/.source;
const ZONE = /(?<zone>Z|UTC|GMT|(?<hours>[+-]\d\d)(?::?(?<minutes>\d\d)(?::(?<seconds>[0-5]\d))?)?)/.source;
/** Its groups are the input of {@link microsOf}. */
export const TIME = new RegExp(`^${DAY}(?:(?:T| +)${CLOCK} *${ZONE}?)?$`, 'i');

/**
 * Parses a time in a file to microseconds since the epoch. Returns null if the text is not a time
 * with a zone, or if the time is before 1970.
 */
export function parseEventTime(text: string): number | null {
  const parts = TIME.exec(text.trim())?.groups;
  return parts?.['zone'] === undefined ? null : microsOf(parts);
}

/** Returns the offset from UTC at a time. Both are in microseconds. */
export type TimeZone = (micros: number) => number;

/** What a time without a zone may mean in this zone, ascending. Empty if the time is invalid. */
export function readingsIn(text: string, zone: TimeZone): readonly number[] {
  const parts = TIME.exec(text.trim())?.groups;
  const wall = parts?.['day'] === undefined ? null : microsOf(parts);
  return (wall === null ? [] : localReadings(wall, zone)).filter((time) => time >= 0).sort((a, b) => a - b);
}

/**
 * A time without a zone is read as UTC. Returns null if the time does not exist, or is before 1970.
 */
export function microsOf(parts: Readonly<Record<string, string | undefined>>): number | null {
  const { year = '', month = '01', day = '01', hour, minute = '00', second = '00', fraction = '' } = parts;
  const { hours, minutes = '00', seconds = '00' } = parts;
  const date = `${year}-${month}-${day}`;
  // `Date` reads 30 February as 2 March.
  if (new Date(date).getUTCDate() !== Number(day)) return null;
  const offset = `${hours ?? '+00'}:${minutes}`;
  // `Date` takes no seconds in an offset.
  const offsetMillis = Number(seconds) * (offset.startsWith('-') ? -1000 : 1000);
  const time = Date.parse(`${date}T${(hour ?? '').padStart(2, '0')}:${minute}:${second}${offset}`) - offsetMillis;
  return time >= 0 ? time * 1000 + Number(fraction.padEnd(6, '0').slice(0, 6)) : null;
}
