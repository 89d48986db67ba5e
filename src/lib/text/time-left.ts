/**
 * Estimates how long a task will still take, from its mean rate so far. Pure.
 */

/** Returns words like `5 min left`. The work `done`, which must not be 0, has taken `millis`. */
export function timeLeft(millis: number, done: number, remaining: number): string {
  const seconds = (millis * remaining) / done / 1000;
  if (seconds < 120) return `${seconds.toFixed(0)} s left`;
  return seconds < 7200 ? `${(seconds / 60).toFixed(0)} min left` : `${(seconds / 3600).toFixed(1)} h left`;
}
