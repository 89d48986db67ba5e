// A member whose address has changed updates its description: itself if it leads, else through the
// leader.
import { describe, expect, it } from 'vitest';
import type { Applier } from '../../../../src/cluster/driver/applier.ts';
import { NO_CONFIGURATION } from '../../../../src/cluster/membership/configuration.ts';
import { SelfDescription } from '../../../../src/cluster/membership/self-description.ts';
import { silentLogger } from '../../../../src/runtime/telemetry/logger.ts';
import { stubDriver } from '../../../support/cluster/stub-driver.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

const OLD = { id: 1, name: 'a', peerAddress: 'old:1', clientAddress: 'a:2' };
const SELF = { ...OLD, peerAddress: 'new:1' };

function subject(leaderId: number): {
  description: SelfDescription;
  driver: { term: number; configuration: typeof NO_CONFIGURATION; applier: Applier };
  clock: ManualClock;
  done: string[];
} {
  const done: string[] = [];
  const clock = new ManualClock();
  const driver = {
    leaderId,
    term: 1,
    leading: leaderId === 1,
    deciding: true,
    applier: { appliedIndex: 4 } as unknown as Applier,
    configuration: { ...NO_CONFIGURATION, members: [OLD] },
    proposeConfChange: () => {
      done.push('proposed');
      return { ok: true, term: driver.term, index: 5, ignoredConfChange: null } as const;
    },
  };
  const joins = {
    describeSelf: () => {
      done.push('asked');
      return Promise.reject(new Error('no answer'));
    },
  };
  const signal = new AbortController().signal;
  const description = new SelfDescription({
    discovery: { self: SELF },
    driver: stubDriver(driver),
    joins,
    clock,
    logger: silentLogger,
    signal,
  });
  return { description, driver, clock, done };
}

describe('a stale description', () => {
  it('is updated by a leader with one change, which is proposed again only if it was applied without effect', () => {
    const { description, driver, done } = subject(1);
    for (let i = 0; i < 3; i += 1) description.check();
    expect(done).toEqual(['proposed']);
    driver.applier = { appliedIndex: 5 } as unknown as Applier;
    description.check();
    expect(done).toEqual(['proposed', 'proposed']);
  });

  it('is updated again by a leader that was deposed meanwhile, and whose change was lost', () => {
    const { description, driver, done } = subject(1);
    description.check();
    driver.term = 3;
    for (let i = 0; i < 3; i += 1) description.check();
    expect(done).toEqual(['proposed', 'proposed']);
  });

  it('is reported to the leader repeatedly until it is correct', async () => {
    const { description, driver, clock, done } = subject(2);
    const pass = async (): Promise<void> => {
      for (let turns = 0; turns < 20; turns += 1) await Promise.resolve();
      clock.advance(2000);
      for (let turns = 0; turns < 20; turns += 1) await Promise.resolve();
    };
    description.check();
    await pass();
    expect(done).toEqual(['asked', 'asked']);
    driver.configuration = { ...NO_CONFIGURATION, members: [SELF] };
    await pass();
    await pass();
    expect(done).toEqual(['asked', 'asked']);
  });
});
