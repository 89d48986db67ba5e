/**
 * How far a member is with the erasures that it carries out together. Pure.
 */
import { describeShare } from '../../lib/text/quantities.ts';

/** The bytes that a member rewrites. An erasure that came during this work is next. */
export interface ErasureWork {
  readonly doneBytes: number;
  /** An estimate. It is 0 until the member has found all erased events. */
  readonly totalBytes: number;
  /** An estimate, which is set while the work advances. */
  readonly secondsLeft?: number | undefined;
}

/** For example `1.2 GiB rewritten, 40 %, about 3 minutes left`. */
export function describeWork(
  { doneBytes, totalBytes, secondsLeft }: ErasureWork,
  sizeText: (bytes: number) => string,
): string {
  const share = totalBytes === 0 ? '' : `, ${describeShare(doneBytes, totalBytes, secondsLeft)}`;
  return `${sizeText(doneBytes)} rewritten${share}`;
}
