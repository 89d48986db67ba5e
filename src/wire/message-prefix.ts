/**
 * What precedes each message of a call. Source: gRPC over HTTP/2, "Length-Prefixed-Message".
 */

/** One byte for the compression flag, and four for the length. */
export const PREFIX_BYTES = 5;
