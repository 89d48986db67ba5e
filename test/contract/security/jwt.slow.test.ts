// Users of an OpenID Connect issuer, with the SDK and the CLI.
import { describe, expect, it } from 'vitest';
import type { JWTPayload } from 'jose';
import type { GraveyarClient } from '../../../src/client/index.ts';
import { PermissionDeniedError, UnauthenticatedError } from '../../../src/client/index.ts';
import { loadSettings } from '../../../src/runtime/config/load-settings.ts';
import { jwtOptions } from '../../../src/server/access/jwt-options.ts';
import { SKEW_SECONDS } from '../../../src/security/authentication/jwt/jwt-verifier.ts';
import { eventually } from '../../support/eventually.ts';
import { publishIssuer } from '../../support/security/jwt-issuer.ts';
import { AUDIENCE, SigningKey } from '../../support/security/signing-key.ts';
import type { PublishedIssuer } from '../../support/security/jwt-issuer.ts';
import { startSecured } from '../../support/security/secured-service.ts';
import type { SecuredService } from '../../support/security/secured-service.ts';

const EVENT = { type: 't' };

interface Scene extends SecuredService {
  readonly issuer: PublishedIssuer;
  /** A token that is valid for some seconds, with the group `writers` unless the claims differ. */
  readonly token: (seconds: number, claims?: JWTPayload) => Promise<string>;
}

async function scene(): Promise<Scene> {
  const key = await SigningKey.create('1');
  const issuer = await publishIssuer(key);
  const flags = {
    authentication: true,
    jwtIssuer: issuer.url,
    jwtAudience: AUDIENCE,
    jwtRoles: 'writers=writer,typo=writter',
  };
  const service = await startSecured({}, { jwt: jwtOptions(loadSettings({ flags, environment: {}, file: null })) });
  const token = (seconds: number, claims: JWTPayload = {}): Promise<string> => {
    const exp = Math.ceil(Date.now() / 1000) + seconds - SKEW_SECONDS;
    return key.sign({ iss: issuer.url, aud: AUDIENCE, sub: 'ann', roles: ['writers'], exp, ...claims });
  };
  return { ...service, issuer, token };
}

/** Reads the stream `s` until `count` events have arrived. */
async function follow(client: GraveyarClient, count: number, arrived: number[]): Promise<void> {
  for await (const event of client.subscribe({ stream: 's' })) {
    arrived.push(event.revision);
    if (arrived.length === count) return;
  }
}

describe('a JWT', () => {
  it.each([
    [undefined, 'it has no text in the claim "roles" (--jwt-roles-claim)'],
    [['guests'], '--jwt-roles lists no value of its claim "roles"'],
    [['typo'], '--jwt-roles names "writter", which the store does not have'],
  ])('with the groups %j is told why it has no role', async (roles, cause) => {
    const { as, token } = await scene();
    const refused = as({ token: await token(300, { roles }) }).append('s', [EVENT]);
    await expect(refused).rejects.toThrow(`the JWT maps to no role: ${cause}`);
  });

  it('authenticates a user whom the store does not know, with the roles of its groups', async () => {
    const { as, token, audit, issuer } = await scene();
    const writer = as({ token: await token(300) });
    await writer.append('s', [EVENT]);
    expect(await writer.readStream('s').toArray()).toHaveLength(1);
    await expect(writer.deleteStream('s')).rejects.toThrow('user "jwt:ann" needs the action "delete"');
    await expect(writer.access.users()).rejects.toThrow(PermissionDeniedError);
    await eventually('the refusals', () => audit.length >= 2);
    expect(audit[0]).toMatchObject({ user: 'jwt:ann', by: 'jwt', outcome: 'denied' });
    // The store's own administrator has the same name, and other rights.
    const admin = as({ token: await token(300, { sub: 'admin' }) });
    await expect(admin.access.users()).rejects.toThrow('user "jwt:admin" needs');
    const nobody = as({ token: await token(300, { roles: [] }) });
    await expect(nobody.append('s', [EVENT])).rejects.toThrow(PermissionDeniedError);
    expect(issuer.asked).toEqual(['/.well-known/openid-configuration', '/keys']);
  });

  it('can be named in the ACL of a stream', async () => {
    const { as, token } = await scene();
    await as().setStreamMetadata('s', { acl: { read: ['jwt:ann'] } });
    await as().append('s', [EVENT]);
    expect(
      await as({ token: await token(300) })
        .readStream('s')
        .toArray(),
    ).toHaveLength(1);
    const bob = as({ token: await token(300, { sub: 'bob' }) });
    await expect(bob.readStream('s').toArray()).rejects.toThrow(PermissionDeniedError);
  });

  it('ends subscriptions when it expires, and the SDK continues with a new one', async () => {
    const { as, client, token } = await scene();
    let asked = 0;
    const credentials = async (): Promise<{ token: string }> => ({ token: await token(asked++ === 0 ? 4 : 300) });
    const arrived: number[] = [];
    const complete = follow(client({ discover: false, credentials }), 2, arrived);
    const ended = follow(as({ token: await token(4) }), 2, []);
    await as().append('s', [EVENT]);
    await expect(ended).rejects.toThrow(UnauthenticatedError);
    await eventually('the second token', () => asked >= 2);
    await as().append('s', [EVENT]);
    await complete;
    expect(arrived).toEqual([0, 1]);
  });

  it('can be replaced during a session', async () => {
    const { client, token } = await scene();
    let asked = 0;
    const credentials = async (): Promise<{ token: string }> => ({ token: await token(asked++ === 0 ? 4 : 300) });
    const renewing = client({ discover: false, credentials });
    const session = renewing.session();
    await eventually('the second token', async () => {
      await session.append('s', [EVENT]);
      return asked >= 2;
    });
    await session.close();
    const events = await renewing.readStream('s').toArray();
    expect(new Set(events.map(({ id }) => id)).size).toBe(events.length);
  });
});
