// What members report to each other about themselves.
import { describe, expect, it } from 'vitest';
import { MemberReports } from '../../../../src/cluster/membership/member-report.ts';
import { SOUND_REPORT } from '../../../support/cluster/member-report.ts';

describe('the reports of members', () => {
  it('are the newest of each other member, and this member as it is now', () => {
    let quarantine: 'damaged' | null = null;
    const reports = new MemberReports(1, () => ({ ...SOUND_REPORT, quarantine }));
    expect([reports.of(1), reports.of(2)]).toEqual([SOUND_REPORT, null]);
    reports.take(2, { ...SOUND_REPORT, quarantine: 'set-back' });
    reports.take(2, SOUND_REPORT);
    quarantine = 'damaged';
    expect([reports.of(1), reports.of(2)]).toEqual([{ ...SOUND_REPORT, quarantine: 'damaged' }, SOUND_REPORT]);
    reports.keepOnly(new Set([1]));
    expect(reports.of(2)).toBeNull();
  });

  it('tell a kind of quarantine that only a later version knows', () => {
    const reports = new MemberReports(1, () => SOUND_REPORT);
    reports.take(2, { ...SOUND_REPORT, quarantine: 'news' });
    expect(reports.of(2)).toEqual({ ...SOUND_REPORT, quarantine: 'damaged' });
  });
});
