/**
 * The server flags that connect the members of a chaos run to a cluster, and how to find the
 * leader. When those flags change, only this file needs to be adapted.
 */
import type { Member } from './member.ts';
import type { Host } from './network/network.ts';

/** The flags of a member of a static list; none for a single node. */
export function clusterFlags(
  name: string,
  host: Host,
  peerPort: number,
  all: readonly { readonly name: string; readonly peerAddress: string }[],
): string[] {
  if (all.length === 1) return [];
  const list = all.map((member) => `${member.name}=${member.peerAddress}`).join(',');
  return ['--name', name, ...peerFlags(host, peerPort), '--initial-members', list];
}

/** The flags of a member that joins `others` with the invitation in this file. */
export function joinFlags(
  name: string,
  host: Host,
  peerPort: number,
  others: readonly Member[],
  tokenFile: string,
): string[] {
  const list = others.map(({ peerAddress }) => peerAddress).join(',');
  return ['--name', name, ...peerFlags(host, peerPort), '--join', list, '--join-token-file', tokenFile];
}

/**
 * The flags for the address on which a member listens for clients, and the one at which they reach
 * it.
 */
export function clientFlags({ address, listen = address }: Host, port: number): string[] {
  // Members in network namespaces do not listen on loopback.
  const own = ['--host', listen, '--port', String(port), '--insecure'];
  return listen === address ? own : [...own, '--advertise-client', `${address}:${port}`];
}

function peerFlags({ address, listen = address }: Host, port: number): string[] {
  const own = ['--peer-host', listen, '--peer-port', String(port)];
  return listen === address ? own : [...own, '--advertise-peer', `${address}:${port}`];
}

/** The leader according to the members' logs. Null: none is known. */
export function leaderOf(members: readonly Member[]): Member | null {
  let leader: Member | null = null;
  for (const member of members) {
    if (member.leadsTerm !== null && member.leadsTerm > (leader?.leadsTerm ?? -1)) leader = member;
  }
  return leader;
}
