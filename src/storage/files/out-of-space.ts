/**
 * Tells whether an error of the file-system port means that there was no space.
 */

const CODES: ReadonlySet<unknown> = new Set(['ENOSPC', 'EDQUOT']);

/** Whether the error, or one of its causes, is a full disk or a used-up quota. */
export function isOutOfSpace(error: unknown): boolean {
  if (!(error instanceof Error)) return false;
  return ('code' in error && CODES.has(error.code)) || isOutOfSpace(error.cause);
}
