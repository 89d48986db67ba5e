/**
 * The cluster port of a sole voter that has no disk space to start. It reports, and refuses every
 * change. The member counts as the leader, because no other member can be elected.
 */
import { beyondEnd } from '../../domain/beyond-end.ts';
import { membershipRefused } from '../../domain/errors.ts';
import { BUILD_VERSION } from '../../lib/build-info.ts';
import type { Clock } from '../../lib/clock.ts';
import { watchStatus } from '../../storage/ports/watch-status.ts';
import type { EventState } from '../../storage/state/event-state.ts';
import type {
  ClusterAdmin,
  ClusterStatus,
  ErasureStatus,
  MemberInfo,
  MemberStatus,
} from '../../storage/ports/cluster-admin.ts';
import type { DiskWatch } from '../disk/disk-watch.ts';
import { byName, shownDisk } from '../membership/cluster-status.ts';
import type { Configuration } from '../membership/configuration.ts';

export interface ReadOnlyAdminParts {
  readonly self: MemberInfo;
  readonly configuration: Configuration;
  readonly state: EventState;
  readonly disk: DiskWatch;
  readonly clock: Clock;
}

const UNCHANGING = { onChange: () => () => undefined };

/** Creates the port. Every change rejects with MEMBERSHIP_REFUSED. */
export function readOnlyAdmin(parts: ReadOnlyAdminParts): ClusterAdmin {
  const { self, clock } = parts;
  const leader = { leaderId: self.id, endpoint: self.clientAddress === '' ? null : self.clientAddress, self: true };
  const reason = `member ${self.name} is read-only until its disk has free space`;
  const refuse = (): Promise<never> => Promise.reject(membershipRefused(reason));
  const status = (): ClusterStatus => statusOf(parts);
  return {
    status,
    leader: () => leader,
    waitForLeader: () => Promise.resolve(leader),
    watch: (signal) => watchStatus({ status }, UNCHANGING, clock, signal),
    erasure: (position) => erasureOf(parts, position),
    bootstrap: refuse,
    addLearner: refuse,
    discard: refuse,
    heal: refuse,
    invite: refuse,
    rotateKey: refuse,
    promote: refuse,
    remove: refuse,
    replace: refuse,
    transferLeadership: refuse,
    // The only voter already leads, so there is nothing to request.
    setPriority: () => undefined,
    reclaim: () => {
      throw membershipRefused(reason);
    },
  };
}

function statusOf(parts: ReadOnlyAdminParts): ClusterStatus {
  const { self, configuration, state } = parts;
  const { appliedIndex, appliedEnd } = state;
  return {
    clusterId: configuration.clusterId,
    lineage: configuration.lineage,
    memberId: self.id,
    role: 'leader',
    term: state.appliedTerm,
    leaderId: self.id,
    lastIndex: appliedIndex,
    commitIndex: appliedIndex,
    appliedIndex,
    appliedEnd,
    newestEventAt: appliedEnd === 0 ? null : state.tail().lastCreatedAt,
    changing: false,
    quarantine: null,
    members: membersOf(parts),
  };
}

/** Learners get no answer from this process, so they are inactive. */
function membersOf({ self, configuration, state, disk }: ReadOnlyAdminParts): MemberStatus[] {
  const members = configuration.members.map((member): MemberStatus => {
    const isSelf = member.id === self.id;
    return {
      ...(isSelf ? self : member),
      role: isSelf ? 'leader' : 'learner',
      outgoing: false,
      active: isSelf,
      matchIndex: isSelf ? state.appliedIndex : null,
      snapshotting: false,
      caughtUp: isSelf,
      healthy: isSelf,
      quarantine: null,
      disk: isSelf ? shownDisk(disk.report) : null,
      version: isSelf ? BUILD_VERSION : undefined,
    };
  });
  return members.sort(byName);
}

function erasureOf(parts: ReadOnlyAdminParts, position: number): Promise<ErasureStatus> {
  const { self, state } = parts;
  if (position >= state.appliedEnd) return Promise.reject(beyondEnd(null, position, state.appliedEnd));
  const members = membersOf(parts).map(({ id, name }) => {
    const active = id === self.id;
    return { id, name, active, done: active && state.erasedThrough > position };
  });
  return Promise.resolve({ position, done: members.every(({ done }) => done), members });
}
