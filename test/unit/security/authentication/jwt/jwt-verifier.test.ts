// Which JWTs stand for a user, and what happens when the issuer replaces its keys.
import { beforeAll, describe, expect, it, onTestFinished } from 'vitest';
import { SignJWT, UnsecuredJWT } from 'jose';
import type { JWTPayload } from 'jose';
import { StoreError } from '../../../../../src/domain/errors.ts';
import {
  IssuerKeys,
  PAUSE_MILLIS,
  REFRESH_MILLIS,
} from '../../../../../src/security/authentication/jwt/issuer-keys.ts';
import { JwtVerifier, SKEW_SECONDS } from '../../../../../src/security/authentication/jwt/jwt-verifier.ts';
import type { JwtRules } from '../../../../../src/security/authentication/jwt/jwt-verifier.ts';
import { silentLogger } from '../../../../../src/runtime/telemetry/logger.ts';
import { eventually } from '../../../../support/eventually.ts';
import { ManualClock } from '../../../../support/manual-clock.ts';
import { keySetOf, SigningKey } from '../../../../support/security/signing-key.ts';

const ISSUER = 'https://issuer.example';
const RULES: JwtRules = {
  issuer: ISSUER,
  audience: 'store',
  userClaim: 'sub',
  rolesClaim: 'roles',
  roles: new Map([
    ['store-admins', 'admin'],
    ['billing', 'writer'],
  ]),
};

let [key, next]: SigningKey[] = [];

beforeAll(async () => {
  [key, next] = [await SigningKey.create('1'), await SigningKey.create('2')];
});

function known(signer: SigningKey | undefined): SigningKey {
  if (signer === undefined) throw new Error('no key');
  return signer;
}

/** What the issuer does. */
interface Issuer {
  /** Its key set; null: it cannot be reached. */
  published: string | null;
  /** How often it was asked. */
  reads: number;
}

interface Scene {
  readonly clock: ManualClock;
  readonly verifier: JwtVerifier;
  readonly issuer: Issuer;
  readonly warnings: readonly string[];
  /** The claims of a good token. */
  readonly claims: JWTPayload;
  /** The name and the roles of the user, or the code and the message of the error. */
  readonly verify: (token: string) => Promise<string>;
}

function scene(rules: Partial<JwtRules> = {}, published: string | null = keySetOf([known(key)])): Scene {
  const clock = new ManualClock();
  const issuer: Issuer = { published, reads: 0 };
  const warnings: string[] = [];
  const logger = { ...silentLogger, warn: (message: string) => warnings.push(message) };
  const source = (): Promise<string> => {
    issuer.reads += 1;
    return issuer.published === null ? Promise.reject(new Error('unreachable')) : Promise.resolve(issuer.published);
  };
  const keys = new IssuerKeys(source, clock, logger);
  onTestFinished(() => keys.stop());
  const verifier = new JwtVerifier({ ...RULES, ...rules }, keys, clock);
  const verify = async (token: string): Promise<string> => {
    try {
      const { name, roles } = await verifier.verify(token);
      return [name, ...roles].join(' ');
    } catch (error) {
      if (error instanceof StoreError) return `${error.code} ${error.message}`;
      throw error;
    }
  };
  const exp = clock.nowMicros() / 1e6 + 300;
  const claims = { iss: ISSUER, aud: 'store', sub: 'ann', exp, roles: ['billing', 'unknown'] };
  return { clock, verifier, issuer, warnings, claims, verify };
}

