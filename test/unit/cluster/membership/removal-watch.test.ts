// How a member without a leader detects that it was removed, and finds the others.
import { describe, expect, it } from 'vitest';
import { NO_CONFIGURATION } from '../../../../src/cluster/membership/configuration.ts';
import type { Discovery } from '../../../../src/cluster/membership/joining/discovery.ts';
import type { Introduction } from '../../../../src/cluster/membership/member.ts';
import { RemovalWatch } from '../../../../src/cluster/membership/removal-watch.ts';
import type { MemberInfo } from '../../../../src/storage/ports/cluster-admin.ts';
import { EMPTY_CONF_STATE } from '../../../../src/raft/messages.ts';
import { silentLogger } from '../../../../src/runtime/telemetry/logger.ts';
import { stubDriver } from '../../../support/cluster/stub-driver.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

const INTERVAL = 5_000;

function member(id: number): MemberInfo {
  return { id, name: `n${id}`, peerAddress: `p${id}`, clientAddress: '' };
}

/**
 * Member 1 of the voters 1, 2 and 3, which asks the others. `knownIds` has the answer of each
 * address, if it answers.
 */
function subject(
  answers: Record<string, { readonly id: number; readonly knownIds: readonly number[]; readonly proven?: boolean }>,
): {
  watch: RemovalWatch;
  driver: { leaderId: number };
  met: string[];
  pass: (intervals: number) => Promise<void>;
} {
  const clock = new ManualClock();
  const met: string[] = [];
  const driver = {
    id: 1,
    leaderId: 0,
    electionMillis: 1000,
    configuration: {
      ...NO_CONFIGURATION,
      clusterId: 'c',
      confState: { ...EMPTY_CONF_STATE, voters: [1, 2, 3] },
      members: [1, 2, 3].map(member),
    },
  };
  const discovery = {
    ask: (address: string): Promise<{ introduction: Partial<Introduction>; proven: boolean }> => {
      const answer = answers[address];
      if (answer === undefined) return Promise.reject(new Error('no answer'));
      const found = { ...member(answer.id), peerAddress: address };
      const introduction = { member: found, clusterId: 'c', knownIds: answer.knownIds };
      return Promise.resolve({ introduction, proven: answer.proven ?? true });
    },
    met: ({ id, peerAddress }: MemberInfo) => met.push(`${id} at ${peerAddress}`),
  } as unknown as Discovery;
  const signal = new AbortController().signal;
  const parts = { driver: stubDriver(driver), discovery, addresses: ['started'], clock, logger: silentLogger, signal };
  const watch = new RemovalWatch(parts);
  watch.start();
  const pass = async (intervals: number): Promise<void> => {
    for (let i = 0; i < intervals; i += 1) {
      clock.advance(INTERVAL);
      for (let turns = 0; turns < 50; turns += 1) await Promise.resolve();
    }
  };
  return { watch, driver, met, pass };
}

describe('a member without a leader', () => {
  it('was removed if a majority does not know it, twice in a row', async () => {
    const { watch, pass } = subject({ p2: { id: 2, knownIds: [2, 3] }, p3: { id: 3, knownIds: [2, 3] } });
    await pass(1);
    expect(watch.isRemoved).toBe(false);
    await pass(1);
    expect(watch.isRemoved).toBe(true);
    await watch.removed;
  });

  it('was not removed if one of them knows it or does not answer', async () => {
    const one = subject({ p2: { id: 2, knownIds: [2, 3] }, p3: { id: 3, knownIds: [1, 2, 3] } });
    const silent = subject({ p2: { id: 2, knownIds: [2, 3] } });
    for (const { watch, pass } of [one, silent]) {
      await pass(5);
      expect(watch.isRemoved).toBe(false);
    }
  });

  it('was not removed if the answer comes from a process that has not proved its membership', async () => {
    const answer = { knownIds: [2, 3], proven: false };
    const { watch, pass } = subject({ p2: { id: 2, ...answer }, p3: { id: 3, ...answer } });
    await pass(5);
    expect(watch.isRemoved).toBe(false);
  });

  it('finds members that moved to one of its configured addresses', async () => {
    const { met, pass } = subject({ started: { id: 3, knownIds: [1, 2, 3] } });
    await pass(1);
    expect(met).toEqual(['3 at started']);
  });
});

it('a member with a leader sends no requests', async () => {
  const { watch, driver, met, pass } = subject({ p2: { id: 2, knownIds: [] }, p3: { id: 3, knownIds: [] } });
  driver.leaderId = 2;
  await pass(5);
  expect([watch.isRemoved, met]).toEqual([false, []]);
});
