/**
 * Parses the numbers in the forms of consumer groups. Errors name the field by its label.
 */
import { parseDuration } from '../../../runtime/config/duration.ts';
import { parseCount } from '../core/format.ts';

/** Parses a whole number, which must be there. */
export function requiredCount(text: string, label: string): number {
  const count = parseCount(text, label);
  if (count === undefined) throw new Error(`${label} must be a whole number, but is empty`);
  return count;
}

/** Parses a duration, which must be there, into milliseconds. */
export function requiredMillis(text: string, label: string): number {
  const millis = parseDuration(text);
  if (millis === null) throw new Error(`${label} must be a duration with a unit, like 500ms, 30s or 1h`);
  return millis;
}
