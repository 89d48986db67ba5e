// The states by which clients choose a member.
import { expect, it } from 'vitest';
import { clusterInfo } from '../../../../src/grpc/kurrent/gossip.ts';
import type { ClusterAdmin } from '../../../../src/storage/ports/cluster-admin.ts';
import { ClusterInfo, MemberInfo_VNodeState as State } from '../../../../src/wire/gen/bigint/kurrent/v1/gossip.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

it('a client that prefers followers is not sent to a learner, which may be at another site', () => {
  const members = ['leader', 'voter', 'learner'].map((role, at) => ({ id: at + 1, role, clientAddress: `${role}:1` }));
  const admin = { status: () => ({ leaderId: 1, members }) } as unknown as ClusterAdmin;
  const info = ClusterInfo.decode(clusterInfo(admin, 'leader:1', new ManualClock()));
  expect(info.members.map(({ state }) => state)).toEqual([State.Leader, State.Follower, State.ReadOnlyReplica]);
});
