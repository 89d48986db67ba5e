/**
 * Subcodes name those causes of an error on which a program acts, so that it need not read the
 * message. They travel beside the code, to clients and to other members. Pure.
 *
 * Invariant: a message with a subcode keeps the words in {@link RELEASED_WORDS}, because releases
 * before 0.8.0 search for them.
 */

/** Each subcode, with the words by which releases before 0.8.0 send and recognize its cause. */
const RELEASED_WORDS = {
  /** A change of a consumer group has ended its consumers. The member is sound. */
  GROUP_CHANGED: /: connect again$/,
  /** A connection to a member has failed at TLS, or because of a certificate. */
  HANDSHAKE_FAILED: /TLS handshake|certificate/,
  /** The process that should be added to a cluster is a member of another one. */
  OTHER_CLUSTER: /another cluster/,
  /** An imported event is older than the newest event of the store. */
  TIME_BEFORE_NEWEST: /newest/,
  /** The server cannot use the key with which it seals the secrets of webhooks. */
  WEBHOOK_KEY_UNUSABLE: /the server cannot use its/,
} as const;

export type Subcode = keyof typeof RELEASED_WORDS;

/** Errors of any class can have a subcode, and their public fields stay as they are. */
const subcodes = new WeakMap<Error, string>();

/** Gives the error a subcode, and returns the error. */
export function withSubcode<E extends Error>(error: E, subcode: Subcode): E {
  return withReceivedSubcode(error, subcode);
}

/** Like {@link withSubcode}. An older sender has no subcode, and a newer one may have others. */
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

/** Returns whether the error has this subcode or, if it has none, the released words for it. */
export function hasSubcode(error: Error, wanted: Subcode): boolean {
  return reportsSubcode({ message: error.message, subcode: subcodeOf(error) }, wanted);
}

/** An error as plain data, such as a part of a status. */
export interface ReportedError {
  readonly message: string;
  readonly subcode?: string | undefined;
}

/** Like {@link hasSubcode}, for a reported error. */
export function reportsSubcode({ message, subcode }: ReportedError, wanted: Subcode): boolean {
  return subcode === undefined ? RELEASED_WORDS[wanted].test(message) : subcode === wanted;
}
