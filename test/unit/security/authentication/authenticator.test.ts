// Who a caller is, and what guessing costs.
import { describe, expect, it } from 'vitest';
import { StoreError } from '../../../../src/domain/errors.ts';
import { Authenticator, hashOfToken } from '../../../../src/security/authentication/authenticator.ts';
import type { Caller, CallerCredentials } from '../../../../src/security/caller.ts';
import { AccessDirectory } from '../../../../src/security/directory.ts';
import { PasswordHasher } from '../../../../src/security/authentication/password-hasher.ts';
import type { PasswordHash } from '../../../../src/security/authentication/password-hasher.ts';
import { ManualClock } from '../../../support/manual-clock.ts';

/** Counts the passwords that it verifies. */
class CountingHasher extends PasswordHasher {
  verified = 0;

  constructor() {
    super([16, 1, 1]);
  }

  override verify(password: string, known: PasswordHash | null): Promise<boolean> {
    this.verified += 1;
    return super.verify(password, known);
  }
}

interface Scene {
  readonly clock: ManualClock;
  readonly hasher: CountingHasher;
  readonly directory: AccessDirectory;
  readonly authenticator: Authenticator;
  /** Signs in. Returns the user, or the code and the message of the error. */
  readonly login: (user: string, password: string, address?: string, connection?: object) => Promise<string>;
}

async function scene(): Promise<Scene> {
  const [clock, hasher, directory] = [new ManualClock(), new CountingHasher(), new AccessDirectory()];
  directory.fold({ kind: 'user', value: { name: 'ann', roles: [], password: await hasher.hash('right') } });
  const authenticator = new Authenticator(directory, hasher, clock);
  const login = async (user: string, password: string, address = '10.0.0.1', connection = {}): Promise<string> => {
    const authorization = `Basic ${Buffer.from(`${user}:${password}`).toString('base64')}`;
    return nameOf(() => authenticator.authenticate({ authorization, address, connection, certificateNames: () => [] }));
  };
  return { clock, hasher, directory, authenticator, login };
}

async function nameOf(work: () => Caller | Promise<Caller>): Promise<string> {
  try {
    return (await work()).user;
  } catch (error) {
    if (error instanceof StoreError) return `${error.code} ${error.message}`;
    throw error;
  }
}

const WRONG = 'UNAUTHENTICATED the user name or the password is wrong';

