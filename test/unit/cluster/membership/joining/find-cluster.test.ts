// How a process without a cluster joins or creates one.
import { describe, expect, it } from 'vitest';
import type { Beginning } from '../../../../../src/cluster/member-options.ts';
import { findCluster } from '../../../../../src/cluster/membership/joining/find-cluster.ts';
import type { Introduction } from '../../../../../src/cluster/membership/member.ts';
import type { MemberInfo } from '../../../../../src/storage/ports/cluster-admin.ts';
import type { Introduced, Transport } from '../../../../../src/cluster/transport.ts';
import { FEATURE_LEVEL } from '../../../../../src/domain/feature-level.ts';
import { silentLogger } from '../../../../../src/runtime/telemetry/logger.ts';
import { eventually } from '../../../../support/eventually.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';

const SIGNAL = new AbortController().signal;

function member(name: string): MemberInfo {
  return { id: name.charCodeAt(0), name, peerAddress: name, clientAddress: '' };
}

function introductionOf(
  name: string,
  initialMembers: readonly string[],
  changes: Partial<Introduction> = {},
): Introduction {
  return {
    member: member(name),
    startId: 'first',
    clusterId: null,
    initialMembers,
    knownIds: [],
    featureLevel: FEATURE_LEVEL,
    ...changes,
  };
}

/** A process that looks for a cluster, and the cluster that it creates or finds. */
function searcher(
  own: Introduction,
  beginning: Beginning,
  transport: Partial<Transport>,
): { clock: ManualClock; own: Introduction; created: string[][]; search: Promise<void> } {
  const subject = { clock: new ManualClock(), own, created: [] as string[][] };
  const join = (clusterId: string): void => {
    subject.own = { ...subject.own, clusterId };
  };
  const search = findCluster(
    {
      beginning,
      transport: {
        introduce: (address: string) => Promise.resolve({ introduction: introductionOf(address, []), proven: false }),
        ...transport,
        join: async (...call: Parameters<Transport['join']>) => {
          const leader = (await transport.join?.(...call)) ?? null;
          if (leader === null) join('found');
          return leader;
        },
      } as unknown as Transport,
      clock: subject.clock,
      logger: silentLogger,
      discovery: {
        get own() {
          return subject.own;
        },
      },
      newClusterId: () => 'new',
      bootstrap: {
        create: (clusterId, members) => {
          join(clusterId);
          subject.created.push(members.map(({ name }) => name));
          return Promise.resolve();
        },
      },
    },
    SIGNAL,
  );
  return Object.assign(subject, { search });
}

describe('a process that asks to join', () => {
  it('asks the next address if one accepts the request and does not answer', async () => {
    const asked: string[] = [];
    const join = (address: string, _: string, signal: AbortSignal): Promise<string | null> => {
      asked.push(address);
      if (address === 'alive') return Promise.resolve(null);
      return new Promise((_resolve, reject) => {
        signal.addEventListener('abort', () => {
          reject(new Error('given up'));
        });
      });
    };
    const beginning: Beginning = { kind: 'join', addresses: ['silent', 'alive'], token: 't' };
    const { clock, search } = searcher(introductionOf('d', []), beginning, { join });
    await eventually('the first address to be asked', () => asked.length > 0);
    expect(asked).toEqual(['silent']);
    clock.advance(10_000);
    await eventually('the next address to be asked', () => asked.includes('alive'));
    clock.advance(1000);
    await search;
    expect(asked).toEqual(['silent', 'alive']);
  });

  it('asks the leader if another member returns its address, and presents its invitation', async () => {
    const asked: string[] = [];
    const join = (address: string, token: string): Promise<string | null> => {
      asked.push(`${address} ${token}`);
      return Promise.resolve(address === 'leader' ? null : 'leader');
    };
    const beginning: Beginning = { kind: 'join', addresses: ['follower'], token: 't' };
    const { clock, search } = searcher(introductionOf('d', []), beginning, { join });
    await eventually('the leader to be asked', () => asked.length === 2);
    clock.advance(1000);
    await search;
    expect(asked).toEqual(['follower t', 'leader t']);
  });

  it('sends no request without an invitation', async () => {
    const asked: string[] = [];
    const join = (address: string): Promise<string | null> => {
      asked.push(address);
      return Promise.resolve(null);
    };
    const subject = searcher(introductionOf('d', []), { kind: 'join', addresses: ['a'] }, { join });
    subject.clock.advance(10_000);
    // An administrator has added the process.
    subject.own = { ...subject.own, clusterId: 'c' };
    let ended = false;
    void subject.search.then(() => (ended = true));
    await eventually('the search to end', () => {
      subject.clock.advance(500);
      return ended;
    });
    expect(asked).toEqual([]);
  });
});

describe('the first members', () => {
  const names = ['a', 'b', 'c'];
  const beginning: Beginning = { kind: 'initial-members', members: names.map((name) => ({ name, address: name })) };

  it('form a cluster once the first by name has contacted all others', async () => {
    const answers = new Map([['b', introductionOf('b', names)]]);
    let asked = 0;
    const introduce = (address: string): Promise<Introduced> => {
      asked += 1;
      const introduction = answers.get(address);
      if (introduction === undefined) return Promise.reject(new Error('not there'));
      return Promise.resolve({ introduction, proven: false });
    };
    const subject = searcher(introductionOf('a', names), beginning, { introduce });
    await eventually('the second round', () => {
      subject.clock.advance(500);
      return asked > 2;
    });
    expect(subject.created).toEqual([]);
    answers.set('c', introductionOf('c', names));
    await eventually('the cluster', () => {
      subject.clock.advance(500);
      return subject.created.length > 0;
    });
    subject.clock.advance(500);
    await subject.search;
    expect(subject.created).toEqual([['a', 'b', 'c']]);
  });

  it.each([
    ['has a different member list', introductionOf('c', ['a', 'c'])],
    ['is another member', introductionOf('x', names)],
    ['belongs to a cluster', introductionOf('c', names, { clusterId: 'old' })],
  ])('create none while one of them %s', async (_, other) => {
    let rounds = 0;
    const introduce = (address: string): Promise<Introduced> => {
      rounds += 1;
      return Promise.resolve({ introduction: address === 'b' ? introductionOf('b', names) : other, proven: false });
    };
    const subject = searcher(introductionOf('a', names), beginning, { introduce });
    await eventually('three rounds', () => {
      subject.clock.advance(500);
      return rounds >= 6;
    });
    expect(subject.created).toEqual([]);
  });
});
