/**
 * Durations as people write them: `250ms`, `1.5m`, `1h30m`, `30D`, `2 weeks`. A number without a
 * unit is rejected because it is ambiguous, and so are months. Independent of any setting.
 */
import { inLargestUnit, parseWithUnit } from './unit.ts';
import type { Units } from './unit.ts';

const DAY = 86_400_000;
const UNITS: Units = [
  { factor: 365 * DAY, symbol: null, typed: /^(y|years?)$/ },
  { factor: 7 * DAY, symbol: null, typed: /^(w|weeks?)$/ },
  { factor: DAY, symbol: 'd', typed: /^(d|days?)$/ },
  { factor: 3_600_000, symbol: 'h', typed: /^(h|hrs?|hours?)$/ },
  { factor: 60_000, symbol: 'm', typed: /^(m|mins?|minutes?)$/ },
  { factor: 1000, symbol: 's', typed: /^(s|secs?|seconds?)$/ },
  { factor: 1, symbol: 'ms', typed: /^(ms|msecs?|millis|milliseconds?)$/ },
];

/**
 * Parses a duration into milliseconds, a safe integer from 0. Its parts go from large units to
 * small ones. Returns null when the text is not a duration or not a whole number of milliseconds.
 */
export function parseDuration(text: string): number | null {
  if (text.trim() === '0') return 0;
  // `6M` may mean months. As minutes, a maximum age would remove nearly all events.
  if (/[\d\s]M(?![A-Za-z])/.test(text) && !/[hs]/i.test(text.replace(/years|weeks|days/gi, ''))) return null;
  let millis = 0;
  let previous = Infinity;
  for (const part of text.split(/(?<=[a-z])\s*(?=\d)/i)) {
    const amount = parseWithUnit(part, UNITS);
    if (amount === null || !amount.isWhole || amount.unit.factor >= previous) return null;
    millis += amount.value;
    previous = amount.unit.factor;
  }
  return Number.isSafeInteger(millis) ? millis : null;
}

/** Formats milliseconds for a flag or a file: `30d`. {@link parseDuration} reads it back. */
export function formatDuration(millis: number): string {
  return inLargestUnit(millis, UNITS).join('');
}

/** Like {@link parseDuration}, but the text may begin with a sign. */
export function parseOffset(text: string): number | null {
  const millis = parseDuration(text.replace(/^\s*[+-]/, ''));
  return millis !== null && /^\s*-/.test(text) ? -millis : millis;
}
