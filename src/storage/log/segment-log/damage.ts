/**
 * The errors for a damaged or missing log. Knows the advice, not how damage is detected.
 */
import { StoreError } from '../../../domain/errors.ts';

/**
 * What to do about a damaged log. Truncating it by hand is not a solution, because it would lose
 * acknowledged writes.
 */
export const DAMAGE_ADVICE =
  'Do not truncate or delete log files: acknowledged writes would be lost. In a cluster, remove this member and let it ' +
  'rejoin with an empty data directory; for a single member, run "graveyar backup restore" into a new directory.';

/**
 * The error for a damaged log. `frame` is the number of the first affected frame, or null if
 * unknown.
 */
export function corrupt(
  path: string,
  offset: number,
  frame: number | null,
  problem: string,
): StoreError<'STORAGE_CORRUPT'> {
  const where = frame === null ? `at byte ${offset}` : `at byte ${offset}, frame ${frame}`;
  return new StoreError('STORAGE_CORRUPT', `${path} is damaged ${where}: ${problem}. ${DAMAGE_ADVICE}`, {
    path,
    advice: DAMAGE_ADVICE,
  });
}

/** The error for a directory that must contain a log but does not. */
export function logIsMissing(directory: string): StoreError<'STORAGE_CORRUPT'> {
  const message = `${directory} has no segment files, so the log is lost. ${DAMAGE_ADVICE}`;
  return new StoreError('STORAGE_CORRUPT', message, { path: directory, advice: DAMAGE_ADVICE });
}