describe('a password', () => {
  it('is hashed once while it stays valid, also for calls at the same time', async () => {
    const { login, hasher, directory } = await scene();
    expect(await Promise.all([login('ann', 'right'), login('ann', 'right')])).toEqual(['ann', 'ann']);
    expect(await login('ann', 'right')).toBe('ann');
    expect(hasher.verified).toBe(1);
    directory.fold({ kind: 'user', value: { name: 'ann', roles: [], password: await hasher.hash('new') } });
    expect(await login('ann', 'right')).toBe(WRONG);
  });

  it('is hashed for an unknown user too, with the same answer', async () => {
    const { login, hasher, directory } = await scene();
    directory.fold({ kind: 'user', value: { name: 'bob', roles: [], password: null } });
    for (const user of ['ann', 'nobody', 'bob']) expect(await login(user, 'wrong')).toBe(WRONG);
    expect(hasher.verified).toBe(3);
  });

  it('cannot be guessed fast, and guesses lock nobody out elsewhere', async () => {
    const { login, clock, hasher } = await scene();
    for (let guess = 1; guess <= 5; guess++) expect(await login('ann', `${guess}`)).toBe(WRONG);
    expect(await login('ann', 'right')).toMatch('too many logins from this address have failed; try again in 1 second');
    expect(hasher.verified).toBe(5);
    expect(await login('ann', 'right', '10.0.0.2')).toBe('ann');
    clock.advance(1_000);
    expect(await login('ann', '6')).toBe(WRONG);
    clock.advance(1_999);
    expect(await login('ann', 'another')).toMatch('too many');
    clock.advance(1);
    expect(await login('ann', 'another')).toBe(WRONG);
  });

  it('cannot be guessed during a pause although it is remembered, and its connections go on', async () => {
    const { login } = await scene();
    const [own, ofProxy] = [{}, {}];
    for (const connection of [own, ofProxy]) expect(await login('ann', 'right', '10.0.0.1', connection)).toBe('ann');
    for (let guess = 1; guess <= 5; guess++) await login('ann', `${guess}`);
    expect(await login('ann', 'right')).toMatch('too many');
    for (const guess of ['6', 'right']) expect(await login('ann', guess, '10.0.0.1', ofProxy)).toMatch('too many');
    expect(await login('ann', 'right', '10.0.0.1', own)).toBe('ann');
  });

  it.each([10, 30])('cannot be guessed faster with %i guesses at once', async (length) => {
    const { login, hasher } = await scene();
    await login('ann', 'right');
    const guesses = [...Array.from({ length }, (_, i) => `${i}`), 'right'];
    expect(await Promise.all(guesses.map((guess) => login('ann', guess)))).not.toContain('ann');
    expect(hasher.verified).toBe(1 + 5);
  });

  it('cannot be guessed while the hasher is overloaded', async () => {
    const { login } = await scene();
    await login('ann', 'right');
    const others = Array.from({ length: 100 }, (_, i) => login('bob', `${i}`, `10.0.1.${i}`));
    const [wrong, right] = await Promise.all([login('ann', 'wrong'), login('ann', 'right', '10.0.0.2'), ...others]);
    expect(right).toBe(wrong);
  });

  it('cannot be guessed for many users from one address', async () => {
    const { login } = await scene();
    for (let guess = 1; guess <= 50; guess++) expect(await login(`user-${guess}`, 'x')).toBe(WRONG);
    expect(await login('user-51', 'x')).toMatch('too many');
  });

  it('may be tried once a minute in the long run, however the guesses are spread', async () => {
    const { login, clock, hasher } = await scene();
    const MINUTES = 240;
    for (let second = 0; second < MINUTES * 60; second++) {
      // Long rests, and then as many guesses as possible.
      if (second % 3600 > 1800) await login('ann', `${second}`);
      clock.advance(1000);
    }
    expect(hasher.verified).toBeLessThanOrEqual(11 + MINUTES);
  });

  it('can be tried without a pause when the failures were long ago', async () => {
    const { login, clock } = await scene();
    for (let guess = 1; guess <= 50; guess++) await login(`user-${guess}`, 'x');
    for (let guess = 1; guess <= 5; guess++) await login('ann', `${guess}`);
    expect(await login('ann', 'right')).toMatch('too many');
    clock.advance(3_600_000);
    for (const guess of ['6', '7', '8', '9']) expect(await login('ann', guess)).toBe(WRONG);
    expect(await login('ann', 'right')).toBe('ann');
  });

  it('delays no others of the address when a client repeats the same wrong one', async () => {
    const { login, hasher, directory } = await scene();
    for (let i = 0; i < 100; i++) expect(await login('service', 'old password')).toBe(WRONG);
    expect(hasher.verified).toBe(1);
    expect(await login('ann', 'right')).toBe('ann');
    // It may have become the right one.
    directory.fold({
      kind: 'user',
      value: { name: 'service', roles: [], password: await hasher.hash('old password') },
    });
    expect(await login('service', 'old password')).toBe('service');
  });

  it.each([
    ['10.0.0.1', '10.0.0.2', false],
    ['::ffff:10.0.0.1', '::ffff:10.0.0.2', false],
    ['::ffff:10.0.0.1', '10.0.0.1', true],
    ['2001:db8:1:2::1', '2001:db8:1:2:ffff::2', true],
    ['2001:db8::1', '2001:db8:0:0:1::', true],
    ['2001:db8:1:2::1', '2001:db8:1:3::1', false],
    ['fe80::1%eth0', 'fe80::2%eth0', false],
  ])('is guessed by %s and %s as by one client: %j', async (one, other, isOne) => {
    const { login } = await scene();
    for (let guess = 1; guess <= 5; guess++) expect(await login('ann', `${guess}`, one)).toBe(WRONG);
    expect(await login('ann', 'right', other)).toMatch(isOne ? 'too many' : 'ann');
  });

  it('waits with at most 15 others of its address', async () => {
    const { login } = await scene();
    const answers = await Promise.all(Array.from({ length: 17 }, (_, i) => login('ann', `${i}`)));
    expect(answers.filter((answer) => answer.startsWith('OVERLOADED'))).toHaveLength(1);
  });
});

describe('other credentials', () => {
  const with_ = (given: Partial<CallerCredentials>): CallerCredentials => {
    return { authorization: null, address: 'a', certificateNames: () => [], ...given };
  };

  it('are tokens until they expire', async () => {
    const { directory, authenticator, clock } = await scene();
    const expiresAt = clock.nowMicros() + 1000;
    const token = { id: '1', user: 'ann', description: '', hash: hashOfToken('secret'), expiresAt };
    directory.fold({ kind: 'token', value: token });
    const caller = await authenticator.authenticate(with_({ authorization: 'Bearer secret' }));
    expect(caller).toMatchObject({ user: 'ann', by: 'token' });
    expect(authenticator.isValid(caller)).toBe(true);
    clock.advance(1);
    expect(authenticator.isValid(caller)).toBe(false);
    expect(await nameOf(() => authenticator.authenticate(with_({ authorization: 'Bearer secret' })))).toMatch(
      'expired',
    );
  });

  it('are certificates that name a user, unless there is an authorization', async () => {
    const { authenticator } = await scene();
    const certificateNames = (): string[] => ['ann.example', 'ann'];
    expect(await nameOf(() => authenticator.authenticate(with_({ certificateNames })))).toBe('ann');
    const strange = with_({ certificateNames: () => ['bob'] });
    expect(await nameOf(() => authenticator.authenticate(strange))).toMatch(/^UNAUTHENTICATED no name in the/);
    const both = with_({ certificateNames, authorization: 'Bearer x' });
    expect(await nameOf(() => authenticator.authenticate(both))).toMatch(/^UNAUTHENTICATED the token/);
  });

  it.each([null, '', 'Basic', 'Basic !', 'Basic Og==', 'Digest x', `Basic ${'x'.repeat(5000)}`])(
    'are refused if they are %j, without the value in the error',
    async (authorization) => {
      const { authenticator } = await scene();
      const answer = await nameOf(() => authenticator.authenticate(with_({ authorization })));
      expect(answer).toMatch(/^UNAUTHENTICATED the (call|authorization) /);
      expect(answer.length).toBeLessThan(200);
    },
  );
});
