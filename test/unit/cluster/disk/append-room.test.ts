// Whose full disk refuses appends, and when a leader with a full disk leaves.
import { describe, expect, it } from 'vitest';
import { MemberReports } from '../../../../src/cluster/membership/member-report.ts';
import { AppendRoom } from '../../../../src/cluster/disk/append-room.ts';
import { NO_CONFIGURATION } from '../../../../src/cluster/membership/configuration.ts';
import type { DiskLevel } from '../../../../src/storage/ports/member-health.ts';
import { EMPTY_CONF_STATE } from '../../../../src/raft/messages.ts';
import type { Status } from '../../../../src/raft/status.ts';
import { SOUND_REPORT } from '../../../support/cluster/member-report.ts';
import { FREE, SettableDisk } from '../../../support/cluster/settable-disk.ts';
import { stubDriver } from '../../../support/cluster/stub-driver.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

const MiB = 1024 * 1024;

/** The leader 1 of as many voters as there are levels. Null: the voter does not answer. */
function leaderWith(own: DiskLevel, others: readonly (DiskLevel | null)[] = []) {
  const disk = new SettableDisk();
  disk.setFree(FREE[own]);
  const reports = new MemberReports(1, () => ({ ...SOUND_REPORT, disk: disk.report }));
  const absent = new Set<number>();
  others.forEach((level, at) => {
    const theirs = new SettableDisk();
    theirs.setFree(FREE[level ?? 'ample']);
    reports.take(at + 2, { ...SOUND_REPORT, disk: theirs.report });
    if (level === null) absent.add(at + 2);
  });
  const voters = [1, ...others.map((_, at) => at + 2)];
  let transfers = 0;
  const driver = stubDriver({
    id: 1,
    leading: true,
    electionMillis: 1000,
    configuration: {
      ...NO_CONFIGURATION,
      confState: { ...EMPTY_CONF_STATE, voters },
      members: voters.map((id) => ({ id, name: `n${id}`, peerAddress: '', clientAddress: '' })),
    },
    status: () => ({ progress: [] }) as unknown as Status,
    isActive: (id) => !absent.has(id),
    transferLeadershipAway: () => (transfers += 1),
  });
  const clock = new ManualClock();
  clock.advance(60_000);
  const room = new AppendRoom({ driver, reports, disk, clock });
  const refusedBy = (kind: 'events' | 'maintenance', bytes = 1): string | null => {
    const refusal = room.refuse(bytes, kind);
    return refusal?.is('DISK_FULL') === true ? refusal.details.member : (refusal?.code ?? null);
  };
  return { room, clock, refusedBy, transfers: () => transfers };
}

describe('appends', () => {
  it('advises to delete streams only while that is possible', () => {
    const advice = (level: DiskLevel) => leaderWith('ample', [level, level]).room.refuse(1, 'events')?.message;
    expect(advice('full')).toContain('delete streams');
    expect(advice('exhausted')).toContain('even deletions need more space');
  });

  it.each<[string, DiskLevel, (DiskLevel | null)[], string | null, string | null]>([
    ['everywhere room', 'ample', ['ample', 'ample'], null, null],
    ['one full follower', 'ample', ['full', 'ample'], null, null],
    ['one exhausted follower', 'ample', ['exhausted', 'ample'], null, null],
    ['a full follower, and an absent one', 'ample', ['full', null], 'n2', null],
    ['two full followers', 'ample', ['full', 'full'], 'n2', null],
    ['two exhausted followers', 'ample', ['exhausted', 'exhausted'], 'n2', 'n2'],
    ['a full leader that is about to leave', 'full', ['ample', 'ample'], null, null],
    ['an exhausted leader that is about to leave', 'exhausted', ['ample', 'ample'], 'NOT_SERVING', 'NOT_SERVING'],
    ['an exhausted leader of full followers', 'exhausted', ['full', 'full'], 'n1', 'NOT_SERVING'],
    ['a full leader and a full follower', 'full', ['full', 'ample'], 'n1', null],
    ['absent followers, which have nothing to do with disks', 'ample', [null, null], null, null],
    ['a single full node', 'full', [], 'n1', null],
    ['a single exhausted node', 'exhausted', [], 'n1', 'n1'],
  ])('%s (leader %s, others %j): events refused by %s, maintenance by %s', (_, own, others, events, maintenance) => {
    const { refusedBy } = leaderWith(own, others);
    expect([refusedBy('events'), refusedBy('maintenance')]).toEqual([events, maintenance]);
  });

  it('that are large must leave half of the reserve, which is 100 MiB of 1000 free', () => {
    const { refusedBy } = leaderWith('ample');
    expect(refusedBy('events', 237.5 * MiB)).toBeNull();
    expect(refusedBy('events', 237.5 * MiB + 1)).toBe('n1');
    expect(refusedBy('maintenance', 300 * MiB)).toBeNull();
  });

  it('are refused with the free space and what is needed to append again', () => {
    const error = leaderWith('full').room.refuse(1, 'events');
    expect(error).toMatchObject({
      code: 'DISK_FULL',
      retryable: false,
      details: { member: 'n1', path: '/data', freeBytes: FREE.full, neededBytes: 125 * MiB },
    });
    expect(error?.message).toContain('90 MiB are free at /data, but 125 MiB are needed');
  });
});

describe('a leader with a full disk', () => {
  it('leaves when a majority has room, and tries again after ten seconds', () => {
    const { room, clock, transfers } = leaderWith('full', ['ample', 'ample']);
    room.leaveFullDisk();
    clock.advance(9_999);
    room.leaveFullDisk();
    expect(transfers()).toBe(1);
    clock.advance(1);
    room.leaveFullDisk();
    expect(transfers()).toBe(2);
  });

  it.each<[string, DiskLevel, DiskLevel[]]>([
    ['its disk has room', 'ample', ['full', 'ample']],
    ['the others are no majority with room', 'full', ['full', 'ample']],
    ['it is alone', 'full', []],
  ])('stays when %s', (_, own, others) => {
    const { room, transfers } = leaderWith(own, others);
    room.leaveFullDisk();
    expect(transfers()).toBe(0);
  });
});
