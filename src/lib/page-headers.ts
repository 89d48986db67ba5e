/**
 * The HTTP headers that only the page and its server use. Both import this file.
 */

/**
 * The page sets this header to `true` on requests that it polls, so the audit merges their entries.
 */
export const POLLING = 'graveyar-polling';

/** The name of the store, percent-encoded. It is a header because the login needs it too. */
export const STORE_NAME = 'graveyar-store-name';
