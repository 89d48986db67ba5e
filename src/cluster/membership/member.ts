/**
 * Describes the members of a cluster, beyond what the Raft core knows about them.
 */
import type { MemberInfo } from '../../storage/ports/cluster-admin.ts';

/**
 * The most members that a cluster may have, learners included. Members tell each other who they
 * are, in messages of limited size.
 */
export const MEMBERS_MAX = 64;

/** How a process introduces itself on the peer port, whether or not it belongs to a cluster. */
export interface Introduction {
  readonly member: MemberInfo;
  /**
   * Random text, created at each start. Distinguishes two processes that claim to be the same
   * member.
   */
  readonly startId: string;
  /** Null: it belongs to no cluster yet. */
  readonly clusterId: string | null;
  /**
   * Names of the static list it was started with, sorted; empty without one. The lists of first
   * members must be equal.
   */
  readonly initialMembers: readonly string[];
  /** Ids of the members in the configuration that it has applied; empty without a cluster. */
  readonly knownIds: readonly number[];
  /** What it can apply; see src/domain/feature-level.ts. */
  readonly featureLevel: number;
}

/** Whether both describe a member in the same way. */
export function isDescribedAs(one: MemberInfo, other: MemberInfo): boolean {
  const { id, name, peerAddress, clientAddress } = other;
  return one.id === id && one.name === name && one.peerAddress === peerAddress && one.clientAddress === clientAddress;
}
