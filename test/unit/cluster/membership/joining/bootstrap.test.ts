// Bootstrap on request: it happens once, and only on the requested member.
import { describe, expect, it } from 'vitest';
import { Leadership } from '../../../../../src/cluster/leadership/leadership.ts';
import { Bootstrap } from '../../../../../src/cluster/membership/joining/bootstrap.ts';
import { newClusterKey } from '../../../../../src/cluster/membership/cluster-secrets.ts';
import { decodeSnapshotFacts, NO_CONFIGURATION } from '../../../../../src/cluster/membership/configuration.ts';
import type { Snapshot } from '../../../../../src/raft/messages.ts';
import type { EventState } from '../../../../../src/storage/state/event-state.ts';
import { silentLogger } from '../../../../../src/runtime/telemetry/logger.ts';
import { stubDriver } from '../../../../support/cluster/stub-driver.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';

const SIGNAL = new AbortController().signal;

function subject(kind: 'wait' | 'alone' = 'wait'): {
  bootstrap: Bootstrap;
  driver: { leaderId: number; term: number };
  snapshots: Snapshot[];
  install: () => void;
} {
  const snapshots: Snapshot[] = [];
  const clock = new ManualClock();
  const driver = {
    leaderId: 0,
    term: 0,
    configuration: NO_CONFIGURATION,
    bootstrap: (snapshot: Snapshot) => {
      snapshots.push(snapshot);
    },
  };
  const leadership = new Leadership(stubDriver(driver), clock);
  const bootstrap = new Bootstrap({
    self: { id: 7, name: 'a', peerAddress: 'a:1', clientAddress: 'a:2' },
    beginning: { kind },
    driver: stubDriver(driver),
    leadership,
    state: { tail: () => ({ nextPosition: 0, lastCreatedAt: 0 }) } as unknown as EventState,
    newClusterId: () => crypto.randomUUID(),
    newClusterKey,
    clock,
    logger: silentLogger,
    signal: SIGNAL,
  });
  const install = (): void => {
    const data = snapshots[0]?.data ?? new Uint8Array(0);
    driver.configuration = { ...NO_CONFIGURATION, ...decodeSnapshotFacts(data) };
    leadership.changed();
  };
  return { bootstrap, driver, snapshots, install };
}

describe('a member that waits for a cluster', () => {
  it('gives clusters of one name different lineages', async () => {
    const lineages = new Set<string | null>();
    for (const { bootstrap, snapshots, install } of [subject(), subject()]) {
      const created = bootstrap.createOnDemand('red', 7, SIGNAL);
      install();
      await created;
      lineages.add(decodeSnapshotFacts(snapshots[0]?.data ?? new Uint8Array(0)).lineage);
    }
    expect(lineages.size).toBe(2);
  });

  it('creates the requested cluster once', async () => {
    const { bootstrap, snapshots, install } = subject();
    const first = bootstrap.createOnDemand('red', 7, SIGNAL);
    const again = bootstrap.createOnDemand('red', 7, SIGNAL);
    await expect(bootstrap.createOnDemand('blue', 7, SIGNAL)).rejects.toThrow(/another cluster, red/);
    install();
    await Promise.all([first, again]);
    await bootstrap.createOnDemand('red', 7, SIGNAL);
    expect(snapshots).toHaveLength(1);
    expect(snapshots[0]).toMatchObject({ index: 1, confState: { voters: [7] } });
  });

  it('rejects a request for another member, and any request after a leader has contacted it', async () => {
    const { bootstrap, driver, snapshots } = subject();
    await expect(bootstrap.createOnDemand('red', 8, SIGNAL)).rejects.toThrow(/this is member 7, not 8/);
    driver.term = 2;
    await expect(bootstrap.createOnDemand('red', 7, SIGNAL)).rejects.toThrow(/about to add this member/);
    expect(snapshots).toEqual([]);
  });
});

it('a member that finds its cluster itself rejects a bootstrap request', async () => {
  const { bootstrap } = subject('alone');
  const refusal = expect.objectContaining({ code: 'MEMBERSHIP_REFUSED' }) as unknown;
  await expect(bootstrap.createOnDemand('red', 7, SIGNAL)).rejects.toEqual(refusal);
});
