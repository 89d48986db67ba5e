/**
 * What users with few rights are offered, and the form of a consumer group.
 */
import { expect, onTestFinished } from 'vitest';
import type { Tasks } from './event-tasks.ts';

export const TENANT_TASKS: Tasks = {
  'creates a consumer group with due times as a tenant, and seeks it': async (admin) => {
    const { client } = admin.site;
    const visitor = await admin.tenant('terms', [{ actions: ['read', 'group-admin'], streams: 'term-*' }]);
    await client.append(
      'term-1',
      ['2001', '2101'].map((year) => ({ type: 'agreed', data: { at: `${year}-01-04T12:00Z` } })),
    );
    await visitor.follow('Consumer groups');
    await visitor.press('New consumer group');
    await visitor.fill({ Name: 'terms', 'Stream prefix': 'term-', 'Due time': 'at' });
    await visitor.press('Create');
    await visitor.sees('data.PATH or metadata.PATH');
    await visitor.fill({ 'Due time': 'data.at', Offset: '-3d' });
    await visitor.inspect();
    await visitor.press('Create');
    await visitor.sees(/3 days before the time in data\.at/);
    await visitor.sees(/Not due yet: 1 event/);
    await visitor.press('Seek');
    await visitor.choose('Go on', 'With new events');
    await visitor.press('Preview');
    await visitor.sees(/skips at most 1 event/);
    await visitor.press('Seek');
    await visitor.sees('The progress is set');
    expect(await client.groups.get('terms')).toMatchObject({
      lagEvents: 0,
      nextDueTime: new Date('2101-01-01T12:00Z'),
    });
    await client.groups.delete('terms');
  },

  'creates a consumer group with a delay as a tenant, and changes the delay': async (admin) => {
    const delay = async (): Promise<unknown> => (await admin.site.client.groups.get('reminders')).settings.delayMillis;
    const visitor = await admin.tenant('dunning', [{ actions: ['read', 'group-admin'], streams: 'bill-*' }]);
    await visitor.follow('Consumer groups');
    await visitor.press('New consumer group');
    await visitor.choose('Select events by', 'Stream');
    await visitor.fill({ Name: 'reminders', Stream: '$ce-bill', Delay: '14' });
    await visitor.sees('This names an ordinary stream');
    await visitor.press('Create');
    await visitor.sees('Delay must be a duration with a unit');
    await visitor.inspect();
    await visitor.choose('Select events by', 'Stream prefix');
    await visitor.fill({ 'Stream prefix': 'bill-', Delay: '14d' });
    await visitor.press('Create');
    await visitor.sees('No consumer is connected');
    expect(await delay()).toBe(14 * 86_400_000);

    await visitor.press('Settings');
    expect(await visitor.front.getByLabel('Delay').inputValue()).toBe('14d');
    await visitor.fill({ Delay: '0' });
    await visitor.press('Save');
    await visitor.sees('cannot be removed from consumer group "reminders"');
    await visitor.fill({ Delay: '90m' });
    await visitor.press('Save');
    await visitor.sees('Saved the consumer group');
    expect(await delay()).toBe(90 * 60_000);
  },

  'offers what the default ACL allows, and reveals no other names in it': async (admin) => {
    const { client } = admin.site;
    const setDefault = (stream: string, acl: object): Promise<void> =>
      client.access.setDefaultAcl(stream, JSON.stringify(acl));
    onTestFinished(() => client.access.removeDefaultAcl());
    await setDefault('$settings', {
      $userStreamAcl: { $r: '$all', $w: ['porter-role', 'rival'], $d: 'rival', $mr: '$all', $mw: 'rival' },
    });
    await setDefault('$ce-rival', { $acl: { $r: 'rival' } });
    await client.append('door-1', [{ type: 'unlocked' }, ...Array.from({ length: 50 }, () => ({ type: 'passed' }))]);
    const visitor = await admin.tenant('porter', [{ actions: ['metadata'], streams: 'lodge' }]);
    const { page } = visitor;
    const offers = (): Promise<string[]> => page.locator('nav a, .heading .buttons > *').allTextContents();

    await visitor.choose('Show', 'A category');
    await visitor.fill({ Name: 'door' });
    await visitor.press('Open');
    await visitor.follow('Older');
    await visitor.seesColumn('Type', ['unlocked']);
    await visitor.inspect();
    await visitor.follow('unlocked');
    await expect.poll(() => page.getByLabel('Name').inputValue()).toBe('unlocked');
    await client.append('gate-1', [{ type: 'unlocked' }]);
    await visitor.seesColumn('Stream', ['gate-1', 'door-1']);
    await visitor.choose('Show', 'A stream');
    await visitor.fill({ Name: 'gate-1' });
    await visitor.press('Open');
    await visitor.sees('and by the default ACL');
    expect(await offers()).toEqual(['Streams', 'Append', 'Consumer groups', 'CLI command', 'Append']);
    await visitor.follow('Append');
    await visitor.fill({ Stream: 'gate-1', Type: 'locked' });
    await visitor.press('Append');
    await visitor.sees('Show gate-1');

    const answer = page.waitForResponse('**/api/v1/me?*').then((response) => response.text());
    await setDefault('$all', { $acl: { $r: 'porter' } });
    expect(await answer).not.toContain('rival');
    await visitor.follow('All events');
    await visitor.row('gate-1').first().waitFor();
    await client.access.removeDefaultAcl();
    await expect.poll(offers).toEqual([]);
  },
};
