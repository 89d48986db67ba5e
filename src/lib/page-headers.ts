/**
 * The HTTP headers that only the page and its server use. Both import this file.
 */

/** A request with the value `true` may be repeated again and again, so the audit merges it. */
export const POLLING = 'graveyar-polling';

/** The name of the store, percent-encoded. It is a header because the login needs it too. */
export const STORE_NAME = 'graveyar-store-name';
