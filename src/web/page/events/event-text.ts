/**
 * Events and their times as text. Pure, and independent of the DOM.
 */
import { age, localTime, measured } from '../core/format.ts';
import type { StoredEvent } from '../core/shapes.ts';

/** A row shows at most this many characters, and this many of them before a match. */
const EXCERPT_LENGTH = 240;
const LEAD_LENGTH = 40;
const UNITS = [
  ['d', 86_400_000],
  ['h', 3_600_000],
  ['min', 60_000],
  ['s', 1_000],
] as const;

/** Formats a time in the browser's time zone: `2026-12-01 10:00:00.123`. */
export function exactTime(time: string): string {
  return localTime(time) + new Date(time).toISOString().slice(-5, -1);
}

/** Formats a time relative to now, such as `3 hours ago`. Clocks may differ by a few seconds. */
export function relativeTime(time: string, now: number): string {
  const millis = now - Date.parse(time);
  if (Math.abs(millis) < 5_000) return 'just now';
  return millis < 0 ? `in ${age(-millis)}` : `${age(millis)} ago`;
}

/** Formats the time between two events, such as `1.25 s`. */
export function duration(millis: number): string {
  const [unit, factor] = UNITS.find(([, one]) => millis >= one) ?? ['ms', 1];
  return `${measured(millis / factor)} ${unit}`;
}

/** Splits a text at the sought text, whatever its case. The parts at odd indexes are matches. */
export function splitAt(text: string, sought: string): string[] {
  if (sought === '') return [text];
  return text.split(new RegExp(`(${sought.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&')})`, 'iu'));
}

/** Returns whether a text contains the sought text, whatever its case. */
export function contains(text: string, sought: string): boolean {
  return splitAt(text, sought).length > 1;
}

/** Returns the part of a text around its first match, or else its start. */
export function excerpt(text: string, sought: string, isCut: boolean): string {
  const [before = '', match] = splitAt(text, sought);
  const start = match === undefined || before.length < 2 * LEAD_LENGTH ? 0 : before.length - LEAD_LENGTH;
  const end = start + EXCERPT_LENGTH;
  const part = text.slice(start, end).toWellFormed().replace(/\s+/g, ' ');
  return `${start > 0 ? '…' : ''}${part}${isCut || end < text.length ? '…' : ''}`;
}

/** Returns whether a text is valid JSON. */
export function isJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

/** Writes an event with the fields of the HTTP API. JSON in it stays exactly as it is stored. */
export function eventJson(event: StoredEvent): string {
  const members = Object.entries(event).map(([name, value]) =>
    name.endsWith('Text') && typeof value === 'string' && isJson(value)
      ? `  "${name.slice(0, -'Text'.length)}": ${value}`
      : `  "${name}": ${JSON.stringify(value)}`,
  );
  return `{\n${members.join(',\n')}\n}`;
}
