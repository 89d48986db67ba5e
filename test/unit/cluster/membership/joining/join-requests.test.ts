// Join requests of other processes: the leader accepts them, and other members return its address.
import { describe, expect, it } from 'vitest';
import type { Discovery } from '../../../../../src/cluster/membership/joining/discovery.ts';
import { JoinRequests } from '../../../../../src/cluster/membership/joining/join-requests.ts';
import type { Introduction } from '../../../../../src/cluster/membership/member.ts';
import type { RaftAdmin } from '../../../../../src/cluster/membership/raft-admin.ts';
import type { Transport } from '../../../../../src/cluster/transport.ts';
import { stubDriver } from '../../../../support/cluster/stub-driver.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';

const OTHER = { member: { id: 9 } } as Introduction;

/** Member 1, which knows where member 2 is. */
function subject(leaderId: number): { joins: JoinRequests; done: string[] } {
  const done: string[] = [];
  const note = (what: string): Promise<void> => {
    done.push(what);
    return Promise.resolve();
  };
  const joins = new JoinRequests({
    driver: stubDriver({ leaderId, leading: leaderId === 1 }),
    discovery: { addressOf: (id: number) => (id === 2 ? 'leader' : undefined) } as unknown as Discovery,
    admin: {
      joining: {
        addInvited: ({ member }: Introduction, token: string) => note(`add ${member.id} by ${token}`),
      },
    } as unknown as RaftAdmin,
    transport: { describe: (id: number) => note(`ask ${id}`) } as unknown as Transport,
    clock: new ManualClock(),
    signal: new AbortController().signal,
  });
  return { joins, done };
}

describe('a request to join', () => {
  it('is accepted by the leader', async () => {
    const { joins, done } = subject(1);
    expect(await joins.join(OTHER, 'token')).toBeNull();
    expect(done).toEqual(['add 9 by token']);
  });

  it('is answered by other members with the address of the leader, or rejected while there is none', async () => {
    const { joins, done } = subject(2);
    expect(await joins.join(OTHER, 'token')).toBe('leader');
    await expect(subject(0).joins.join(OTHER, 'token')).rejects.toMatchObject({ code: 'NOT_SERVING' });
    expect(done).toEqual([]);
  });
});

describe('a member that has moved', () => {
  it('asks the leader to update its description', async () => {
    const { joins, done } = subject(2);
    await joins.describeSelf();
    expect(done).toEqual(['ask 2']);
  });
});
