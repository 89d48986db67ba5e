/**
 * Reports certificates that cut a standby off from its primary, and what to copy. Open connections
 * outlast a change of the CA, so both sites look healthy until a member restarts. But members also
 * open a new connection to each other every few seconds, and report why it failed.
 *
 * Invariant: an error only chooses a condition, never a step.
 */
import { secretNames } from '../../resources/security.ts';
import type { ConditionState } from '../action.ts';
import type { ConfiguredMember, Observed } from '../observed.ts';

/** Returns how to make the sites trust each other. */
export function trustAdvice({ resource, certificates }: Observed): string {
  const { authority, certificate } = secretNames(resource.name);
  const { peers = certificate } = certificates?.status.move?.to ?? certificates?.status.secrets ?? {};
  if (peers !== certificate)
    return `put the CAs of both sites into ca.crt of the Secret in spec.tls.peers, at both sites`;
  return resource.standby === undefined || resource.status.clusterId !== undefined
    ? `copy tls.crt and tls.key of the Secret ${authority} to the standby's authority Secret`
    : `copy tls.crt and tls.key of the primary's authority Secret to the Secret ${authority}`;
}

/** Returns the condition Replicating if the handshake with one of these members fails, or null. */
export function handshakeFailure(observed: Observed, others: readonly ConfiguredMember[]): ConditionState | null {
  const failed = others.find(({ connectionErrorSubcode }) => connectionErrorSubcode === 'HANDSHAKE_FAILED');
  if (failed === undefined) return null;
  const message = `new connections to ${failed.name} at the other site fail: ${failed.connectionError ?? ''}. If the sites have different CAs, ${trustAdvice(observed)}`;
  return { status: 'False', reason: 'HandshakeFailed', message };
}
