// When the log is compacted, and which entries are kept for followers.
import { describe, expect, it } from 'vitest';
import type { Applier } from '../../../../src/cluster/driver/applier.ts';
import { Failure } from '../../../../src/cluster/driver/failure.ts';
import { DEFAULT_DRIVER_SETTINGS } from '../../../../src/cluster/driver/settings.ts';
import { NO_CONFIGURATION } from '../../../../src/cluster/membership/configuration.ts';
import { MemberReports } from '../../../../src/cluster/membership/member-report.ts';
import { LogCompactor } from '../../../../src/cluster/snapshot/log-compactor.ts';
import { systemClock } from '../../../../src/lib/clock.ts';
import { ThresholdWaiters } from '../../../../src/lib/flow/threshold-waiters.ts';
import { EMPTY_CONF_STATE } from '../../../../src/raft/messages.ts';
import type { EventState } from '../../../../src/storage/state/event-state.ts';
import type { RaftLogStore } from '../../../../src/storage/log/raft-log/raft-log-store.ts';
import { stubDriver } from '../../../support/cluster/stub-driver.ts';

const MiB = 1024 * 1024;

/** A log that grows by one applied entry of 1 MiB in each step. */
function subject(voters: readonly number[]): {
  compactor: LogCompactor;
  grow: (entries: number) => Promise<void>;
  done: string[];
} {
  const done: string[] = [];
  const log = { last: 0, first: 1 };
  const driver = {
    appendedBytes: 0,
    configuration: { ...NO_CONFIGURATION, confState: { ...EMPTY_CONF_STATE, voters } },
  };
  const state = {
    get appliedIndex() {
      return log.last;
    },
    flush: () => {
      done.push('flush');
      return Promise.resolve();
    },
  };
  const compactor = new LogCompactor({
    log: {
      lastIndex: () => log.last,
      firstIndex: () => log.first,
      status: () => ({ bytes: 0 }),
      compact: (index: number) => {
        done.push(`cut ${index}`);
        log.first = index + 1;
        return Promise.resolve();
      },
    } as unknown as RaftLogStore,
    state: state as unknown as EventState,
    settings: { ...DEFAULT_DRIVER_SETTINGS, trimBytes: 10 * MiB, keepBytes: 4 * MiB },
    driver: stubDriver(driver),
    failure: new Failure(),
    reports: new MemberReports(1),
    clock: systemClock,
  });
  const grow = async (entries: number): Promise<void> => {
    for (let i = 0; i < entries; i += 1) {
      log.last += 1;
      driver.appendedBytes += MiB;
      compactor.applied();
      for (let turns = 0; turns < 10; turns += 1) await Promise.resolve();
    }
  };
  return { compactor, grow, done };
}

/** Forgets a log of 12 entries, 9 of them applied. Returns the cut, after `then` has happened. */
async function forget(then: { readonly last: number; readonly applied: readonly number[] }): Promise<number> {
  let last = 12;
  const applied = new ThresholdWaiters(9);
  const cut = Promise.withResolvers<number>();
  const state = {
    get appliedIndex() {
      return applied.value;
    },
    flush: () => Promise.resolve(),
  };
  const log = {
    ...{ firstIndex: () => 1, lastIndex: () => last, status: () => ({ bytes: 0 }), roll: () => undefined },
    compact: (index: number) => {
      cut.resolve(index);
      return Promise.resolve();
    },
  };
  const applier = { waitForIndex: (index: number, signal: AbortSignal) => applied.wait(index, signal) };
  const compactor = new LogCompactor({
    log: log as unknown as RaftLogStore,
    state: state as unknown as EventState,
    settings: DEFAULT_DRIVER_SETTINGS,
    driver: stubDriver({ applier: applier as unknown as Applier }),
    failure: new Failure(),
    reports: new MemberReports(1),
    clock: systemClock,
  });
  const done = compactor.forget(new AbortController().signal);
  ({ last } = then);
  for (const index of then.applied) {
    applied.advance(index);
    await new Promise(setImmediate);
  }
  applied.fail(new Error('it waits for entries that may never come'));
  await done;
  return cut.promise;
}

describe('the log', () => {
  it('is forgotten once all its entries are applied, or replaced by a new leader', async () => {
    expect(await forget({ last: 14, applied: [11, 12] })).toBe(12);
    expect(await forget({ last: 10, applied: [10] })).toBe(10);
    await expect(forget({ last: 12, applied: [11] })).rejects.toThrow('it waits');
  });

  it('is compacted once it has grown enough, after the state is durable', async () => {
    const { grow, done } = subject([1]);
    await grow(9);
    expect(done).toEqual([]);
    await grow(1);
    expect(done).toEqual(['flush', 'cut 10']);
    await grow(10);
    expect(done.slice(2)).toEqual(['flush', 'cut 20']);
  });

  it('keeps its newest part for slow followers', async () => {
    const { grow, done } = subject([1, 2]);
    await grow(10);
    expect(done).toEqual(['flush', 'cut 6']);
  });

  it.each([[[1]], [[1, 2]]])('leaves bounded bookkeeping behind, with voters %j', async (voters) => {
    const { compactor, grow } = subject(voters);
    await grow(200);
    // One for each MiB that is kept, or that was added since the last cut.
    expect(compactor.samples).toBeLessThanOrEqual(4 + 10 + 1);
  });
});
