/**
 * Tells all views to load their data again.
 */

/** The name of the event on `document`. */
export const REFRESH = 'graveyar-refresh';

/** Makes all views load their data again. Call it after a change. */
export function refresh(): void {
  document.dispatchEvent(new Event(REFRESH));
}
