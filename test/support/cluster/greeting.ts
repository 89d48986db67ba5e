/**
 * How members greet each other on in-memory networks. Keys are compared instead of proven;
 * everything else follows src/cluster/peer.
 */
import type { TransportReceivers, TransportSelf } from '../../../src/cluster/transport.ts';
import { isSameCluster } from '../../../src/cluster/membership/cluster-secrets.ts';

/** A member's end of a connection, as others reach it. */
export interface GreetedEnd {
  readonly receivers: TransportReceivers;
  readonly self: () => TransportSelf;
}

/**
 * Returns null when the member `id` at `target` accepts messages from `self`, otherwise the reason.
 * A configured member without a cluster is first offered to join it.
 */
export async function greet(self: TransportSelf, target: GreetedEnd, id: number): Promise<string | null> {
  const refusal = refusalOf(self, target, id);
  if (refusal !== 'without a cluster' || self.credentials === null) return refusal;
  if (!self.introduction.knownIds.includes(id)) return refusal;
  await target.receivers.adoption.adopt(self.credentials);
  return refusalOf(self, target, id);
}

/** Likewise, but synchronous and without an offer. */
export function refusalOf({ introduction, credentials }: TransportSelf, target: GreetedEnd, id: number): string | null {
  const theirs = target.self();
  if (theirs.introduction.member.id !== id) return 'another member';
  if (introduction.member.id === id) return 'itself';
  if (credentials === null) return 'the caller has no cluster';
  if (theirs.credentials === null) return 'without a cluster';
  return isSameCluster(credentials, theirs.credentials) ? null : 'another cluster';
}
