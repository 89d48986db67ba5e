// The Cluster service with a scripted ClusterAdmin: what it calls, what it rejects itself, and how
// errors are shown.
import { PassThrough, Readable } from 'node:stream';
import { text } from 'node:stream/consumers';
import { status } from '@grpc/grpc-js';
import { describe, expect, it, onTestFinished } from 'vitest';
import { runProgram } from '../../../src/cli/program.ts';
import type { ClusterAdmin, ClusterStatus, MemberStatus } from '../../../src/storage/ports/cluster-admin.ts';
import { StoreError } from '../../../src/domain/errors.ts';
import {
  AddLearnerRequest,
  RemoveRequest,
  TransferLeadershipRequest,
} from '../../../src/wire/gen/graveyar/v1/cluster.ts';
import { systemClock } from '../../../src/lib/clock.ts';
import { startService } from '../../support/grpc/grpc-service.ts';
import type { GrpcService } from '../../support/grpc/grpc-service.ts';
import { runCli } from '../../support/run-cli.ts';
import { ROOT } from '../../tooling/source-tree.ts';

const SELF = 1;
const seven: MemberStatus = {
  ...{ id: 7, name: 'seven', peerAddress: 'seven:2', clientAddress: 'seven:1', role: 'learner' },
  ...{
    outgoing: false,
    active: true,
    matchIndex: 1,
    snapshotting: false,
    caughtUp: true,
    healthy: true,
    quarantine: null,
    disk: null,
  },
};
const method = (name: string): string => `graveyar.v1.Cluster/${name}`;

/** Starts a leader with these members that records the calls of its ClusterAdmin. */
async function leaderOf(
  members: Set<number>,
  refusal: Error | null = null,
): Promise<{ service: GrpcService; asked: string[] }> {
  const asked: string[] = [];
  const note = (...words: unknown[]): Promise<void> => {
    asked.push(words.join(' '));
    return Promise.resolve();
  };
  const notExpected = (): never => {
    throw new Error('not expected by the test');
  };
  const hint = { leaderId: SELF, endpoint: 'one:1', self: true };
  const admin: ClusterAdmin = {
    status: () => ({ memberId: SELF, members: [seven], clusterId: 'c' }) as Partial<ClusterStatus> as ClusterStatus,
    leader: () => hint,
    waitForLeader: () => Promise.resolve(hint),
    bootstrap: (clusterId, id) => note('bootstrap', clusterId, id),
    discard: notExpected,
    heal: notExpected,
    rotateKey: notExpected,
    addLearner: async (address) => {
      await note('add', address);
      if (refusal !== null) throw refusal;
      return { ...seven, peerAddress: address };
    },
    invite: notExpected,
    promote: notExpected,
    remove: async (id) => {
      await note('remove', id);
      members.delete(id);
    },
    replace: (oldId, newId) => note('replace', oldId, newId),
    reclaim: () => undefined,
    setPriority: () => undefined,
    transferLeadership: async (id) => {
      await note('transfer', id);
      if (refusal !== null) throw refusal;
    },
    erasure: async (position) => {
      await note('erasure', position);
      return { position, done: false, members: [{ id: 7, name: 'seven', done: false, active: true }] };
    },
    watch: notExpected,
  };
  const service = await startService({ cluster: { admin, forwardTls: null } });
  onTestFinished(() => service.stop());
  return { service, asked };
}

describe('the status of a quarantined member', () => {
  it('has the kind', async () => {
    const kind = 'set-back';
    const numbers = { term: 1, lastIndex: 1, commitIndex: 1, appliedIndex: 1, appliedEnd: 0 };
    const unset = { lineage: null, leaderId: null, newestEventAt: null };
    const quarantine = { kind, finding: 'a page' };
    const shown = { ...numbers, ...unset, clusterId: 'c', memberId: SELF, role: 'follower', changing: false };
    const admin = { status: () => ({ ...shown, quarantine, members: [seven] }) } as unknown as ClusterAdmin;
    const service = await startService({ cluster: { admin, forwardTls: null } });
    onTestFinished(() => service.stop());
    expect(await service.client().cluster.status()).toMatchObject({
      quarantineKind: kind,
      quarantine: `${kind}: a page`,
    });
  });
});

