/**
 * Decides at the start which addresses a member may announce. A member that has moved often still
 * has its old address in `--initial-members`, so the address on which it listens is a fallback.
 *
 * Invariants: `--advertise-peer` is always obeyed. The fallback never changes which members the
 * certificate of this member lets in.
 */
import type { PeerCertificate } from 'node:tls';
import type { MemberAddresses } from '../cluster/member-options.ts';
import { certificateProblem, clusterWildcard } from '../cluster/peer/handshake/member-certificate.ts';
import { clientAddressOf, peerAddressOf, peerHostOf, peerPortOf } from '../runtime/config/advertised.ts';
import type { Settings } from '../runtime/config/settings.ts';
import { isEverywhere, isLoopback, parseHostPort, printHostPort } from '../runtime/net/host-port.ts';

/**
 * Returns one or two pairs of addresses, in the order in which to try them. If the member
 * certificate covers none of them, the result is the address that the settings name.
 */
export function memberAddresses(
  settings: Settings,
  certificate: PeerCertificate | null,
): readonly [MemberAddresses, MemberAddresses?] {
  const at = (peerAddress: string): MemberAddresses => ({
    peerAddress,
    clientAddress: clientAddressOf({ ...settings, advertisePeer: peerAddress }),
  });
  const listed = at(peerAddressOf(settings));
  const listedHost = peerHostIn(listed);
  const host = isEverywhere(peerHostOf(settings)) ? listedHost : peerHostOf(settings);
  const listening = at(printHostPort({ host, port: peerPortOf(settings) }));
  if (settings.advertisePeer !== null || listening.peerAddress === listed.peerAddress) return [listed];
  // Members on other machines would connect to themselves.
  if (isLoopback(host) && !isLoopback(listedHost)) return [listed];
  if (certificate === null) return [listed, listening];
  const isSameCluster = clusterWildcard(certificate, host) === clusterWildcard(certificate, listedHost);
  if (!isSameCluster || certificateProblem(certificate, host) !== null) return [listed];
  return certificateProblem(certificate, listedHost) === null ? [listed, listening] : [listening];
}

/** The host at which other members reach the member. */
export function peerHostIn({ peerAddress }: MemberAddresses): string {
  return parseHostPort(peerAddress)?.host ?? '';
}
