// Who leads a store in a CQL database, judged by beats that each node times with its own clock.
import { describe, expect, it } from 'vitest';
import { Election } from '../../../../../src/storage/cql/server/election.ts';
import type { ControlTable } from '../../../../../src/storage/cql/control-table.ts';
import { CqlFailure } from '../../../../../src/storage/cql/log/log-table.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';
import { MemoryControlTable } from '../../../../support/cql/memory-tables.ts';

const SIGNAL = new AbortController().signal;
const RECORD = { clusterId: 'c', lineage: 'l', epoch: 0, claim: '', leader: 0 };
const LEASE = 1000;

async function electionOf(id: number, control: ControlTable, clock: ManualClock): Promise<Election> {
  await control.create(RECORD);
  const node = { id, name: `node-${id}`, endpoint: `host-${id}:1` };
  const retries = { clock, random: () => 0 };
  const record = (await control.read()) ?? RECORD;
  return new Election({ control, retries, node, leaseMillis: LEASE, shown: () => 0 }, record);
}

describe('election', () => {
  it('replaces a leader only when its beat has not changed for a lease', async () => {
    const control = new MemoryControlTable();
    const clock = new ManualClock();
    const [one, other] = [await electionOf(1, control, clock), await electionOf(2, control, clock)];
    expect(other.isLeaderless).toBe(true);
    expect(await one.claim(SIGNAL)).toBe(1);
    for (let i = 0; i < 10; i += 1) {
      await one.look(SIGNAL);
      await other.look(SIGNAL);
      clock.advance(LEASE / 4);
      expect(other.isLeaderless).toBe(false);
      expect(other.hint).toEqual({ leaderId: 1, endpoint: 'host-1:1', self: false });
    }
    // The leader is silent from now on.
    for (let i = 0; i < 3; i += 1) {
      await other.look(SIGNAL);
      clock.advance(LEASE / 4 - 1);
      expect(other.isLeaderless).toBe(false);
    }
    clock.advance(LEASE / 4 + 3);
    expect(other.isLeaderless).toBe(true);
    expect(await other.claim(SIGNAL)).toBe(2);
    expect(await one.claim(SIGNAL)).toBeNull();
    expect(one.hint).toMatchObject({ leaderId: 2, self: false });
  });

  it('gives the leader a new lease after a time in which the database did not answer', async () => {
    const control = new MemoryControlTable();
    const clock = new ManualClock();
    const [one, other] = [await electionOf(1, control, clock), await electionOf(2, control, clock)];
    await one.claim(SIGNAL);
    await one.look(SIGNAL);
    await other.look(SIGNAL);
    clock.advance(10 * LEASE);
    expect(other.isInContact).toBe(false);
    expect(other.hint.leaderId).toBeNull();
    await other.look(SIGNAL);
    expect(other.isInContact).toBe(true);
    expect(other.isLeaderless).toBe(false);
  });

  it('replaces a dead leader even when every database response is slow', async () => {
    const control = new MemoryControlTable();
    const clock = new ManualClock();
    const [one, other] = [await electionOf(1, control, clock), await electionOf(2, control, clock)];
    await one.claim(SIGNAL);
    const isReplacedAfterLook = async (): Promise<boolean> => {
      clock.advance(0.6 * LEASE);
      await other.look(SIGNAL);
      return other.isLeaderless;
    };
    for (let i = 0; i < 10; i += 1) {
      await one.look(SIGNAL);
      expect(await isReplacedAfterLook()).toBe(false);
    }
    // The leader is silent from now on.
    expect([await isReplacedAfterLook(), await isReplacedAfterLook()]).toEqual([false, false]);
    expect(await isReplacedAfterLook()).toBe(true);
  });

  it('recognises its own claim when the answer was lost', async () => {
    const control = new MemoryControlTable();
    const clock = new ManualClock();
    let claims = 0;
    const deaf = new Proxy(control, {
      get: (target, name) => {
        if (name !== 'claim') return (Reflect.get(target, name, target) as () => unknown).bind(target);
        return async (...parameters: Parameters<ControlTable['claim']>) => {
          const answer = await target.claim(...parameters);
          claims += 1;
          if (claims === 1) throw new CqlFailure('unknown', 'no answer');
          return answer;
        };
      },
    });
    const election = await electionOf(1, deaf, clock);
    const claiming = election.claim(SIGNAL);
    while (claims < 2) {
      clock.advance(100);
      await new Promise((resolve) => setImmediate(resolve));
    }
    expect(await claiming).toBe(1);
  });

  it('lets another node lead at once when the leader resigns', async () => {
    const control = new MemoryControlTable();
    const clock = new ManualClock();
    const [one, other] = [await electionOf(1, control, clock), await electionOf(2, control, clock)];
    await one.claim(SIGNAL);
    await one.look(SIGNAL);
    await other.look(SIGNAL);
    expect(other.isLeaderless).toBe(false);
    await one.resign(SIGNAL);
    await other.look(SIGNAL);
    expect(other.isLeaderless).toBe(true);
  });
});
