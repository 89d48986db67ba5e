// What members ask each other besides Raft messages, over real sockets.
import { describe, expect, it, onTestFinished } from 'vitest';
import type { ClusterCredentials } from '../../../src/cluster/membership/cluster-secrets.ts';
import type { Introduced } from '../../../src/cluster/transport.ts';
import { StoreError } from '../../../src/domain/errors.ts';
import { startService } from '../../support/grpc/grpc-service.ts';
import { credentialsOf, startMember } from '../../support/cluster/peer-transports.ts';

describe('requests', () => {
  const signal = (): AbortSignal => AbortSignal.timeout(20_000);

  it('find out who listens, and whether it knows the key', async () => {
    const [a, b] = [await startMember({ id: 1, clusterId: null }), await startMember({ id: 2, knownIds: [2, 5] })];
    const introduction = { ...b.self.introduction, startId: '', initialMembers: ['x', 'y'] };
    b.self = { ...b.self, introduction };
    const ask = (credentials: ClusterCredentials | null): Promise<Introduced> =>
      a.transport.introduce(b.peer.address, credentials, signal());
    expect(await ask(credentialsOf('c'))).toEqual({ introduction, proven: true });
    expect((await ask({ clusterId: 'c', key: credentialsOf('d').key })).proven).toBe(false);
    expect((await ask(null)).proven).toBe(false);
  });

  it('to join contain the token, and return the address of the leader or the reason for a refusal', async () => {
    const asked: string[] = [];
    const refused = new StoreError('MEMBERSHIP_REFUSED', 'no such invitation', { reason: 'no such invitation' });
    const a = await startMember({ id: 1, clusterId: null });
    const b = await startMember({
      id: 2,
      join: ({ member: { id } }, token) => {
        asked.push(`${id} ${token}`);
        return token === 'good' ? Promise.resolve('leader:4002') : Promise.reject(refused);
      },
    });
    expect(await a.transport.join(b.peer.address, 'good', signal())).toBe('leader:4002');
    await expect(a.transport.join(b.peer.address, 'bad', signal())).rejects.toMatchObject({
      code: 'MEMBERSHIP_REFUSED',
      message: 'no such invitation',
    });
    expect(asked).toEqual(['1 good', '1 bad']);
  });

  it('to update a description contain the current one', async () => {
    const [a, b] = [await startMember({ id: 1 }), await startMember({ id: 2 })];
    a.transport.setPeers([b.peer]);
    await a.transport.describe(2, signal());
    expect(b.described).toEqual([a.self.introduction.member]);
  });

  it('to attest a member are answered', async () => {
    const [a, b] = [await startMember({ id: 1 }), await startMember({ id: 2 })];
    a.transport.setPeers([b.peer]);
    const answer = await a.transport.attest(2, Buffer.from('this'), signal());
    expect(Buffer.from(answer).toString()).toBe('1 says this');
  });

  it('explain the error when the port is the one for clients', async () => {
    const a = await startMember({ id: 1 });
    const service = await startService();
    onTestFinished(() => service.stop());
    const message = expect.stringContaining('this is its port for clients') as string;
    await expect(a.transport.introduce(service.address, null, signal())).rejects.toMatchObject({
      code: 'MEMBERSHIP_REFUSED',
      message,
    });
  });

  it('fail when no process listens, and when they are aborted', async () => {
    const a = await startMember({ id: 1 });
    const gone = await startMember({ id: 2 });
    await gone.transport.stop();
    await expect(a.transport.introduce(gone.peer.address, null, signal())).rejects.toThrow('ECONNREFUSED');
    const reason = new Error('changed my mind');
    await expect(a.transport.introduce(gone.peer.address, null, AbortSignal.abort(reason))).rejects.toBe(reason);
  });
});
