// `graveyar import --from` into a store with authentication, and what a repeat leaves alone.
import { expect, it } from 'vitest';
import { EXIT } from '../../../src/runtime/exit/exit-code.ts';
import { SourceServer } from '../../support/kurrent/source-server.ts';
import { runInProcess } from '../../support/processes/in-process.ts';
import { kurrentPassword } from '../../support/security/kurrent-password.ts';
import { ADMIN, startSecured } from '../../support/security/secured-service.ts';

/** `move` expects success, and returns the report. All users have the administrator's password. */
async function begin() {
  const source = new SourceServer();
  const [{ url }, { address, as }] = [await source.listen(), await startSecured({}, {}, { awaitsImport: true })];
  const run = (user: string, ...flags: string[]) => {
    const login = { GRAVEYAR_USERNAME: user, GRAVEYAR_PASSWORD: ADMIN.password };
    return runInProcess(['import', '--from', url, '--address', address, ...flags], [], login);
  };
  const move = async (user: string, ...flags: string[]): Promise<string> => {
    const { code, stdout, stderr } = await run(user, ...flags);
    expect(code, stderr).toBe(0);
    return stdout + stderr;
  };
  return { source, run, move, client: as() };
}

it.each([
  ['may append only to some streams', ['append'], 's', false],
  ['may not read', ['append'], '*', false],
  ['has not begun the move', ['read', 'append'], '*', true],
] as const)('refuses a user who %s, and writes nothing', async (_, actions, streams, isBegun) => {
  const { source, run, move, client } = await begin();
  await client.access.setRole('some', [{ actions, streams }]);
  await client.access.setUser('ann', { roles: ['some'], password: ADMIN.password });
  source.append('s');
  if (isBegun) await move('admin', '--events-only');
  source.append('s');
  for (const flags of [['--dry-run'], ['--follow'], []]) {
    const { code, stderr } = await run('ann', ...flags);
    expect([code, stderr]).toEqual([EXIT.denied, expect.stringContaining('import as an administrator')]);
  }
  expect(await client.readAll().toArray()).toHaveLength(isBegun ? 1 : 0);
});

it.each(['$r', '$mr'])('completes although the list %s of an ACL leaves out the importing user', async (list) => {
  const { source, move, client } = await begin();
  await client.access.setRole('all', [{ actions: ['read', 'append', 'metadata'], streams: '*' }]);
  await client.access.setUser('mover', { roles: ['all'], password: ADMIN.password });
  source.fill('s', 2);
  source.setMetadata('s', `{"$tb":1,"$acl":{"${list}":"ann"}}`, 1);
  expect(await move('mover')).toContain('stream "s" has an ACL that hides it from you');
  expect(await client.readStream('s').toArray()).toMatchObject([{ revision: 1 }]);
});

it('brings a new user in a repeat, but none that was removed here', async () => {
  const { source, move, client } = await begin();
  const data = JSON.stringify({ ...kurrentPassword('pw'), groups: ['$admins'] });
  source.append('$user-ann', { data });
  await move('admin');
  await move('admin', '--take-over');
  await client.access.removeUser('ann');
  source.append('$user-bob', { data });
  for (const late of [0, 1]) {
    source.fill('s', late);
    expect(await move('admin', '--take-over')).toContain('User "ann" was removed here');
    expect(await client.access.users()).toMatchObject([{ name: 'admin' }, { name: 'bob' }]);
  }
});

it('says that the states of the source may bring erased content back', async () => {
  const { source, move, client } = await begin();
  source.append('s');
  source.append('$projections-$all', { type: '$ProjectionCreated', data: 'p' });
  source.append('$projections-p', { type: '$ProjectionUpdated', data: '{"query":"fromAll()"}' });
  expect(await move('admin', '--take-over')).not.toContain('erased');
  await client.eraseEvents('s', 'all', { reason: 'request' });
  expect(await move('admin', '--take-over')).toContain('events were erased in this store');
});

it('says so if a take-over finds nothing to take over', async () => {
  const { source, move } = await begin();
  source.append('s');
  expect(await move('admin', '--take-over')).toContain('--take-over found no user');
  expect(await move('admin', '--take-over', '--json')).toContain('--take-over found no user');
  source.append('$user-ann', { data: JSON.stringify(kurrentPassword('pw')) });
  expect(await move('admin', '--take-over')).not.toContain('--take-over found no user');
});
