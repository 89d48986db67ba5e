/**
 * Converts times. Clients count ticks of 100 ns since 1970.
 */

/** The ticks of a time in microseconds, as digits: they exceed the safe integers. */
export function ticks(micros: number): string {
  return micros === 0 ? '0' : `${micros}0`;
}
