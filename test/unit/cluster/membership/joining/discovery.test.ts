// The addresses of members: the latest message of a member takes precedence over older
// configurations.
import { describe, expect, it } from 'vitest';
import type { Adoption } from '../../../../../src/cluster/membership/joining/adoption.ts';
import { NO_CONFIGURATION } from '../../../../../src/cluster/membership/configuration.ts';
import { Discovery } from '../../../../../src/cluster/membership/joining/discovery.ts';
import type { Peer, Transport } from '../../../../../src/cluster/transport.ts';
import type { MemberInfo } from '../../../../../src/storage/ports/cluster-admin.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';
import { stubDriver } from '../../../../support/cluster/stub-driver.ts';

function at(id: number, peerAddress: string): MemberInfo {
  return { id, name: `n${id}`, peerAddress, clientAddress: '' };
}

function subject(): { discovery: Discovery; peers: () => readonly Peer[] } {
  let known: readonly Peer[] = [];
  const transport = {
    setPeers: (peers: readonly Peer[]) => {
      known = peers;
    },
  } as unknown as Transport;
  const discovery = new Discovery({
    self: at(1, 'self'),
    start: { generation: 1, startId: 'first' },
    featureLevel: 2,
    adoption: { credentials: null } as unknown as Adoption,
    beginning: { kind: 'wait' },
    transport,
    driver: stubDriver({ configuration: NO_CONFIGURATION }),
    clock: new ManualClock(),
  });
  return { discovery, peers: () => known };
}

describe('the address of a member', () => {
  it('is the latest reported one, even while older configurations are applied', () => {
    const { discovery, peers } = subject();
    discovery.configured([at(1, 'self'), at(2, 'w')]);
    discovery.met(at(2, 'y'));
    discovery.configured([at(1, 'self'), at(2, 'x')]);
    expect(peers()).toEqual([{ id: 2, address: 'y' }]);
    discovery.configured([at(1, 'self'), at(2, 'y')]);
    expect(discovery.addressOf(2)).toBe('y');
    // The address was confirmed, and the member moved again before its next greeting.
    discovery.configured([at(1, 'self'), at(2, 'z')]);
    expect(discovery.addressOf(2)).toBe('z');
    discovery.greeted({ id: 3, address: 'new' });
    expect(discovery.addressOf(3)).toBe('new');
    discovery.greeted({ id: 2, address: 'a' });
    discovery.configured([at(1, 'self')]);
    expect(discovery.addressOf(2)).toBeUndefined();
    expect(discovery.addressOf(1)).toBeUndefined();
  });

  it('is not taken from a member that was removed, until it is added again', () => {
    const { discovery, peers } = subject();
    discovery.configured([at(1, 'self'), at(2, 'x')]);
    discovery.configured([at(1, 'self')]);
    discovery.greeted({ id: 2, address: 'x' });
    expect(peers()).toEqual([]);
    discovery.configured([at(1, 'self'), at(2, 'x')]);
    discovery.greeted({ id: 2, address: 'y' });
    expect(peers()).toEqual([{ id: 2, address: 'y' }]);
  });

  it('is dropped first for the member with the oldest greeting, when there are too many', () => {
    const { discovery, peers } = subject();
    for (let id = 2; id <= 65; id += 1) discovery.greeted({ id, address: `p${id}` });
    expect(peers()).toHaveLength(64);
    discovery.greeted({ id: 2, address: 'moved' });
    discovery.greeted({ id: 66, address: 'p66' });
    expect(peers()).toHaveLength(64);
    expect(discovery.addressOf(2)).toBe('moved');
    expect(discovery.addressOf(3)).toBeUndefined();
  });
});
