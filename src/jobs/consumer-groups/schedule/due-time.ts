/**
 * Reads the due time of an event, and names the span of time in which it lies. Pure.
 *
 * Invariant: only spans are stored, and no reason quotes a value, because no erasure reaches them.
 */
import { dueFieldOf } from '../../../domain/due-at.ts';
import type { DueAt } from '../../../domain/due-at.ts';
import type { RecordedEvent } from '../../../domain/event.ts';
import { JsonPaths } from '../../../domain/query/json-paths.ts';
import { hasField } from '../../../domain/removal/erased-fields.ts';

export interface DueTime {
  /** In microseconds since the epoch. No event is due before it was created. */
  readonly micros: number;
  /** Why the event has no valid time. It is then due at once, and gets parked. */
  readonly problem?: string;
}

/** Returns null if the time was erased. */
export type DueTimeReader = (event: RecordedEvent) => DueTime | null;

/** All events of a span are read to find their order, so a longer one would delay the first. */
export const SPAN_MICROS = 2_000_000;
/** The end of the year 9999, which is the last time that the APIs can name. */
const LATEST_MICROS = 253_402_300_799_000_000;
const FORM = 'it must be a time with Z or an offset, such as "2030-01-31T12:00:00Z"';

const decoder = new TextDecoder();

/** Returns the number of the span in which a time lies. */
export function spanOf(micros: number): number {
  return Math.floor(micros / SPAN_MICROS);
}

/** Returns what reads the field of this setting. */
export function dueTimeReader(dueAt: DueAt): DueTimeReader {
  const { data, metadata = '', offsetMillis = 0 } = dueAt;
  const paths = new JsonPaths([data ?? metadata]);
  const field = dueFieldOf(dueAt);
  return (event) => {
    if (event.erased === true || hasField(event.erasedFields, field)) return null;
    const json = data === undefined ? event.metadata : event.data;
    const values: string[] = [];
    paths.some(
      json,
      0,
      json.length,
      (bytes, start, end) => values.push(decoder.decode(bytes.subarray(start, end))) > 1,
    );
    const time = values.length > 1 ? 'has several values' : parseTime(values[0]);
    if (typeof time === 'string') return { micros: event.createdAt, problem: `the due time ${field} ${time}; ${FORM}` };
    return { micros: Math.min(Math.max(time + offsetMillis * 1000, event.createdAt), LATEST_MICROS) };
  };
}

/** Returns microseconds, rounded up, or what is wrong with the text. */
function parseTime(text = 'null'): number | string {
  if (text === 'null') return 'is missing';
  try {
    return Number((Temporal.Instant.from(text).epochNanoseconds + 999n) / 1000n);
  } catch {
    return /^\d{4}-\d\d-\d\d(?:[T ][\d:.]+)?$/u.test(text) ? 'has no time zone' : 'is not a time';
  }
}
