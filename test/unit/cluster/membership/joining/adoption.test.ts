// Which clusters may adopt a process.
import { describe, expect, it } from 'vitest';
import type { Beginning } from '../../../../../src/cluster/member-options.ts';
import { Adoption } from '../../../../../src/cluster/membership/joining/adoption.ts';
import type { ClusterCredentials } from '../../../../../src/cluster/membership/cluster-secrets.ts';
import { isSameCluster } from '../../../../../src/cluster/membership/cluster-secrets.ts';
import { NO_CONFIGURATION } from '../../../../../src/cluster/membership/configuration.ts';
import type { Configuration } from '../../../../../src/cluster/membership/configuration.ts';
import type { Introduced, Transport } from '../../../../../src/cluster/transport.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';
import { stubDriver } from '../../../../support/cluster/stub-driver.ts';

const offerOf = (clusterId: string, byte: number): ClusterCredentials => ({
  clusterId,
  key: new Uint8Array(32).fill(byte),
});
const RED = offerOf('red', 1);
const ASKED: Beginning = { kind: 'join', addresses: ['a', 'b'] };

/**
 * A process that finds members with the credentials `there` at its configured addresses; null: no
 * member answers.
 */
function subject(
  beginning: Beginning,
  there: ClusterCredentials | null,
  state: { configuration?: Configuration; leaderId?: number } = {},
): { adoption: Adoption; asked: string[] } {
  const asked: string[] = [];
  const introduce = (address: string, cluster: ClusterCredentials | null): Promise<Introduced> => {
    asked.push(address);
    if (there === null) return Promise.reject(new Error('not there'));
    const proven = cluster !== null && isSameCluster(cluster, there);
    return Promise.resolve({ proven } as Introduced);
  };
  const adoption = new Adoption({
    beginning,
    copy: { ahead: null },
    driver: stubDriver({ configuration: NO_CONFIGURATION, leaderId: 0, ...state }),
    transport: { introduce } as unknown as Transport,
    clock: new ManualClock(),
    signal: new AbortController().signal,
  });
  return { adoption, asked };
}

describe('a process without a cluster', () => {
  it('accepts the offer of the cluster that it asked, whose members prove the key', async () => {
    const { adoption, asked } = subject(ASKED, RED);
    expect(adoption.credentials).toBeNull();
    await adoption.adopt(RED);
    expect(adoption.credentials).toEqual(RED);
    expect(asked).toEqual(['a', 'b']);
    await adoption.adopt(RED);
    expect(asked).toHaveLength(2);
  });

  it.each<[string, ClusterCredentials | null]>([
    ['another cluster is at the configured addresses', offerOf('blue', 2)],
    ['the key differs', offerOf('red', 2)],
    ['no member answers there', null],
  ])('refuses an offer when %s', async (_, there) => {
    const { adoption } = subject(ASKED, there);
    await expect(adoption.adopt(RED)).rejects.toMatchObject({ code: 'MEMBERSHIP_REFUSED' });
    expect(adoption.credentials).toBeNull();
  });

  it('accepts the first offer if it was started to wait, and no other once a leader has contacted it', async () => {
    const state = { leaderId: 0 };
    const { adoption, asked } = subject({ kind: 'wait' }, null, state);
    await adoption.adopt(RED);
    expect([adoption.credentials, asked]).toEqual([RED, []]);
    const led = subject({ kind: 'wait' }, null, { leaderId: 7 }).adoption;
    await led.adopt(RED);
    await expect(led.adopt(offerOf('blue', 2))).rejects.toThrow('cluster red is about to add this member');
  });

  it('checks a few offers at a time', async () => {
    const waits = new Promise<never>(() => undefined);
    const adoption = new Adoption({
      beginning: ASKED,
      copy: { ahead: null },
      driver: stubDriver({ configuration: NO_CONFIGURATION, leaderId: 0 }),
      transport: { introduce: () => waits } as unknown as Transport,
      clock: new ManualClock(),
      signal: new AbortController().signal,
    });
    for (let i = 0; i < 4; i += 1) void adoption.adopt(offerOf('red', i));
    await expect(adoption.adopt(RED)).rejects.toThrow('still checking other requests');
  });
});

describe('a member of a cluster', () => {
  it('rejects other clusters', async () => {
    const secrets = { key: Buffer.alloc(32, 1).toString('base64url'), invitations: [] };
    const configuration = { ...NO_CONFIGURATION, clusterId: 'red', lineage: 'red', secrets };
    const { adoption, asked } = subject(ASKED, offerOf('blue', 2), { configuration });
    await adoption.adopt(RED);
    await expect(adoption.adopt(offerOf('blue', 2))).rejects.toThrow('this member belongs to cluster red');
    expect(asked).toEqual([]);
  });
});
