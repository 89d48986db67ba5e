// An action does what its dialog has shown, once, or else nothing.
import { describe, expect, it, onTestFinished } from 'vitest';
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

it.each(['any', 'none'])('appends once after two clicks, with the expected version %s', async (expected) => {
  const name = `twice-${expected}`;
  await visitor().open('append', { name, expect: expected });
  await visitor().fill({ Type: 'clicked' });
  await visitor().front.getByRole('button', { name: 'Append' }).dblclick({ delay: 100 });
  await visitor().sees('Appended at revision 0');
  await visitor().press('Append');
  await visitor().fill({ Type: 'edited' });
  await visitor().press('Append');
  await visitor().sees('Appended at revision 1');
  expect((await client.readStream(name).toArray()).map(({ type }) => type)).toEqual(['clicked', 'edited']);
});

describe.each([
  ['Delete', 'Delete stream', false, 'Deleted'],
  ['Erase', 'Erase events', false, 'What remains to do'],
  ['Erase', 'Erase events', true, 'What remains to do'],
])('%s, by "%s", also deleting: %s', (action, button, deletes, done) => {
  const openDialog = async (name: string): Promise<void> => {
    await client.append(name, [{ type: 'old', data: 1 }]);
    await visitor().open('stream', { name });
    await visitor().press(action);
    await visitor().sees('1 event');
    if (action === 'Erase') await visitor().fill({ Reason: 'asked' });
    if (deletes) await visitor().front.getByLabel('Also delete the stream').check();
  };

  it('leaves later events alone when it is repeated after a lost answer', async () => {
    const name = `lost-${action}-${deletes}`;
    await openDialog(name);
    await loseAnswer(button);
    await client.append(name, [{ type: 'new', data: 2 }]);
    await visitor().press(button);
    await visitor().page.getByText(done).waitFor();
    expect((await client.readStream(name).toArray()).at(-1)?.json()).toBe(2);
  });

  it('does nothing if the stream has more events than were counted', async () => {
    const name = `grown-${action}-${deletes}`;
    await openDialog(name);
    await client.append(name, [{ type: 'new', data: 2 }]);
    await visitor().press(button);
    await visitor().sees(OUTDATED);
    expect((await client.readStream(name).toArray()).map((event) => event.json())).toEqual([1, 2]);
  });
});

it('deletes a stream whose events have all been removed', async () => {
  await client.append('emptied', [{ type: 'old' }]);
  await client.setStreamMetadata('emptied', { truncateBefore: 1 });
  expect(await client.readStream('emptied').toArray()).toEqual([]);
  await visitor().open('stream', { name: 'emptied' });
  await visitor().press('Delete');
  await visitor().press('Delete stream');
  await visitor().page.getByText('Deleted emptied').waitFor();
});

it('keeps a filter of parked events current, and discards exactly what it has counted', async () => {
  await client.groups.create('jobs', { stream: 'jobs', settings: { parkedPolicy: 'continue' } });
  const stopping = new AbortController();
  const fail = ({ type }: { type: string }): void => {
    throw new Error(`ended with ${type}`);
  };
  const worker = client.consume('jobs', fail, { onError: () => ({ action: 'park' }), signal: stopping.signal });
  onTestFinished(async () => {
    stopping.abort();
    await worker.finished;
  });
  const parked = async (): Promise<number> => (await client.groups.get('jobs')).parked;
  await client.append(
    'jobs',
    ['1', '127', '1', '127', '127'].map((type) => ({ type })),
  );
  await expect.poll(parked).toBe(5);

  await visitor().open('group', { name: 'jobs' });
  await visitor().fill({ Stream: 'jobs' });
  await visitor().press('Filter');
  await visitor().follow('jobs, revision 1');
  await visitor().press('Close');
  await visitor().press('Replay matching');
  await visitor().sees('get 5 matching events again');
  await visitor().press('Replay matching');
  await visitor().page.getByText('Replayed 5 events').waitFor();
  await expect.poll(async () => (await visitor().column('Event')).length).toBe(5);

  await visitor().press('Count by reason');
  await visitor().seesColumn('Events', [3, 2]);
  await visitor()
    .page.getByRole('link', { name: /ended with 1$/ })
    .click();
  await visitor().seesColumn('Event', ['jobs, revision 0', 'jobs, revision 2']);
  await visitor().inspect();
  await visitor().press('Discard matching');
  await visitor().sees('will never get 2 matching events');
  await visitor().inspect();
  await client.append('jobs', [{ type: '1' }]);
  await expect.poll(parked).toBe(6);
  await loseAnswer('Discard matching');
  await visitor().press('Discard matching');
  await visitor().seesColumn('Event', ['jobs, revision 5']);
  expect(await parked()).toBe(4);

  await visitor().press('Delete');
  await client.append('jobs', [{ type: '1' }, { type: '1' }, { type: '1' }]);
  await expect.poll(parked).toBe(7);
  await visitor().press('Delete');
  await visitor().sees(OUTDATED);
});

