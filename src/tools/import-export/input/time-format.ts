/**
 * Rewrites the times whose form the user must name, because the text alone is ambiguous. Pure.
 */
import { formatEventTime } from '../../../lib/text/event-time.ts';

const DAY = /(?<day>\d\d?)/.source;
const MONTH = /(?<month>\d\d?|[a-z]{3,9})/.source;
const YEAR = /(?<year>\d{4}|\d\d)/.source;
const CLOCK = /(?:T|,? +)(?<hour>\d\d?)(?<rest>:[\d:.,]+)(?:\s*(?<half>[ap])m)?(?<zone>.*)/.source;
const MONTHS = 'january february march april may june july august september october november december'.split(' ');

/** Each function returns the time in the form of RFC 3339, or null if the text has another form. */
export const TIME_FORMATS = {
  'unix-seconds': unixTime(0),
  'unix-millis': unixTime(3),
  'unix-micros': unixTime(6),
  'unix-nanos': unixTime(9),
  'day-first': orderedDate(DAY, MONTH, YEAR),
  'month-first': orderedDate(MONTH, DAY, YEAR),
  'year-first': orderedDate(YEAR, MONTH, DAY),
};
export type TimeFormat = keyof typeof TIME_FORMATS;

/** The last `places` digits of a whole number are parts of a second. */
function unixTime(places: number): (text: string) => string | null {
  return (text) => {
    const [, whole, fraction = ''] = /^(\d{1,20})(?:\.(\d+))?$/.exec(text) ?? [];
    if (whole === undefined) return null;
    const micros = Number(BigInt(whole + fraction.padEnd(6, '0').slice(0, 6)) / 10n ** BigInt(places));
    // A larger number lies after the year 2255, so its unit is a smaller one.
    return Number.isSafeInteger(micros) ? formatEventTime(micros) : null;
  };
}

function orderedDate(...order: readonly string[]): (text: string) => string | null {
  const pattern = new RegExp(`^${order.join('(?:[-/.]|[.,]? )')}(?:${CLOCK})?$`, 'is');
  return (text) => {
    const { year, month = '', day = '', hour = '0', rest = ':00', half, zone = '' } = pattern.exec(text)?.groups ?? {};
    if (year === undefined || (half !== undefined && Number(hour) > 12)) return null;
    const hours = half === undefined ? hour : (Number(hour) % 12) + (half.toLowerCase() === 'p' ? 12 : 0);
    return `${dateOf(year, month, day)} ${hours}${rest}${zone}`;
  };
}

function dateOf(year: string, month: string, day: string): string {
  const number = Number(month) || MONTHS.findIndex((name) => name.startsWith(month.toLowerCase())) + 1;
  // Event times begin in 1970, so two digits tell the century.
  const century = Number(year) < 70 ? '20' : '19';
  return `${year.padStart(4, century)}-${String(number).padStart(2, '0')}-${day.padStart(2, '0')}`;
}
