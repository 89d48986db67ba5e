// An action does what its dialog has shown, once, or else nothing.
import { expect, it } from 'vitest';
import { visits } from './visits.ts';

const { site, visitor, loseAnswer } = await visits();
const { client } = site;
const { access } = client;
const OUTDATED = 'meanwhile, so nothing was done';

const user = async (wanted: string) => (await access.users()).find(({ name }) => name === wanted);

it.each([
  ['has lost a role', () => access.setUser('bob', { roles: [] })],
  ['was removed', () => access.removeUser('bob')],
])('does not save a user who %s meanwhile', async (_, change) => {
  await access.setUser('bob', { roles: ['admin'] });
  await visitor().open('users');
  await visitor().press('Edit', visitor().row('bob'));
  await change();
  const before = await user('bob');
  await visitor().fill({ Password: 'a new password' });
  await visitor().press('Save');
  await visitor().sees(OUTDATED);
  await visitor().inspect();
  expect(await user('bob')).toEqual(before);
  await visitor().press('Cancel');
  await expect.poll(() => visitor().row('bob').filter({ hasText: 'admin' }).count()).toBe(0);
});

it('neither creates over a user, nor saves over a reduced role', async () => {
  await visitor().open('users');
  await visitor().press('New user');
  await access.setUser('eve', { roles: ['reader'] });
  await visitor().fill({ Name: 'eve' });
  await visitor().press('Save');
  await visitor().sees(OUTDATED);
  expect(await user('eve')).toMatchObject({ roles: ['reader'] });

  await access.setRole('sales', [{ actions: ['read'], streams: '*' }]);
  await visitor().open('roles');
  await visitor().press('Edit', visitor().row('sales'));
  await access.setRole('sales', []);
  await visitor().fill({ Grants: 'read, append' });
  await visitor().press('Save');
  await visitor().sees('names no streams');
  await visitor().fill({ Grants: 'read, append on *' });
  await visitor().press('Save');
  await visitor().sees(OUTDATED);
  expect((await access.roles()).at(-1)?.grants).toEqual([]);
});

it('creates a user once after a lost answer, and disables and enables it', async () => {
  await visitor().open('users');
  await visitor().press('New user');
  await visitor().fill({ Name: 'dora', Password: 'a new password' });
  await loseAnswer('Save');
  const created = await user('dora');
  await visitor().press('Save');
  await visitor().sees('Saved the user dora');
  expect(await user('dora')).toEqual(created);
  for (const verb of ['Disable', 'Enable']) {
    await visitor().press(verb, visitor().row('dora'));
    await visitor().press(verb);
    await visitor().sees(`${verb}d the user dora`);
    expect((await user('dora'))?.disabled).toBe(verb === 'Disable' || undefined);
    await visitor().inspect();
  }
  await visitor().press('Remove', visitor().row('dora'));
  await visitor().sees('its webhooks and server projections stop');
});

it('keeps what was typed when the retention changes meanwhile, and does not save it', async () => {
  await client.append('log', [{ type: 'noted' }]);
  await visitor().open('stream', { name: 'log' });
  await visitor().press('Retention');
  await visitor().fill({ 'Maximum count': '5' });
  await client.setStreamMetadata('log', { maxCount: 77 });
  await visitor().page.getByText('77 events').waitFor();
  expect(await visitor().front.getByLabel('Maximum count').inputValue()).toBe('5');
  await visitor().press('Set retention');
  await visitor().sees(OUTDATED);
  expect(await client.streamMetadata('log')).toMatchObject({ metadata: { maxCount: 77 } });
});
