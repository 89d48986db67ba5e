/**
 * Subcodes name those causes of an error on which a program acts, so that it need not read the
 * message. They travel beside the code, to clients and to other members. Pure.
 */

export type Subcode =
  /** A change of a consumer group has ended its consumers. The member is sound. */
  | 'GROUP_CHANGED'
  /** A connection to a member has failed at TLS, or because of a certificate. */
  | 'HANDSHAKE_FAILED'
  /** The process that should be added to a cluster is a member of another one. */
  | 'OTHER_CLUSTER'
  /** An imported event is older than the newest event of the store. */
  | 'TIME_BEFORE_NEWEST'
  /** The server cannot use the key with which it seals the secrets of webhooks. */
  | 'WEBHOOK_KEY_UNUSABLE';

/** Errors of any class can have a subcode, and their public fields stay as they are. */
const subcodes = new WeakMap<Error, string>();

/** Gives the error a subcode, and returns the error. */
export function withSubcode<E extends Error>(error: E, subcode: Subcode): E {
  return withReceivedSubcode(error, subcode);
}

/** Like {@link withSubcode}. Most errors have no subcode, and a newer sender may have others. */
export function withReceivedSubcode<E extends Error>(error: E, subcode: string | undefined): E {
  if (subcode !== undefined) subcodes.set(error, subcode);
  return error;
}

/** Returns the subcode of the error, or else that of its cause. */
export function subcodeOf(error: unknown): string | undefined {
  // The causes of an application's error may form a cycle.
  const seen = new Set<Error>();
  for (let next = error; next instanceof Error && !seen.has(next); next = next.cause) {
    if (subcodes.has(next)) return subcodes.get(next);
    seen.add(next);
  }
  return undefined;
}

/** Returns whether the error or its cause has this subcode. */
export function hasSubcode(error: Error, wanted: Subcode): boolean {
  return subcodeOf(error) === wanted;
}
