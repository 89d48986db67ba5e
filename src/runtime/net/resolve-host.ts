/**
 * Resolves host names as the system does (hosts file, DNS, search domains). Independent of
 * connections. It remembers the last answers, for the time when lookups fail or hang.
 *
 * Invariant: at most one lookup of a name is in flight. The system cannot cancel a lookup, and each
 * one blocks a thread that file operations need too. So callers that give up and ask again share
 * the lookup that is in flight.
 */
import { lookup } from 'node:dns/promises';
import { isIP } from 'node:net';
import type { Clock } from '../../lib/clock.ts';
import { dropOldest } from '../../lib/collections/drop-oldest.ts';
import { withDeadline } from '../../lib/flow/deadline.ts';

export const UNRESOLVED = 'the name has not been resolved yet';
/** The system asks a second name server after five seconds, and that one should get its turn. */
const LOOKUP_MILLIS = 10_000;
const FALLBACK_MILLIS = 500;
const NAMES_MAX = 256;

const inFlight = new Map<string, Promise<readonly string[]>>();
const lastKnown = new Map<string, readonly string[]>();

/**
 * At least one address, in the system's order of preference; an IP address resolves to itself.
 * Rejects with the system's error (ENOTFOUND, EAI_AGAIN), or after a deadline. With `mayFallBack`,
 * that `failure` comes with the last known addresses. The caller must check who answers there.
 */
export async function resolveHost(
  host: string,
  { clock, signal = new AbortController().signal }: { readonly clock: Clock; readonly signal?: AbortSignal },
  mayFallBack = false,
): Promise<{ readonly addresses: readonly string[]; readonly failure?: unknown }> {
  const known = mayFallBack ? lastKnown.get(host) : undefined;
  const millis = known === undefined ? LOOKUP_MILLIS : FALLBACK_MILLIS;
  const late = (): Error => new Error(UNRESOLVED);
  try {
    return { addresses: await withDeadline(clock, millis, signal, late, () => sharedLookup(host)) };
  } catch (failure) {
    if (known === undefined || signal.aborted) throw failure;
    return { addresses: known, failure };
  }
}

function sharedLookup(host: string): Promise<readonly string[]> {
  if (isIP(host) !== 0) return Promise.resolve([host]);
  let pending = inFlight.get(host);
  if (pending === undefined) {
    pending = lookup(host, { all: true })
      .then((found) => found.map(({ address }) => address))
      .then((addresses) => {
        lastKnown.delete(host);
        dropOldest(lastKnown.set(host, addresses), NAMES_MAX);
        return addresses;
      })
      .finally(() => inFlight.delete(host));
    inFlight.set(host, pending);
  }
  return pending;
}
