// When the leader reports that a member has caught up and is healthy, on both sides of each limit.
import { describe, expect, it } from 'vitest';
import { MemberReports } from '../../../../src/cluster/membership/member-report.ts';
import type { MemberStatus } from '../../../../src/storage/ports/cluster-admin.ts';
import type { Applier } from '../../../../src/cluster/driver/applier.ts';
import { NO_CONFIGURATION } from '../../../../src/cluster/membership/configuration.ts';
import { BEHIND_MAX, clusterStatus } from '../../../../src/cluster/membership/cluster-status.ts';
import type { Quarantine } from '../../../../src/cluster/quarantine.ts';
import type { QuarantineKind } from '../../../../src/storage/ports/member-health.ts';
import { EMPTY_CONF_STATE } from '../../../../src/raft/messages.ts';
import { StateType } from '../../../../src/raft/ready.ts';
import type { ProgressStatus, Status } from '../../../../src/raft/status.ts';
import { ProgressState } from '../../../../src/raft/status.ts';
import { SOUND_REPORT } from '../../../support/cluster/member-report.ts';
import { stubDriver } from '../../../support/cluster/stub-driver.ts';

const LAST_INDEX = 5_000;

/** The status of member 2 according to member 1. `seen` is null if member 1 does not lead. */
function statusOf(
  seen: Partial<ProgressStatus> | null,
  active = true,
  lastIndex = LAST_INDEX,
  quarantine: QuarantineKind | null = null,
): MemberStatus | undefined {
  const members = [1, 2].map((id) => ({ id, name: `n${id}`, peerAddress: '', clientAddress: '' }));
  const progress = [
    { id: 1, match: lastIndex, state: ProgressState.Replicate },
    { id: 2, match: lastIndex, state: ProgressState.Replicate, ...seen },
  ];
  const leading = seen !== null;
  const driver = stubDriver({
    id: 1,
    leaderId: leading ? 1 : 2,
    leading,
    role: leading ? StateType.Leader : StateType.Follower,
    configuration: {
      ...NO_CONFIGURATION,
      clusterId: 'c',
      confState: { ...EMPTY_CONF_STATE, voters: [1, 2] },
      members,
    },
    applier: { appliedIndex: lastIndex, appliedEnd: 0 } as unknown as Applier,
    configurationDurable: true,
    isActive: () => active,
    status: () => ({ lastIndex, progress: leading ? progress : [] }) as unknown as Status,
  });
  const reports = new MemberReports(1, () => SOUND_REPORT);
  reports.take(2, { ...SOUND_REPORT, quarantine });
  const parts = {
    driver,
    reports,
    quarantine: { reason: null } as unknown as Quarantine,
  };
  return clusterStatus(parts, false).members.find(({ id }) => id === 2);
}

describe('a member', () => {
  it.each([
    ['with all entries', {}, true],
    ['that lacks the allowed number of entries', { match: LAST_INDEX - BEHIND_MAX }, true],
    ['that lacks one entry more', { match: LAST_INDEX - BEHIND_MAX - 1 }, false],
    ['that is receiving a snapshot', { state: ProgressState.Snapshot }, false],
    ['that missed a message', { state: ProgressState.Probe }, true],
  ])('%s: caught up and healthy is %o, %s', (_, seen, expected) => {
    expect(statusOf(seen)).toMatchObject({ caughtUp: expected, healthy: expected });
  });

  it('that has acknowledged no entry has not caught up, however short the log', () => {
    expect(statusOf({ match: 0 }, true, 10)).toMatchObject({ caughtUp: false, healthy: false });
    expect(statusOf({ match: 1 }, true, 10)).toMatchObject({ caughtUp: true, healthy: true });
  });

  it('that does not answer may have caught up, but is unhealthy', () => {
    expect(statusOf({}, false)).toMatchObject({ active: false, caughtUp: true, healthy: false });
  });

  it('that is quarantined is unhealthy, whatever its progress', () => {
    const quarantine = 'damaged';
    const expected = { caughtUp: true, healthy: false, quarantine };
    expect(statusOf({}, true, LAST_INDEX, quarantine)).toMatchObject(expected);
  });

  it('has a known status only on the leader', () => {
    expect(statusOf(null)).toMatchObject({ active: null, caughtUp: null, healthy: null, snapshotting: null });
  });
});
