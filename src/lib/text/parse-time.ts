/**
 * The grammar of times that imports and searches share. Each caller has its own rule for a time
 * without a zone. Where the result is in microseconds, further digits are dropped. Pure.
 */
import { localReadings } from './local-time.ts';

/** These match RFC 3339, and the variants of it that ISO 8601 and SQL tools write. */
const DAY = /(?<year>\d{4})(?:-(?<month>\d\d)(?:-(?<day>\d\d))?)?/.source;
const CLOCK = /(?<hour>\d\d?):(?<minute>\d\d)(?::(?<second>\d\d)(?:[.,](?<fraction>\d+))?)?/.source;
const ZONE = /(?<zone>Z|UTC|GMT|(?<hours>[+-]\d\d)(?::?(?<minutes>\d\d)(?::(?<seconds>[0-5]\d))?)?)/.source;
/** Its groups are the input of {@link microsOf}. */
export const TIME = new RegExp(`^${DAY}(?:(?:T| +)${CLOCK} *${ZONE}?)?$`, 'i');

type TimeParts = Readonly<Record<string, string | undefined>>;

/**
 * Data may also have dates like 2026/01/31. {@link TIME} lacks this form, because in a flag such a
 * day begins at local midnight.
 */
function partsOf(text: string): TimeParts | undefined {
  return TIME.exec(text.trim().replace(/^(\d{4})\/(\d\d)\//, '$1-$2-'))?.groups;
}

/**
 * Returns the whole seconds since the epoch, which may be negative, and all digits of the fraction.
 * A time without a zone is read as UTC. Returns null unless the text names a day that exists.
 */
export function instantOf(text: string): { readonly seconds: number; readonly fraction: string } | null {
  const parts = partsOf(text);
  if (parts?.['day'] === undefined) return null;
  const seconds = secondsOf(parts);
  return Number.isNaN(seconds) ? null : { seconds, fraction: parts['fraction'] ?? '0' };
}

/**
 * Parses a time in a file to microseconds since the epoch. Returns null if the text is not a time
 * with a zone, or if the time is before 1970.
 */
export function parseEventTime(text: string): number | null {
  const parts = partsOf(text);
  return parts?.['zone'] === undefined ? null : microsOf(parts);
}

/** Returns the offset from UTC at a time. Both are in microseconds. */
export type TimeZone = (micros: number) => number;

/** What a time without a zone may mean in this zone, ascending. Empty if the time is invalid. */
export function readingsIn(text: string, zone: TimeZone): readonly number[] {
  const parts = partsOf(text);
  const wall = parts?.['day'] === undefined ? null : microsOf(parts);
  return (wall === null ? [] : localReadings(wall, zone)).filter((time) => time >= 0).sort((a, b) => a - b);
}

/**
 * A time without a zone is read as UTC. Returns null if the time does not exist, or is before 1970.
 */
export function microsOf(parts: TimeParts): number | null {
  const { fraction = '' } = parts;
  const seconds = secondsOf(parts);
  return seconds >= 0 ? seconds * 1e6 + Number(fraction.padEnd(6, '0').slice(0, 6)) : null;
}

/** Returns the whole seconds since the epoch, or NaN if the time does not exist. */
function secondsOf(parts: TimeParts): number {
  const { year = '', month = '01', day = '01', hour, minute = '00', second = '00' } = parts;
  const { hours, minutes = '00', seconds = '00' } = parts;
  const date = `${year}-${month}-${day}`;
  // `Date` reads 30 February as 2 March.
  if (new Date(date).getUTCDate() !== Number(day)) return NaN;
  const offset = `${hours ?? '+00'}:${minutes}`;
  // `Date` takes no seconds in an offset.
  const offsetMillis = Number(seconds) * (offset.startsWith('-') ? -1000 : 1000);
  const time = Date.parse(`${date}T${(hour ?? '').padStart(2, '0')}:${minute}:${second}${offset}`) - offsetMillis;
  return time / 1000;
}
