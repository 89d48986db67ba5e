/**
 * Converts times. Clients count ticks of 100 ns since 1970.
 */

/** The ticks of a time in microseconds, as digits: they exceed the safe integers. */
export function ticks(micros: number): string {
  return micros === 0 ? '0' : `${micros}0`;
}

/** Converts microseconds since the epoch to a google.protobuf.Timestamp. */
export function timestampOf(micros: number): { seconds: bigint; nanos: number } {
  return { seconds: BigInt(Math.floor(micros / 1_000_000)), nanos: (micros % 1_000_000) * 1000 };
}
