/**
 * Counts and durations in sentences, as people say and type them. Pure.
 */

const UNITS = [
  ['day', 86_400_000],
  ['hour', 3_600_000],
  ['minute', 60_000],
  ['second', 1_000],
] as const;

/** Returns a count with its noun: `1 event`, `2,500 events`. */
export function counted(count: number, one: string, many = `${one}s`): string {
  return `${count.toLocaleString('en-US')} ${count === 1 ? one : many}`;
}

/**
 * Formats milliseconds in the largest unit that fits exactly: `30 days`. Every flag accepts this
 * form.
 */
export function describeDuration(millis: number): string {
  const whole = Math.round(millis);
  const unit = UNITS.find(([, factor]) => whole >= factor && whole % factor === 0);
  if (unit === undefined) return `${whole} ms`;
  const [name, factor] = unit;
  return `${whole / factor} ${name}${whole === factor ? '' : 's'}`;
}

/** Rounds a time to minutes, hours or days, without its sign: `3 hours`. */
export function roughDuration(seconds: number): string {
  const minutes = Math.round(Math.abs(seconds) / 60);
  if (minutes < 120) return counted(minutes, 'minute');
  return minutes < 48 * 60 ? counted(Math.round(minutes / 60), 'hour') : counted(Math.round(minutes / 1440), 'day');
}

/** Formats an estimate: `about 3 hours left`. */
export function timeLeft(seconds: number): string {
  return seconds < 60 ? 'less than a minute left' : `about ${roughDuration(seconds)} left`;
}

/** Formats an estimate as the end of a phrase: `, about 3 hours left`. Without one, it is empty. */
export function timeLeftSuffix(seconds: number | undefined): string {
  return seconds === undefined ? '' : `, ${timeLeft(seconds)}`;
}

/** Says how far a long task is: `40 %, about 3 hours left`. */
export function describeShare(done: number, total: number, secondsLeft: number | undefined): string {
  return `${Math.floor((100 * done) / Math.max(1, done, total))} %${timeLeftSuffix(secondsLeft)}`;
}