describe('a JWT', () => {
  it('stands for a user with the roles that its claim is translated to', async () => {
    const { verify, claims } = scene();
    expect(await verify(await known(key).sign(claims))).toBe('jwt:ann writer');
    const both = { ...claims, aud: ['other', 'store'], roles: 'store-admins' };
    expect(await verify(await known(key).sign(both, { typ: 'at+jwt' }))).toBe('jwt:ann admin');
    expect(await verify(await known(key).sign({ ...claims, roles: { admin: true } }))).toBe('jwt:ann');
  });

  it.each([
    ['realm_access.roles', { realm_access: { roles: ['billing'] } }],
    ['https://example.com/roles', { 'https://example.com/roles': ['billing'] }],
    ['kubernetes.io.namespace', { 'kubernetes.io': { namespace: 'billing' } }],
    [
      'resource_access.store.example.com.roles',
      { resource_access: { store: {}, 'store.example.com': { roles: ['billing'] } } },
    ],
    ['scope', { scope: 'openid billing' }],
    ['scp', { scp: 'billing other' }],
  ])('may have the roles at %s', async (rolesClaim, more) => {
    const { verify, claims } = scene({ rolesClaim, userClaim: 'email' });
    expect(await verify(await known(key).sign({ ...claims, email: 'a@b.example', ...more }))).toBe(
      'jwt:a@b.example writer',
    );
  });

  it('gets no role from a word in the name of a group, and may have its user at a path', async () => {
    const { verify, claims } = scene({ userClaim: 'kubernetes.io.pod.name' });
    const more = { roles: 'former store-admins', 'kubernetes.io': { pod: { name: 'a' } } };
    expect(await verify(await known(key).sign({ ...claims, ...more }))).toBe('jwt:a');
  });

  it('is verified with each key that matches', async () => {
    const [twin, stranger] = [await SigningKey.create('1'), await SigningKey.create('1')];
    const { verify, claims } = scene({}, keySetOf([twin, known(key), known(key)]));
    expect(await verify(await known(key).sign(claims))).toBe('jwt:ann writer');
    expect(await verify(await known(key).sign({ ...claims, aud: 'other' }))).toMatch('the claim "aud"');
    expect(await verify(await stranger.sign(claims))).toBe('UNAUTHENTICATED the signature of the JWT is wrong');
  });

  it.each<[string, Readonly<Record<string, unknown>>, string]>([
    ['that is bound to a key', { cnf: { jkt: 'thumbprint' } }, 'the JWT is bound to a key'],
    ['of another issuer', { iss: 'https://other.example' }, 'the claim "iss"'],
    ['without an issuer', { iss: undefined }, 'the claim "iss"'],
    ['for another service', { aud: 'other' }, 'the claim "aud"'],
    ['without an audience', { aud: undefined }, 'the claim "aud"'],
    ['without an end', { exp: undefined }, 'the claim "exp"'],
    ['without a user', { sub: undefined }, 'the claim "sub"'],
    ['with an empty name', { sub: '' }, 'the claim "sub"'],
    ['with a name that is too long', { sub: 'x'.repeat(257) }, 'the claim "sub"'],
  ])('%s is refused', async (_, changes, reason) => {
    const { verify, claims } = scene();
    const answer = await verify(
      await known(key).sign(JSON.parse(JSON.stringify({ ...claims, ...changes })) as JWTPayload),
    );
    expect(answer).toMatch(`UNAUTHENTICATED ${reason}`);
  });

  it('is valid in its time only, give or take the difference of two clocks', async () => {
    const { verify, claims, clock, verifier } = scene();
    const now = clock.nowMicros() / 1e6;
    const at = (times: JWTPayload): Promise<string> =>
      known(key)
        .sign({ ...claims, ...times })
        .then(verify);
    expect(await at({ exp: now - SKEW_SECONDS + 1 })).toBe('jwt:ann writer');
    expect(await at({ exp: now - SKEW_SECONDS })).toBe('UNAUTHENTICATED the JWT has expired');
    expect(await at({ nbf: now + SKEW_SECONDS })).toBe('jwt:ann writer');
    expect(await at({ nbf: now + SKEW_SECONDS + 1 })).toMatch('UNAUTHENTICATED the claim "nbf"');
    const token = await known(key).sign(claims);
    const identity = await verifier.verify(token);
    clock.jump((300 + SKEW_SECONDS) * 1000 - 1);
    expect([verifier.isValid(identity), await verify(token)]).toEqual([true, 'jwt:ann writer']);
    clock.jump(1);
    expect([verifier.isValid(identity), await verify(token)]).toEqual([false, 'UNAUTHENTICATED the JWT has expired']);
  });

  it('that nobody or somebody else has signed is refused', async () => {
    const { verify, claims, issuer } = scene();
    const stranger = await SigningKey.create('1');
    const { pem, jwk } = known(key);
    const secret = (text: string): Promise<string> =>
      new SignJWT(claims).setProtectedHeader({ alg: 'HS256', kid: '1' }).sign(Buffer.from(text));
    const [, payload = '', signature = ''] = (await known(key).sign(claims)).split('.');
    const headerOf = (header: unknown): string => Buffer.from(JSON.stringify(header)).toString('base64url');
    const forged = {
      wrongKey: await stranger.sign(claims),
      keyInHeader: await stranger.sign(claims, { jwk: stranger.jwk }),
      publicKeyAsSecret: await secret(pem),
      publicJwkAsSecret: await secret(JSON.stringify(jwk)),
      keySetAsSecret: await secret(issuer.published ?? ''),
      unsecured: new UnsecuredJWT(claims).encode(),
      none: `${headerOf({ alg: 'none', kid: '1' })}.${payload}.`,
      noneWithSignature: `${headerOf({ alg: 'None', kid: '1' })}.${payload}.${signature}`,
      otherAlgorithm: `${headerOf({ alg: 'RS256', kid: '1' })}.${payload}.${signature}`,
      otherContent: (await known(key).sign(claims)).replace(payload, headerOf({ ...claims, roles: ['store-admins'] })),
      logout: await known(key).sign(claims, { typ: 'logout+jwt' }),
      nothing: '..',
      text: 'a.b.c',
    };
    for (const [name, token] of Object.entries(forged)) {
      // Some of them name a key that does not exist, so that the keys are read again.
      expect(await answered(scene(), token), name).toMatch(/^UNAUTHENTICATED /);
    }
    expect(await verify(await known(key).sign(claims))).toBe('jwt:ann writer');
  });
});

