/**
 * Prints event times as ISO 8601 in UTC. Pure.
 */

/** `micros` since the epoch, for example `2026-01-31T12:00:00.123456Z`. */
export function formatEventTime(micros: number): string {
  const text = new Date(Math.floor(micros / 1000)).toISOString();
  const rest = micros % 1000;
  return rest === 0 ? text : `${text.slice(0, -1)}${String(rest).padStart(3, '0')}Z`;
}
