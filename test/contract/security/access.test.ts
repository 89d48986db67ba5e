// Users, roles and tokens over gRPC, through the SDK.
import { describe, expect, it } from 'vitest';
import { PermissionDeniedError, UnauthenticatedError } from '../../../src/client/index.ts';
import type { GraveyarClient } from '../../../src/client/index.ts';
import { encodeChange } from '../../../src/security/access-events.ts';
import { hashOfToken } from '../../../src/security/authentication/authenticator.ts';
import { startSecured } from '../../support/security/secured-service.ts';

const EVENT = { type: 't' };

async function read(client: GraveyarClient, streamId: string): Promise<number> {
  let count = 0;
  for await (const event of client.readStream(streamId)) count += event.revision >= 0 ? 1 : 0;
  return count;
}

describe('a server with authentication', () => {
  it('rejects calls without credentials, and with wrong ones', async () => {
    const { as, client } = await startSecured();
    await expect(client().append('s', [EVENT])).rejects.toThrow(UnauthenticatedError);
    const wrong = as({ username: 'admin', password: 'wrong' });
    const unknown = as({ username: 'nobody', password: 'wrong' });
    const answer = 'the user name or the password is wrong';
    await expect(wrong.append('s', [EVENT])).rejects.toThrow(answer);
    await expect(unknown.append('s', [EVENT])).rejects.toThrow(answer);
    await expect(as({ token: 'graveyar-token-x' }).append('s', [EVENT])).rejects.toThrow(UnauthenticatedError);
    await as().append('s', [EVENT]);
  });

  it("names a stream's ACL when that refuses what the user's roles grant", async () => {
    const { as } = await startSecured();
    await as().access.setUser('ann', { password: 'password 1', roles: ['writer'] });
    await as().setStreamMetadata('s', { acl: { write: ['bob'] } });
    await expect(as({ username: 'ann', password: 'password 1' }).append('s', [EVENT])).rejects.toThrow(
      'the ACL of stream "s" does not give user "ann" the action "append"; nothing was done',
    );
  });

  it('lets users do what their roles grant, from the moment on that they do', async () => {
    const { as } = await startSecured();
    const admin = as();
    await admin.access.setRole('orders', []);
    await admin.access.setUser('ann', { password: 'password 1', roles: ['orders'] });
    const ann = as({ username: 'ann', password: 'password 1' });
    await expect(ann.append('orders-1', [EVENT])).rejects.toThrow(
      new PermissionDeniedError('user "ann" needs the action "append" on stream "orders-1"; nothing was done', {
        action: 'append',
        target: 'stream "orders-1"',
      }),
    );
    await admin.access.setRole('orders', [{ actions: ['append', 'read'], streams: 'orders-*' }]);
    await ann.append('orders-1', [EVENT]);
    expect(await read(ann, 'orders-1')).toBe(1);
    await expect(ann.append('users-1', [EVENT])).rejects.toThrow(PermissionDeniedError);
    await admin.access.removeRole('orders');
    await expect(ann.append('orders-1', [EVENT])).rejects.toThrow(PermissionDeniedError);
  });

  it('accepts a token until it is revoked, and a password until it changes', async () => {
    const { as } = await startSecured();
    const admin = as();
    await admin.access.setUser('ann', { password: 'password 1', roles: ['writer'] });
    const { secret, id } = await admin.access.createToken('ann', { description: 'for tests' });
    const [byToken, byPassword] = [as({ token: secret }), as({ username: 'ann', password: 'password 1' })];
    await byToken.append('s', [EVENT]);
    await byPassword.append('s', [EVENT]);
    expect(await admin.access.tokens()).toMatchObject([{ id, user: 'ann', description: 'for tests' }]);
    await admin.access.revokeToken(id);
    await expect(byToken.append('s', [EVENT])).rejects.toThrow(UnauthenticatedError);
    await admin.access.setUser('ann', { password: 'password 2' });
    await expect(byPassword.append('s', [EVENT])).rejects.toThrow(UnauthenticatedError);
  });

  it('rejects a token of an earlier user of the same name', async () => {
    const { as, pipeline } = await startSecured();
    const expiresAt = (Date.now() + 3_600_000) * 1000;
    const token = { id: '0123456789abcdef', user: 'ann', description: '', hash: hashOfToken('left'), expiresAt };
    // As if it was created at the same time as its user was removed.
    const part = { streamId: '$tokens', events: [encodeChange({ kind: 'token', value: token }, null)] };
    const streams = [{ ...part, expectedVersion: { kind: 'any' } as const }];
    await pipeline.append({ streams, condition: null }, new AbortController().signal);
    const admin = as();
    await admin.access.setUser('ann', { roles: ['writer'] });
    await expect(as({ token: 'left' }).append('s', [EVENT])).rejects.toThrow(UnauthenticatedError);
    const { secret } = await admin.access.createToken('ann');
    await admin.access.setUser('ann', { roles: ['writer', 'reader'] });
    await as({ token: secret }).append('s', [EVENT]);
  });
});
