/**
 * What a time without a zone means, for the CLI and the page. All values are in microseconds.
 */

export const HOUR_MICROS = 3_600_000_000;

/** `wall` is a local time, read as UTC. It has two readings if clocks repeat or skip it. */
export function localReadings(wall: number, offsetAt = localOffset): readonly number[] {
  const around = new Set([-24, 24].map((hours) => wall - offsetAt(wall + hours * HOUR_MICROS)));
  const real = [...around].filter((time) => time + offsetAt(time) === wall);
  return real.length === 1 ? real : [...around];
}

/** Returns the offset of the local zone from UTC at a time. */
export function localOffset(micros: number): number {
  return new Date(micros / 1000).getTimezoneOffset() * -60_000_000;
}
