// A disabled user is shut out, whatever it signs in with.
import { expect, it } from 'vitest';
import { startSecured } from '../../support/security/secured-service.ts';

const ANN = { username: 'ann', password: 'password 1' };
const { signal } = new AbortController();

it.each(['password', 'token', 'sign-in', 'certificate'] as const)('a %s stops working, and returns', async (kind) => {
  const { access, as } = await startSecured();
  const admin = as().access;
  await admin.setUser('ann', { password: ANN.password, roles: ['writer'] });
  // The second name in the certificate must not take the place of the first.
  const peer = { address: '127.0.0.1', connection: {}, certificateNames: () => ['ann', 'admin'] };
  const password = `Basic ${btoa(`ann:${ANN.password}`)}`;
  const signedIn = await access.accounts.signIn(
    await access.authenticate({ ...peer, authorization: password }),
    signal,
  );
  const token = `Bearer ${(await admin.createToken('ann')).secret}`;
  const authorization = { password, token, 'sign-in': `Bearer ${signedIn.secret}`, certificate: null }[kind];
  const authenticate = async () => access.authenticate({ ...peer, authorization });
  const caller = await authenticate();

  await admin.disableUser('ann');
  await admin.setUser('ann', { roles: ['reader'] });
  expect((await admin.users()).at(-1)).toMatchObject({
    name: 'ann',
    roles: ['reader'],
    hasPassword: true,
    disabled: true,
  });
  await expect(authenticate()).rejects.toThrow(kind === 'password' ? 'password is wrong' : 'is disabled');
  expect(() => access.rightsOf(caller)).toThrow(expect.objectContaining({ code: 'NOT_SERVING' }));
  await admin.enableUser('ann');
  expect(await authenticate()).toEqual(caller);
});

it('open calls end', async () => {
  const { as } = await startSecured();
  const [admin, ann] = [as(), as(ANN)];
  await admin.access.setUser('ann', { password: ANN.password, roles: ['admin'] });
  await admin.groups.create('g');
  const append = () => ann.append('s', [{ type: 't' }]);
  await append();
  const open = [ann.subscribe({ stream: 's' }), ann.deliveries('g')].map((call) => call[Symbol.asyncIterator]());
  for (const call of open) await call.next();
  await admin.access.disableUser('ann');
  const refused = { code: 'UNAUTHENTICATED' };
  for (const call of open) await expect(call.next()).rejects.toMatchObject(refused);
  await expect(append()).rejects.toMatchObject(refused);
});

it('one enabled administrator must stay', async () => {
  const admin = (await startSecured()).as().access;
  await expect(admin.disableUser('ann')).rejects.toThrow('there is no user "ann"');
  await admin.setUser('ann', { password: ANN.password, roles: ['admin'] });
  await admin.disableUser('ann');
  await expect(admin.disableUser('admin')).rejects.toThrow('would leave no user');
  await expect(admin.removeUser('admin')).rejects.toThrow('would leave no user');
  await admin.removeUser('ann');
  expect(await admin.users()).toHaveLength(1);
});
