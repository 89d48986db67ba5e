/**
 * The error for damaged stored bytes. Knows no layout.
 */
import { isStoreError, StoreError } from '../../domain/errors.ts';

const ADVICE =
  'stop the server, run "graveyar check" on the data directory, and let this member rejoin its cluster, or run "graveyar backup restore" into a new directory';

/**
 * Returns a STORAGE_CORRUPT error. `place` names what was being read ("record at position 7"),
 * `reason` what is wrong with it.
 */
export function corruption(place: string, reason: string, cause?: unknown): StoreError<'STORAGE_CORRUPT'> {
  return new StoreError(
    'STORAGE_CORRUPT',
    `${place} is damaged: ${reason}; ${ADVICE}`,
    { path: place, advice: ADVICE },
    cause === undefined ? undefined : { cause },
  );
}

/**
 * Returns whether the error is evidence that stored bytes are wrong or lost. Any other error, such
 * as a failed system call, says nothing about the data.
 */
export function isDamage(error: unknown): error is StoreError<'STORAGE_CORRUPT'> {
  return isStoreError(error) && error.is('STORAGE_CORRUPT');
}

/** What was found, without the advice that the message ends with. */
export function findingOf(error: StoreError): string {
  if (!error.is('STORAGE_CORRUPT') || !error.message.endsWith(error.details.advice)) return error.message;
  return error.message.slice(0, -error.details.advice.length).replace(/[.;:,\s]+$/, '');
}

/** Like {@link findingOf}, for the message of a {@link corruption}. Other text stays as it is. */
export function withoutAdvice(message: string): string {
  return message.replace(`; ${ADVICE}`, '');
}
