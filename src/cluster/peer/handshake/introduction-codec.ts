/**
 * Encodes and decodes introductions. Received ones are validated, because they are shown to people,
 * stored on disk, and used as addresses to connect to.
 */
import type { MemberInfo } from '../../../storage/ports/cluster-admin.ts';
import type { Introduction } from '../../membership/member.ts';
import { FIRST_LEVEL } from '../../../domain/feature-level.ts';
import { invalidArgument, validateText } from '../../../domain/validate/validate-text.ts';
import type { Member } from '../../../wire/gen/graveyar/raft/v1/peer.ts';
import type { Introduction as IntroductionMessage } from '../../../wire/gen/graveyar/raft/v1/peer.ts';

/** Maximum length of a member's name and of a cluster's id, in bytes. */
const NAME_MAX = 63;
/** Maximum length of a DNS name with a port, in bytes. */
const ADDRESS_MAX = 260;
const MEMBERS_MAX = 100;

/** Converts an introduction to its message. */
export function toIntroductionMessage(introduction: Introduction): IntroductionMessage {
  const { member, clusterId, initialMembers, knownIds, featureLevel } = introduction;
  return {
    member: { ...member },
    clusterId: clusterId ?? '',
    initialMembers: [...initialMembers],
    knownIds: [...knownIds],
    featureLevel,
  };
}

/** Throws INVALID_ARGUMENT. */
export function toIntroduction(message: IntroductionMessage | undefined): Introduction {
  if (message === undefined) throw invalidArgument('introduction', 'must be set');
  const { member, clusterId, initialMembers, knownIds, featureLevel } = message;
  if (initialMembers.length > MEMBERS_MAX || knownIds.length > MEMBERS_MAX) {
    throw invalidArgument('initial_members', 'names too many members', `at most ${MEMBERS_MAX}`);
  }
  validateText(clusterId, 0, NAME_MAX, () => 'cluster_id');
  for (const name of initialMembers) validateText(name, 1, NAME_MAX, () => 'initial_members');
  // Only greetings contain it.
  const startId = '';
  return {
    member: toMember(member),
    startId,
    clusterId: clusterId === '' ? null : clusterId,
    initialMembers,
    knownIds,
    featureLevel: Math.max(FIRST_LEVEL, featureLevel),
  };
}

/** Throws INVALID_ARGUMENT. */
export function toMember(message: Member | undefined): MemberInfo {
  if (message === undefined) throw invalidArgument('member', 'must be set');
  const { id, name, peerAddress, clientAddress } = message;
  if (id === 0) throw invalidArgument('member.id', 'must be set');
  validateText(name, 1, NAME_MAX, () => 'member.name');
  validateText(peerAddress, 0, ADDRESS_MAX, () => 'member.peer_address');
  validateText(clientAddress, 0, ADDRESS_MAX, () => 'member.client_address');
  return { id, name, peerAddress, clientAddress };
}
