// Queries members over gRPC. A status counts only if it comes from the member itself.
import { afterAll, beforeAll, describe, expect, it } from 'vitest';
import { answerOf, queryMembers } from '../../../operator/observe/members/query-members.ts';
import { MemberPool } from '../../../operator/observe/members/member-pool.ts';
import type { MemberTarget } from '../../../operator/observe/members/member-pool.ts';
import type { ClusterMember, ClusterState } from '../../../src/client/cluster-state.ts';
import { startCluster } from '../../support/processes/cluster-processes.ts';
import type { ClusterNode, ClusterProcesses } from '../../support/processes/cluster-processes.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import type { TemporaryDirectory } from '../../support/temporary-directory.ts';

const limits = { signal: new AbortController().signal, deadlineMillis: 2_000 };

describe('a query of all members', () => {
  let directory: TemporaryDirectory;
  let cluster: ClusterProcesses;
  const pool = new MemberPool(5_000);

  beforeAll(async () => {
    directory = await temporaryDirectory();
    cluster = await startCluster(directory.path);
  }, 300_000);

  afterAll(async () => {
    pool.close();
    await cluster.stop();
    await directory.remove();
  });

  const targetOf = ({ name, address }: ClusterNode): [string, MemberTarget] => [
    name,
    { podUid: name, address, serverName: name, tls: null },
  ];

  const ask = async (): ReturnType<typeof queryMembers> =>
    queryMembers(pool, 'shop/store', new Map(cluster.nodes.map(targetOf)), limits);

  it('returns the status of each member itself, and none for a dead member', async () => {
    const members = await cluster.client().cluster.members();
    const idOf = (name: string): number | undefined => members.find((member) => member.name === name)?.id;
    // Members that have just started may not answer yet.
    const allAnswer = async (): Promise<boolean> => [...(await ask()).values()].every(({ kind }) => kind === 'member');
    await expect.poll(allAnswer, { timeout: 20_000 }).toBe(true);
    // Long enough for a client with discovery to find the other members.
    const end = performance.now() + 2_500;
    while (performance.now() < end) {
      const answers = await ask();
      for (const { name } of cluster.nodes)
        expect(answers.get(name)).toMatchObject({ kind: 'member', memberId: idOf(name) });
    }
    const [gone] = cluster.nodes;
    if (gone === undefined) throw new Error('there is no node');
    await gone.kill();
    const address = targetOf(gone)[1];
    for (let round = 0; round < 2; round++) {
      expect((await ask()).get(gone.name)).toMatchObject({ kind: 'unreachable' });
      await expect(pool.clientOf('shop/store', address).status(limits)).rejects.toMatchObject({
        name: expect.stringMatching(/^(?:Unavailable|DeadlineExceeded)Error$/) as unknown,
      });
    }
  });

  it('returns why a member is not ready', async () => {
    await Promise.all(cluster.nodes.slice(0, -1).map((node) => node.kill()));
    const notReady: unknown = expect.stringContaining('reaches no majority');
    await expect.poll(async () => [...(await ask()).values()].at(-1), { timeout: 30_000 }).toMatchObject({ notReady });
  });

  it('returns why the new connections of a member fail', async () => {
    await Promise.all(cluster.nodes.slice(0, -1).map((node) => node.kill()));
    const failed = { connectionError: expect.any(String) as unknown };
    const members = [failed, failed, { connectionError: undefined }];
    await expect.poll(async () => [...(await ask()).values()].at(-1), { timeout: 30_000 }).toMatchObject({ members });
  });
});

describe('a status', () => {
  const member: ClusterMember = {
    id: 7,
    name: 'store-1',
    peerAddress: 'store-1:4002',
    clientAddress: 'store-1:4000',
    role: 'leader',
    outgoing: false,
    active: true,
    matchIndex: 3,
    snapshotting: false,
    caughtUp: true,
    healthy: true,
    quarantine: null,
    disk: null,
  };
  const state: ClusterState = {
    clusterId: 'c',
    memberId: 7,
    role: 'leader',
    term: 2,
    leaderId: 7,
    lastIndex: 3,
    commitIndex: 3,
    appliedIndex: 3,
    events: 0,
    newestEventAt: null,
    changing: false,
    quarantine: null,
    quarantineKind: null,
    risks: [],
    members: [member],
  };

  it('is accepted from the member in the queried pod', () => {
    expect(answerOf(state, 'store-1')).toMatchObject({ kind: 'member', memberId: 7, role: 'leader' });
  });

  it('of another member counts as unreachable', () => {
    expect(answerOf(state, 'store-2')).toEqual({ kind: 'unreachable', reason: 'its address belongs to store-1' });
  });

  it('without a member list is accepted, as there is no name to compare', () => {
    expect(answerOf({ ...state, clusterId: null, members: [] }, 'store-2')).toEqual({ kind: 'waiting', memberId: 7 });
    expect(answerOf({ ...state, members: [], role: 'follower' }, 'store-2')).toMatchObject({
      kind: 'member',
      memberId: 7,
    });
  });

  it('reports the kind of a quarantine, or `unknown` if the server is too old', () => {
    const quarantined = { ...state, quarantine: 'damaged: a page' };
    const told = { kind: 'damaged', text: 'damaged: a page' };
    expect(answerOf({ ...quarantined, quarantineKind: 'damaged' }, 'store-1')).toMatchObject({ quarantine: told });
    expect(answerOf(quarantined, 'store-1')).toMatchObject({ quarantine: { ...told, kind: 'unknown' } });
    expect(answerOf(state, 'store-1')).toMatchObject({ quarantine: null });
  });

  it('says why the member is stuck', () => {
    expect(answerOf({ ...state, stuck: 'log' }, 'store-1')).toMatchObject({ stuck: 'log' });
    expect(answerOf({ ...state, stuck: null }, 'store-1')).not.toHaveProperty('stuck');
  });

  it('with an unknown role counts as unreachable', () => {
    expect(answerOf({ ...state, role: 'king' }, 'store-1')).toEqual({
      kind: 'unreachable',
      reason: 'it has the unknown role king',
    });
  });
});
