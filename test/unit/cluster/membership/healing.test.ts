// Which quarantined members may give up their data and join again by themselves.
import { describe, expect, it } from 'vitest';
import type { MemberStatus } from '../../../../src/storage/ports/cluster-admin.ts';
import { refusalToHeal } from '../../../../src/cluster/membership/healing.ts';

function member(id: number, healthy: boolean, role: MemberStatus['role'] = 'voter'): MemberStatus {
  const known = { outgoing: false, active: healthy, matchIndex: 1, snapshotting: false, caughtUp: true };
  return {
    id,
    name: `m${id}`,
    peerAddress: '',
    clientAddress: '',
    role,
    healthy,
    quarantine: null,
    disk: null,
    ...known,
  };
}

function refusal(members: readonly MemberStatus[], changing = false): string | null {
  return refusalToHeal({ members, changing }, [], 1, 0);
}

describe('a member that asks to give up its data', () => {
  it('may when a majority of the voters is healthy without it', () => {
    expect(refusal([member(1, false), member(2, true), member(3, true)])).toBeNull();
    expect(refusal([member(1, true), member(2, true), member(3, false)])).toBe(
      'only 1 of 3 voters are healthy without it',
    );
    expect(refusal([member(1, true), member(2, true)])).not.toBeNull();
    expect(refusal([member(1, false, 'learner'), member(2, true)])).toBeNull();
    expect(refusal([member(2, true), member(3, true)])).toBe('it was removed from the cluster');
  });

  it('must wait for a membership change, and for another member that is being healed', () => {
    const members = [member(1, false), member(2, true), member(3, false), member(5, true), member(6, true)];
    expect(refusal(members, true)).toBe('a membership change is in progress');
    const invitation = { tokenHash: '', expiresAt: 10, usedBy: null };
    const withOther = (replaces: number, now: number): string | null =>
      refusalToHeal({ members, changing: false }, [{ ...invitation, replaces }], 1, now);
    expect(withOther(3, 9)).toBe('member 3 is already rejoining with a new copy of the data');
    expect([withOther(3, 10), withOther(1, 9), withOther(4, 9)]).toEqual([null, null, null]);
    // This member has recovered without using its invitation.
    expect(withOther(2, 9)).toBeNull();
  });

  it('must wait until the majority has the entries that are needed', () => {
    const members = [member(1, false), { ...member(2, true), matchIndex: 9 }, { ...member(3, true), matchIndex: 7 }];
    const needing = (index: number): string | null => refusalToHeal({ members, changing: false }, [], 1, 0, index);
    expect([needing(7), needing(8)]).toEqual([null, 'only 1 of 3 voters are healthy without it']);
  });
});