/** The answer, while the time passes. */
async function answered({ clock, verify }: Scene, token: string): Promise<string> {
  const answers: string[] = [];
  const verifying = verify(token).then((text) => answers.push(text));
  await eventually('an answer', () => {
    clock.advance(100);
    return answers.length > 0;
  });
  await verifying;
  return answers.join();
}

describe('the keys of an issuer', () => {
  it('are read again for a JWT with a new one, but not more often than every few seconds', async () => {
    const found = scene();
    const { verify, claims, clock, issuer } = found;
    const [old, fresh] = [await known(key).sign(claims), await known(next).sign(claims)];
    expect(await verify(old)).toBe('jwt:ann writer');
    issuer.published = keySetOf([known(key), known(next)]);
    clock.advance(PAUSE_MILLIS);
    expect(await verify(fresh)).toBe('jwt:ann writer');
    expect(issuer.reads).toBe(2);

    const unknown = await SigningKey.create('3');
    const waiting = Array.from({ length: 10 }, async () => verify(await unknown.sign(claims)));
    // Others do not wait.
    expect(await verify(old)).toBe('jwt:ann writer');
    clock.advance(PAUSE_MILLIS - 1);
    expect(issuer.reads).toBe(2);
    const all = Promise.all(waiting);
    let isOver = false;
    void all.then(() => (isOver = true));
    await eventually('the answers', () => {
      clock.advance(100);
      return isOver;
    });
    expect(new Set(await all)).toEqual(new Set(['UNAUTHENTICATED the issuer has no key that matches the JWT']));
    expect(issuer.reads).toBeLessThanOrEqual(4);
  });

  it('are forgotten when the issuer removes them, and kept while it cannot be reached', async () => {
    const found = scene();
    const { verify, claims, clock, warnings, issuer } = found;
    const token = await known(key).sign(claims);
    expect(await verify(token)).toBe('jwt:ann writer');
    issuer.published = null;
    clock.advance(REFRESH_MILLIS);
    await eventually('a warning', () => warnings.length === 1);
    const later = { ...claims, exp: clock.nowMicros() / 1e6 + 3600 };
    const second = await known(key).sign(later);
    expect(await verify(second)).toBe('jwt:ann writer');
    issuer.published = keySetOf([known(next)]);
    clock.advance(REFRESH_MILLIS);
    await eventually(
      'the new keys',
      async () => (await answered(found, await known(next).sign(later))) === 'jwt:ann writer',
    );
    expect(await answered(found, second)).toBe('UNAUTHENTICATED the issuer has no key that matches the JWT');
  });

  it('may be missing when the server starts', async () => {
    const found = scene({}, null);
    const token = await known(key).sign(found.claims);
    expect(await answered(found, token)).toMatch('NOT_SERVING this member cannot read the keys');
    found.issuer.published = keySetOf([known(key)]);
    expect(await answered(found, token)).toBe('jwt:ann writer');
  });
});
