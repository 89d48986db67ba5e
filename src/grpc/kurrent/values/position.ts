/**
 * Converts positions. To clients, position 0 means "before the first event"; here, it is the first
 * event. So each of their positions is ours plus one. Commit and prepare position are always equal.
 */

/** A position in the form of the protocol's messages. */
export interface WirePosition {
  readonly commitPosition: bigint;
  readonly preparePosition: bigint;
}

/** The client's number for our position. */
export function writePosition(position: number): bigint {
  return BigInt(position + 1);
}

/** The same for both numbers of a position. */
export function wirePosition(position: number): WirePosition {
  const number = writePosition(position);
  return { commitPosition: number, preparePosition: number };
}

/** Our position for a client's. -1: before the first event. */
export function readPosition({ commitPosition }: WirePosition): number {
  return Number(commitPosition) - 1;
}
