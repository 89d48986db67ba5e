/**
 * What a server and the commands that start one must agree on.
 */

/** The message that a server logs when it begins to serve. */
export const SERVING_MESSAGE = 'serving';