describe('the status of servers without a peer port', () => {
  it('has the version of each, although each knows only its own', async () => {
    const addresses: string[] = [];
    for (const self of [1, 2]) {
      const members = (): MemberStatus[] =>
        addresses.map((clientAddress, at) => {
          const version = at + 1 === self ? `0.${self}.0` : undefined;
          return { ...seven, id: at + 1, role: 'voter', active: true, peerAddress: '', clientAddress, version };
        });
      const numbers = { memberId: self, term: 1, lastIndex: 1, commitIndex: 1, appliedIndex: 1, appliedEnd: 0 };
      const shown = { ...numbers, clusterId: 'c', role: 'follower', changing: false, leaderId: null, quarantine: null };
      const admin = { status: () => ({ ...shown, members: members() }) } as unknown as ClusterAdmin;
      const service = await startService({ cluster: { admin, forwardTls: null } });
      onTestFinished(() => service.stop());
      addresses.push(service.address);
    }
    const { stdout } = await runCli(ROOT, ['cluster', 'status', '--json', '--address', addresses[0] ?? '']);
    expect(JSON.parse(stdout)).toMatchObject({ members: [{ version: '0.1.0' }, { version: '0.2.0' }] });
  });
});

describe('the removal of a member', () => {
  it('requires the id of the member', async () => {
    const { service, asked } = await leaderOf(new Set([SELF]));
    const request = RemoveRequest.encode({ memberId: 0 }).finish();
    expect(await service.raw().failure(method('Remove'), request)).toMatchObject({
      code: status.INVALID_ARGUMENT,
      details: 'member_id: must be set',
    });
    expect(asked).toEqual([]);
  });
});

describe('a leadership transfer', () => {
  it('goes to the given member, or to any member if none is given; 0 is invalid', async () => {
    const { service, asked } = await leaderOf(new Set([SELF, 2]));
    const raw = service.raw();
    const ask = (memberId?: number): Promise<unknown> =>
      raw.unary(method('TransferLeadership'), TransferLeadershipRequest.encode({ memberId }).finish());
    await ask(2);
    await ask();
    expect(asked).toEqual(['transfer 2', 'transfer ']);
    expect(await ask(0)).toMatchObject({ code: status.INVALID_ARGUMENT, details: 'member_id: must be set' });
    expect(asked).toHaveLength(2);
  });
});

describe('the address of a learner', () => {
  it.each(['ten:1', 'ten:65535', '[::1]:4002'])('%s is accepted', async (address) => {
    const { service, asked } = await leaderOf(new Set([SELF]));
    await service.client().cluster.addLearner(address);
    expect(asked).toEqual([`add ${address}`]);
  });

  it.each(['ten', ':4002', 'ten:', 'ten:0', 'ten:65536', 'ten:1234567'])('%s is rejected', async (peerAddress) => {
    const { service, asked } = await leaderOf(new Set([SELF]));
    const request = AddLearnerRequest.encode({ peerAddress }).finish();
    expect(await service.raw().failure(method('AddLearner'), request)).toMatchObject({
      code: status.INVALID_ARGUMENT,
      details: 'peer_address: is not an address; allowed: host:port, the port from 1 to 65535',
    });
    expect(asked).toEqual([]);
  });
});

/** Runs `graveyar cluster …` against the service and returns its exit code and error output. */
async function command(service: GrpcService, ...args: string[]): Promise<[number, string]> {
  const stderr = new PassThrough();
  const terminal = { stdin: Readable.from([]), stdout: new PassThrough(), stderr, environment: {}, clock: systemClock };
  const interrupted = new AbortController().signal;
  const code = await runProgram(['cluster', ...args, '--address', service.address], { ...terminal, interrupted });
  stderr.end();
  return [code, await text(stderr)];
}

describe('an unreachable learner', () => {
  const reason = 'nobody answers at ten:4002: it took longer than 5 s';
  it("is reported with the server's message", async () => {
    const { service, asked } = await leaderOf(
      new Set([SELF]),
      new StoreError('MEMBERSHIP_REFUSED', reason, { reason }),
    );
    expect(await command(service, 'add-learner', 'ten:4002')).toEqual([9, `graveyar: ${reason}\n`]);
    expect(asked).toEqual(['add ten:4002']);
  });
});

describe('a refusal', () => {
  it('includes the names of known members', async () => {
    const reason = 'member 7 is no voter, and member 77 is not known';
    const { service } = await leaderOf(new Set(), new StoreError('MEMBERSHIP_REFUSED', reason, { reason }));
    const words = 'graveyar: seven (7) is no voter, and member 77 is not known\n';
    expect(await command(service, 'transfer', 'seven')).toEqual([9, words]);
  });
});

it('a method with the generated codec refuses text that is not UTF-8', async () => {
  const { service, asked } = await leaderOf(new Set());
  const answer = await service.raw().unary(method('AddLearner'), Buffer.of(0x0a, 1, 0xff));
  expect(answer).toMatchObject({ code: status.INVALID_ARGUMENT });
  expect(answer).toHaveProperty('details', expect.stringContaining('is not valid UTF-8'));
  expect(asked).toEqual([]);
});
