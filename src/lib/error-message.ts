/**
 * The text of whatever was thrown.
 */

/** Returns the message of an error. Any other value is converted to a string. */
export function errorMessage(thrown: unknown): string {
  return thrown instanceof Error ? thrown.message : String(thrown);
}
