// What the page says is true, or it says that it does not know.
import { expect, it, onTestFinished } from 'vitest';
import { visits } from './visits.ts';

const { site, visitor } = await visits();
const { client } = site;

const count = (text: string | RegExp): Promise<number> => visitor().page.getByText(text).count();

it('claims no health while the member is silent, or a list is missing', async () => {
  const { page } = visitor();
  await visitor().sees('The server is healthy');
  await visitor().inspect();
  await page.route('**/api/v1/**', () => undefined);
  await visitor().sees('The member at');
  expect(await count('healthy')).toBe(0);
  await visitor().sees('The health of the store is unknown');
  await visitor().inspect();
  await page.unrouteAll({ behavior: 'ignoreErrors' });
  await page.route('**/api/v1/projections', (route) => route.abort());
  await page.reload();
  await visitor().sees('The state of the server projections is unknown');
  expect(await count('is healthy')).toBe(0);
});

it('names a faulted projection and an alert of the member, and counts the groups that it leaves out', async () => {
  await client.append('work', [{ type: 'asked' }]);
  await client.serverProjections.create('broken', 'fromAll().when({ $any() { throw new Error("no"); } })');
  onTestFinished(() => client.serverProjections.delete('broken'));
  for (const name of ['a', 'b', 'c', 'd', 'e']) {
    await client.groups.create(name, { stream: 'work' });
    onTestFinished(() => client.groups.delete(name));
  }
  const json = { alerts: [{ name: 'GraveyarErrors', text: 'fails' }] };
  await visitor().page.route('**/api/v1/alerts', (route) => route.fulfill({ json }));
  await expect.poll(async () => (await client.serverProjections.get('broken')).status).toBe('faulted');
  await visitor().page.reload();
  await visitor().sees('The server projection broken is faulted');
  await visitor().sees('The member that serves this page fails');
  await visitor().sees('2 more consumer groups have problems');
  expect([await count('has work, but no consumer'), await count('is healthy')]).toEqual([3, 0]);
  await visitor().inspect();

  const tenant = await visitor().tenant('steward', [{ actions: ['group-admin'], streams: 'work*' }]);
  await tenant.sees('There are no consumer groups that you may see');
  await tenant.sees('needs the actions read and group-consume');
});

it('refuses a prefix with a star, and says what starting a group does', async () => {
  await visitor().open('groups');
  await visitor().press('New consumer group');
  await visitor().fill({ Name: 'billing', 'Stream prefix': 'orders-*' });
  await visitor().press('Create');
  await visitor().sees('ends with "*", which is no wildcard here');
  await expect(client.groups.create('t', { filter: { kind: 'type-prefix', prefix: 'a*' } })).rejects.toThrow(
    'wildcard',
  );
  await visitor().fill({ 'Stream prefix': 'orders-' });
  await visitor().press('Create');
  await client.groups.stop(await visitor().page.getByRole('heading', { name: 'billing' }).innerText());
  await visitor().press('Start');
  await visitor().sees('It delivers again');
});

it('does not call an index with entries empty', async () => {
  await client.append('indexed', [{ type: 'noted' }]);
  await visitor().open('indexes');
  await visitor().sees('only in memory');
  await visitor().inspect();
});

async function dryRun(kind: string, fields: Record<string, string>): Promise<void> {
  await visitor().open('forget');
  await visitor().choose('Select events by', kind);
  await visitor().fill({ ...fields, Reason: 'asked' });
  await visitor().front.getByLabel('Scan all events').check();
  await visitor().press('Dry run');
  await visitor().sees('Erase what the dry run found?');
}

it.each([
  ['orders-4711', '71', 0],
  ['orders-072', '72', 1],
])('says what stays of %s, when the tag customer:%s is forgotten', async (stream, id, warnings) => {
  await client.append(stream, [{ type: 'placed', tags: [`customer:${id}`] }]);
  await client.append('notes', [{ type: 'noted', data: { about: id } }]);
  await dryRun('A tag', { Tag: `customer:${id}` });
  expect(await count('stays in a stream id')).toBe(warnings);
  await visitor().sees('The store keeps the id, ACL and retention of each stream');
  await visitor().front.getByText('List the events that contain').click();
  await visitor().sees(`graveyar read --all --text ${id}`);
  await visitor().inspect();
});

it('forgets a value in the custom metadata of a stream too', async () => {
  const mail = 'dora@example.com';
  await client.append('person-1', [{ type: 'named', data: { mail } }]);
  await client.setStreamMetadata('person-1', { custom: { mail } });
  await dryRun('A value in the data', { Key: 'mail', Value: mail });
  await visitor().fill({ 'Type “erase 1” to confirm': 'erase 1' });
  await visitor().press('Erase for good');
  await visitor().sees('content is gone');
  expect(JSON.stringify(await client.streamMetadata('person-1'))).not.toContain(mail);
});
