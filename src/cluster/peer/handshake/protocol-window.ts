/**
 * The versions of the peer protocol that a process speaks, from the oldest to the newest. Every
 * first frame states them, so that members of neighbouring releases understand each other during a
 * rolling upgrade.
 */
import { OLDEST_PROTOCOL_VERSION, PROTOCOL_VERSION } from '../limits.ts';

/** The fields of a first frame that state the window. */
export interface ProtocolWindow {
  /** The oldest version. */
  readonly protocolVersion: number;
  /** 0: the same as the oldest. Processes that speak a single version do not send it. */
  readonly newestVersion: number;
}

/** What this process speaks. */
export const OWN_WINDOW: ProtocolWindow = {
  protocolVersion: OLDEST_PROTOCOL_VERSION,
  newestVersion: PROTOCOL_VERSION,
};

/** Why two processes share no version; null when they do. */
export function windowProblem(caller: ProtocolWindow, own: ProtocolWindow = OWN_WINDOW): string | null {
  const theirs = versionsOf(caller);
  const ours = versionsOf(own);
  if (theirs.oldest <= ours.newest && ours.oldest <= theirs.newest) return null;
  return `the caller speaks ${textOf(theirs)} of the peer protocol, this member ${textOf(ours)}: update the older one`;
}

interface Versions {
  readonly oldest: number;
  readonly newest: number;
}

function versionsOf({ protocolVersion, newestVersion }: ProtocolWindow): Versions {
  return { oldest: protocolVersion, newest: Math.max(protocolVersion, newestVersion) };
}

function textOf({ oldest, newest }: Versions): string {
  return oldest === newest ? `version ${oldest}` : `versions ${oldest} to ${newest}`;
}
