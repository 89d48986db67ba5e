// Users that bring a password hash from KurrentDB.
import { expect, it } from 'vitest';
import { kurrentPassword } from '../../support/security/kurrent-password.ts';
import { startSecured } from '../../support/security/secured-service.ts';

const { signal } = new AbortController();
/** The password is shorter than ours may be, and changes when it is normalized. */
const ANN = { username: 'ann', password: 'ﬁö' };
const INVALID = { code: 'INVALID_ARGUMENT' };

it('the first sign-in replaces the hash, and its caller and token stay valid', async () => {
  const { as, access } = await startSecured();
  const imported = kurrentPassword(ANN.password);
  await as().access.importUser('ann', ['reader', 'sales'], imported);
  const stored = async (): Promise<unknown> => (await access.accounts.current(signal)).user('ann')?.password;
  await expect(
    as({ ...ANN, password: 'wrong' })
      .readAll()
      .toArray(),
  ).rejects.toMatchObject({ code: 'UNAUTHENTICATED' });
  const authorization = `Basic ${Buffer.from(`ann:${ANN.password}`).toString('base64')}`;
  const caller = await access.authenticate({ authorization, address: '', certificateNames: () => [] });
  const { secret } = await access.accounts.signIn(caller, signal);
  expect(await stored()).toHaveProperty('kurrentSalt');

  await as(ANN).readAll().toArray();
  await expect.poll(stored, { timeout: 20_000 }).toHaveProperty('cost');
  expect(access.rightsOf(caller).user).toBe('ann');
  expect(await as({ token: secret }).readAll().toArray()).toEqual([]);
  expect(
    await as({ ...ANN, password: ANN.password.normalize('NFKC') })
      .readAll()
      .toArray(),
  ).toEqual([]);

  await as().access.importUser('ann', ['reader'], imported);
  expect(await stored()).not.toHaveProperty('kurrentSalt');
  await as().access.importUser('ann', ['reader'], kurrentPassword('another'));
  expect(() => access.rightsOf(caller)).toThrow('no longer valid');
});

it('an import replaces no user that was created or changed here, and checks the hash', async () => {
  const { access } = (await startSecured()).as();
  const imported = { ...kurrentPassword('x'), salt: Buffer.alloc(64).toString('base64') };
  for (const name of ['ann', 'bob']) await access.importUser(name, [], imported);
  await access.disableUser('ann');
  await access.setUser('bob', { roles: [] });
  for (const name of ['admin', 'ann', 'bob'])
    await expect(access.importUser(name, ['admin'], imported)).rejects.toMatchObject(INVALID);
  for (const wrong of [
    { salt: Buffer.alloc(0).toString('base64') },
    { salt: Buffer.alloc(65).toString('base64') },
    { hash: Buffer.alloc(19).toString('base64') },
    { hash: Buffer.alloc(21).toString('base64') },
  ]) {
    await expect(access.importUser('cat', [], { ...imported, ...wrong })).rejects.toMatchObject(INVALID);
  }
});
