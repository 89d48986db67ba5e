// The table of attackers in SECURITY.md, line by line. A line without a test fails, and so does a
// test without a line.
import { existsSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { UnsecuredJWT } from 'jose';
import { describe, expect, it, onTestFinished } from 'vitest';
import { GraveyarClient, PermissionDeniedError, UnauthenticatedError } from '../../../src/client/index.ts';
import { loadSettings, printSettings } from '../../../src/runtime/config/load-settings.ts';
import { PasswordHasher } from '../../../src/security/authentication/password-hasher.ts';
import type { PasswordHash } from '../../../src/security/authentication/password-hasher.ts';
import { ManualClock } from '../../support/manual-clock.ts';
import { fixedTls } from '../../support/net/fixed-tls.ts';
import { tap } from '../../support/net/wiretap.ts';
import { ADMIN, startSecured } from '../../support/security/secured-service.ts';
import { AUDIENCE, keySetOf, SigningKey } from '../../support/security/signing-key.ts';
import { testTls } from '../../support/test-certificate.ts';
import { basic } from '../../support/web/api-client.ts';
import { webOfTest } from '../../support/web/web-of-test.ts';
import { ROOT } from '../../tooling/source-tree.ts';

const EVENT = { type: 't' };
const BOB = { username: 'bob', password: 'battery staple' };
const HEALTH = 'grpc.health.v1.Health/Check';
const NONE = new Uint8Array(0);

/** The message of the error, without the name of the stream. */
async function refusalOf(call: Promise<unknown>, streamId: string): Promise<string> {
  const error = await call.catch((reason: unknown) => reason);
  expect(error).toBeInstanceOf(PermissionDeniedError);
  return (error as Error).message.replaceAll(streamId, 'it');
}

/** What each attacker finds, by the first column of the table. */
const HELD: Readonly<Record<string, () => Promise<void>>> = {
  'has no credentials': async () => {
    const { client, raw } = await startSecured();
    const stranger = client();
    const calls = [
      stranger.append('s', [EVENT]),
      stranger.readAll().toArray(),
      stranger.listStreamsPage(),
      stranger.access.users(),
    ];
    await Promise.all(calls.map((call) => expect(call).rejects.toThrow(UnauthenticatedError)));
    expect(Buffer.isBuffer(await raw().unary(HEALTH, NONE))).toBe(true);
  },

  'guesses passwords': async () => {
    const clock = new ManualClock();
    const { as } = await startSecured({}, { clock });
    const guess = (password: string): Promise<unknown> =>
      as({ username: 'admin', password }).append('s', [EVENT]).catch(String);
    let guesses = 0;
    for (; guesses < 5; guesses++) expect(await guess(`${guesses}`)).toContain('the password is wrong');
    for (const seconds of [1, 2, 4, 8, 16, 32, 60, 60]) {
      expect(await guess(`${++guesses}`)).toContain(`try again in ${seconds} second`);
      clock.advance(seconds * 1_000);
      expect(await guess(`${guesses}`)).toContain('the password is wrong');
    }
    expect(await guess(ADMIN.password)).toContain('try again in 60 seconds');
  },

  'forges a JWT': async () => {
    const [key, stranger] = [await SigningKey.create('1'), await SigningKey.create('1')];
    const roles = new Map([['all', 'writer']]);
    const rules = { issuer: 'issuer', audience: AUDIENCE, userClaim: 'sub', rolesClaim: 'roles', roles };
    const keys = (): Promise<string> => Promise.resolve(keySetOf([key]));
    const { as } = await startSecured({}, { jwt: { rules, keys } });
    const append = (token: string): Promise<unknown> => as({ token }).append('s', [EVENT]);
    const now = Math.floor(Date.now() / 1000);
    const claims = { iss: 'issuer', aud: AUDIENCE, sub: 'eve', roles: ['all'], exp: now + 3600 };
    await append(await key.sign(claims));
    const forged = [
      new UnsecuredJWT(claims).encode(),
      await stranger.sign(claims),
      await key.sign({ ...claims, aud: 'another service' }),
      await key.sign({ ...claims, exp: now - 3600 }),
    ];
    for (const token of forged) await expect(append(token)).rejects.toThrow(UnauthenticatedError);
  },

  'wants to know which users exist': async () => {
    const costs: (PasswordHash['cost'] | undefined)[] = [];
    class Watched extends PasswordHasher {
      override verify(password: string, known: PasswordHash | null): Promise<boolean> {
        costs.push(known?.cost);
        return super.verify(password, known);
      }
    }
    const { as } = await startSecured({}, { hasher: new Watched([16, 1, 1]) });
    await as().access.setUser('certified', { roles: ['reader'] });
    costs.length = 0;
    const answers = [];
    for (const username of ['admin', 'certified', 'nobody']) {
      answers.push(await as({ username, password: 'wrong' }).append('s', [EVENT]).catch(String));
    }
    expect(new Set(answers).size).toBe(1);
    // The hasher does the same work for an unknown password: see its unit tests.
    expect(costs).toEqual([[16, 1, 1], undefined, undefined]);
  },

  'is a user with few rights': async () => {
    const { as } = await startSecured();
    const admin = as();
    await admin.access.setRole('own', [{ actions: ['read', 'append'], streams: 'own-*' }]);
    await admin.access.setUser('bob', { password: BOB.password, roles: ['own'] });
    await admin.append('hidden', [EVENT]);
    const bob = as(BOB);
    await bob.append('own-1', [EVENT]);
    const calls: readonly ((streamId: string) => Promise<unknown>)[] = [
      (streamId) => bob.readStream(streamId).toArray(),
      (streamId) => bob.append(streamId, [EVENT], { expectedVersion: 'no-stream' }),
      (streamId) => bob.deleteStream(streamId),
      (streamId) => bob.streamMetadata(streamId),
    ];
    for (const call of calls) {
      expect(await refusalOf(call('hidden'), 'hidden')).toBe(await refusalOf(call('missing'), 'missing'));
    }
    expect((await bob.readAll().toArray()).map(({ streamId }) => streamId)).toEqual(['own-1']);
    expect((await bob.listStreamsPage()).streams.map(({ streamId }) => streamId)).toEqual(['own-1']);
  },

  'has lost a right': async () => {
    const { as } = await startSecured();
    const admin = as();
    await admin.access.setUser('bob', { password: BOB.password, roles: ['reader'] });
    const messages = as(BOB).subscribe({}).messages();
    await messages.next();
    await admin.access.setUser('bob', { roles: [] });
    const rest = async (): Promise<void> => {
      while ((await messages.next()).done !== true);
    };
    await expect(rest()).rejects.toThrow(PermissionDeniedError);
  },

  'reads a backup or a disk': async () => {
    const { as } = await startSecured();
    const admin = as();
    const { secret } = await admin.access.createToken('admin');
    await admin.append('s', [{ ...EVENT, data: 'for everyone who has the disk' }]);
    const events = await admin.readAll({ includeSystem: true }).toArray();
    const stored = events.map(({ data }) => Buffer.from(data).toString()).join('\n');
    expect(stored).toMatch(/"hash":"[\w-]{43}"/);
    expect(stored).not.toContain(ADMIN.password);
    expect(stored).not.toContain(secret);
    expect(stored).toContain('for everyone who has the disk');
  },

  'reads the log, `ps` or `--print-config`': async () => {
    const { as, audit } = await startSecured({}, { auditScope: 'everything' });
    const { secret } = await as().access.createToken('admin');
    await as({ token: secret }).append('s', [{ ...EVENT, data: 'content' }]);
    await as({ username: 'admin', password: 'a wrong secret' }).append('s', [EVENT]).catch(String);
    expect(audit.length).toBeGreaterThan(1);
    expect(JSON.stringify(audit)).not.toMatch(new RegExp(`horse|wrong secret|content|${secret}`));
    const environment = { GRAVEYAR_ADMIN_PASSWORD: ADMIN.password, GRAVEYAR_AUTHENTICATION: 'true' };
    expect(printSettings(loadSettings({ flags: {}, environment, file: null }))).not.toContain('horse');
    const file = { path: 'broken.json', text: '{"adminPassword": horse}' };
    const problems = [expect.not.stringContaining('horse')];
    expect(() => loadSettings({ flags: {}, environment: {}, file })).toThrow(expect.objectContaining({ problems }));
  },

  'runs a web site that a user visits': async () => {
    for (const required of [true, false]) {
      const { api } = await webOfTest(await startSecured({}, { required }));
      // A proxy or a client certificate may log in whatever the browser sends.
      const browser = api.with(basic(ADMIN));
      for (const headers of [
        { origin: 'http://evil.example' },
        { origin: 'null' },
        { 'sec-fetch-site': 'cross-site' },
      ]) {
        expect(await browser.with(headers).failure('POST /streams/s/events', { events: [EVENT] })).toMatch(/^403/);
      }
      const rebound = api.with({ host: 'evil.example', origin: 'http://evil.example' });
      expect((await rebound.send('GET /events')).status).toBe(required ? 401 : 403);
      const { json, headers } = await browser.send('GET /events');
      expect(json).toEqual({ events: [] });
      expect(Object.keys(headers).filter((name) => /^(set-cookie|access-control-)/.test(name))).toEqual([]);
      expect(headers['content-security-policy']).toContain("frame-ancestors 'none'");
    }
  },

  'writes HTML into events or names': async () => {
    const { api } = await webOfTest(await startSecured());
    const admin = api.with(basic(ADMIN));
    await admin.ok('POST /streams/%3Cb%3E/events', {
      events: [{ ...EVENT, dataText: '<script>', contentType: 'text/html' }],
    });
    for (const line of ['GET /streams/%3Cb%3E/events', 'GET /streams/%3Ci%3E/events']) {
      const { headers } = await admin.send(line);
      expect(headers).toMatchObject({ 'content-type': 'application/json', 'x-content-type-options': 'nosniff' });
      expect(headers['content-security-policy']).toMatch(/^default-src 'none'; script-src 'self';(?!.*unsafe)/);
    }
  },

  'listens on the network': async () => {
    const { cert, key } = testTls;
    for (const tls of [null, fixedTls({ cert, key, ca: null })]) {
      const { port } = await startSecured(tls === null ? {} : { tls });
      const wire = await tap(port);
      const options = tls === null ? {} : { tls: { ca: cert } };
      const client = new GraveyarClient(`localhost:${wire.port}`, { ...options, credentials: ADMIN, discover: false });
      onTestFinished(() => {
        client.close();
        wire.stop();
      });
      await client.append('s', [{ ...EVENT, data: 'an event in plain text' }]);
      expect(wire.heard().includes('an event in plain text')).toBe(tls === null);
    }
  },
};

/** Lines that other tests cover. */
const ELSEWHERE: Readonly<Record<string, string>> = {
  'has a certificate of another authority': 'test/integration/server/forged-certificates.quick.test.ts',
  'is a member of another cluster': 'test/integration/peer/peer-transport.test.ts',
  "has the operator's token": 'test/unit/security/authentication/operator-token.test.ts',
  'may scrape the metrics': 'test/unit/web/request-guard.test.ts',
  'sends endless or broken requests': 'test/stress/abuse/abuse.long.test.ts',
};

const text = readFileSync(join(ROOT, '.github/SECURITY.md'), 'utf8');
const table = /^\| attacker .*\n\|[ -|]*\n((?:\|.*\n)+)/m.exec(text)?.[1] ?? '';
const attackers = table.split('\n').flatMap((line) => /^\| (.+?) +\|/.exec(line)?.[1] ?? []);

describe('an attacker who', () => {
  it('is in the table of SECURITY.md has a test', () => {
    expect(attackers.sort()).toEqual([...Object.keys(HELD), ...Object.keys(ELSEWHERE)].sort());
    for (const path of Object.values(ELSEWHERE)) expect(existsSync(join(ROOT, path)), path).toBe(true);
  });

  it.each(Object.entries(HELD))('%s', async (_, check) => {
    await check();
  });
});
