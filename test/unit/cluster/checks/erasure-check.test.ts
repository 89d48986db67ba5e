// Which members keep a leader from accepting another erasure.
import { describe, expect, it } from 'vitest';
import { refuseErasure } from '../../../../src/cluster/checks/erasure-check.ts';
import { MemberReports } from '../../../../src/cluster/membership/member-report.ts';
import { NO_CONFIGURATION } from '../../../../src/cluster/membership/configuration.ts';
import type { QuarantineKind } from '../../../../src/storage/ports/member-health.ts';
import { EMPTY_CONF_STATE } from '../../../../src/raft/messages.ts';
import type { Status } from '../../../../src/raft/status.ts';
import { SOUND_REPORT } from '../../../support/cluster/member-report.ts';
import { stubDriver } from '../../../support/cluster/stub-driver.ts';

const LIMIT = 1000;

/** What leader 1 says when member 2 is active, and 3 is not, and they hold so many bytes. */
function refusalWith([own, active, absent]: readonly number[], quarantine: QuarantineKind | null = null, share = 1) {
  const reportOf = (bytes = 0) => ({ ...SOUND_REPORT, erasures: { bytes, limit: LIMIT } });
  const reports = new MemberReports(1, () => reportOf(own));
  reports.take(2, { ...reportOf(active), quarantine });
  reports.take(3, reportOf(absent));
  const members = [1, 2, 3, 4].map((id) => ({ id, name: `n${id}`, peerAddress: '', clientAddress: '' }));
  const driver = stubDriver({
    id: 1,
    configuration: {
      ...NO_CONFIGURATION,
      confState: { ...EMPTY_CONF_STATE, voters: [1, 2, 3], learners: [4] },
      members,
    },
    status: () => ({ progress: [] }) as unknown as Status,
    isActive: (id) => id === 2 || id === 4,
  });
  return refuseErasure({ driver, reports }, share);
}

describe('an erasure', () => {
  it('does not depend on a quarantined member', () => {
    expect(refusalWith([0, LIMIT, 0], 'damaged')).toBeNull();
  });

  it('can be limited to a share', () => {
    expect(refusalWith([0, 749, 0], null, 0.75)).toBeNull();
    expect(refusalWith([0, 750, 0], null, 0.75)).toMatchObject({ details: { limit: 750 } });
  });

  it.each([
    ['is accepted below the limit everywhere', [LIMIT - 1, LIMIT - 1, LIMIT - 1], null],
    ['is refused when the leader holds too many', [LIMIT, 0, 0], 'n1'],
    ['is refused when a follower holds too many', [0, LIMIT, 0], 'n2'],
    ['does not depend on a member that is down', [0, 0, LIMIT], null],
  ])('%s', (_, bytes, member) => {
    const refusal = refusalWith(bytes);
    if (member === null) expect(refusal).toBeNull();
    else {
      expect(refusal).toMatchObject({ code: 'OVERLOADED', retryable: true, details: { limit: LIMIT } });
      expect(refusal?.message).toContain(`member ${member}`);
      expect(refusal?.message).toContain(`the limit is ${LIMIT}`);
    }
  });
});
