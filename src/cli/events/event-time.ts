/**
 * The text of event times. They are printed as ISO 8601 in UTC, and read as people type them,
 * to the microsecond: further digits are dropped.
 */
import { EXIT } from '../../exit/exit-code.ts';
import { CommandFailure } from '../../exit/failure.ts';

export { formatEventTime } from '../../lib/text/event-time.ts';

/** RFC 3339, and what ISO 8601 and SQL tools leave out of it or write differently. */
const DAY = /(?<year>\d{4})(?:-(?<month>\d\d)(?:-(?<day>\d\d))?)?/.source;
const CLOCK = /(?<hour>\d\d?):(?<minute>\d\d)(?::(?<second>\d\d)(?:[.,](?<fraction>\d+))?)?/.source;
const ZONE = /(?<zone>Z|UTC|GMT|(?<hours>[+-]\d\d)(?::?(?<minutes>\d\d))?)/.source;
const TIME = new RegExp(`^${DAY}(?:(?:T| +)${CLOCK} *${ZONE}?)?$`, 'i');
/** Other forms that leave no doubt about day and month: `2026/01/31`, and the output of `date`. */
const OTHER_TIME = /^\d{4}[/-]\d\d?[/-]\d|^(?=.*\b\d{4}\b).*\b(jan|feb|ma[ry]|apr|ju[nl]|aug|sep|oct|nov|dec)/i;
const MONTHS = ['jan', 'feb', 'mar', 'apr', 'may', 'jun', 'jul', 'aug', 'sep', 'oct', 'nov', 'dec'];

/**
 * Microseconds since the epoch, for a time in a file. Null: the text is not a time with its zone,
 * or before 1970.
 */
export function parseEventTime(text: string): number | null {
  const parts = TIME.exec(text.trim())?.groups;
  return parts?.['zone'] === undefined ? null : microsOf(parts);
}

/**
 * Microseconds since the epoch. As in JavaScript, a day alone begins at midnight UTC, and a time
 * without a zone is local. Throws a usage error that names the flag.
 */
export function eventTimeOf(flag: string, text: string): number {
  const parts = TIME.exec(text.trim())?.groups;
  const other = OTHER_TIME.test(text) && !isBeyondMonth(text) ? Date.parse(text) * 1000 : NaN;
  const time = parts === undefined ? other : microsOf(parts);
  if (time !== null && time >= 0) return time;
  const forms = '2026-01-31 (from midnight UTC), "2026-01-31 13:45" (local time) or 2026-01-31T13:45:00Z';
  throw new CommandFailure(`${flag}: "${text}" is not a time like ${forms}`, EXIT.usage);
}

/** Whether one of the other forms names a day that its month lacks. `Date` would carry it over. */
function isBeyondMonth(text: string): boolean {
  const day = /(?<![\d:+])(?:29|30|31)(?![\d:])/.exec(text)?.[0];
  // Not any four digits, which may be a zone.
  const year = /\b(?:19|[2-9]\d)\d\d\b/.exec(text)?.[0];
  const named = MONTHS.findIndex((name) => new RegExp(`\\b${name}`, 'i').test(text)) + 1;
  const month = /^\d{4}[/-](\d+)/.exec(text)?.[1] ?? named;
  return Number(day) > new Date(Date.UTC(Number(year), Number(month), 0)).getUTCDate();
}

/** Null: the time does not exist, or is before 1970. */
function microsOf(parts: Readonly<Record<string, string | undefined>>): number | null {
  const { year = '', month = '01', day = '01', hour, minute = '00', second = '00', fraction = '' } = parts;
  const { zone, hours, minutes = '00' } = parts;
  const date = `${year}-${month}-${day}`;
  // `Date` reads 30 February as 2 March.
  if (new Date(date).getUTCDate() !== Number(day)) return null;
  const isLocal = zone === undefined && hour !== undefined;
  const offset = isLocal ? '' : `${hours ?? '+00'}:${minutes}`;
  const time = Date.parse(`${date}T${(hour ?? '').padStart(2, '0')}:${minute}:${second}${offset}`);
  return time >= 0 ? time * 1000 + Number(fraction.padEnd(6, '0').slice(0, 6)) : null;
}