it('leaves one token, which works, when its creation is repeated', async () => {
  await access.setUser('service', { roles: [] });
  const own = async () => (await access.tokens()).filter((token) => token.user === 'service');
  await visitor().open('tokens');
  await visitor().press('New token');
  await visitor().front.getByLabel('User').selectOption('service');
  await loseAnswer('Create');
  await visitor().press('Create');
  await visitor().sees('Copy the token now');
  const secret = /graveyar-token-[\w-]{43}/.exec((await visitor().front.textContent()) ?? '')?.[0];
  const headers = { authorization: `Bearer ${secret}` };
  const me = await visitor().page.request.get(new URL('api/v1/me', visitor().page.url()).href, { headers });
  expect([await me.json(), (await own()).length]).toMatchObject([{ user: 'service' }, 1]);
});

it('resets a projection once when the answer is lost', async () => {
  await client.serverProjections.create('counter', 'fromStream("counted").when({ $any() {} })');
  const resetPosition = async () => (await client.serverProjections.get('counter')).resetPosition;
  const created = await resetPosition();
  await visitor().open('projection', { name: 'counter' });
  await visitor().press('Reset');
  await loseAnswer('Reset');
  const reset = await resetPosition();
  expect(reset).not.toBe(created);
  await visitor().press('Reset');
  await visitor().page.getByText('It was reset already').waitFor();
  expect(await resetPosition()).toBe(reset);
});

it.each([
  ['group', () => client.groups.create('twice', { stream: 'twice' }), () => client.groups.get('twice')],
  [
    'projection',
    () => client.serverProjections.create('twice', 'fromStream("twice").when({ $any() {} })'),
    () => client.serverProjections.get('twice'),
  ],
])('does not delete the successor of a %s when the deletion is repeated', async (view, create, get) => {
  await create();
  await visitor().open(view, { name: 'twice' });
  await visitor().press('Delete');
  await visitor().front.getByRole('button', { name: 'Cancel' }).waitFor();
  await (view === 'group' ? client.groups.delete('twice') : client.serverProjections.delete('twice'));
  await create();
  await visitor().press('Delete');
  await visitor().sees(OUTDATED);
  expect(await get()).toMatchObject({ name: 'twice' });
});

it('truncates only events that it has shown', async () => {
  await client.append('short', [{ type: 'a' }, { type: 'b' }]);
  await visitor().open('stream', { name: 'short' });
  await visitor().press('Retention');
  await client.append('short', [{ type: 'unseen' }]);
  await visitor().fill({ 'Remove the events below revision': '3' });
  await visitor().press('Set retention');
  await visitor().sees('must be at most 2');
  await visitor().fill({ 'Remove the events below revision': '2' });
  await visitor().press('Set retention');
  await expect.poll(() => client.readStream('short').toArray()).toMatchObject([{ type: 'unseen' }]);
});

it('does not remove a role that has gained a holder', async () => {
  await access.setRole('spare', [], { expectedVersion: 'none' });
  await visitor().open('roles');
  await visitor().press('Remove', visitor().row('spare'));
  await access.setUser('holder', { roles: ['spare'] });
  await visitor().press('Remove');
  await visitor().sees(OUTDATED);
  expect(await access.roles()).toContainEqual(expect.objectContaining({ name: 'spare' }));
});
