/**
 * What administrators do: the overview, consumer groups, users, roles, tokens and the audit trail.
 */
import { expect, onTestFinished } from 'vitest';
import { PASSWORD } from '../../support/page/site.ts';
import type { Tasks } from './event-tasks.ts';

export const ADMIN_TASKS: Tasks = {
  'shows the members, the leader and the last hour': async (visitor) => {
    const { page, site } = visitor;
    await visitor.follow('Overview');
    await visitor.sees(/(server is|3 members are) healthy/);
    await visitor.seesColumn(
      'State',
      site.cluster.nodes.map(() => 'healthy'),
    );
    expect(await visitor.row((await site.cluster.leader()).name).textContent()).toMatch(
      /leader.*0 entries.*iB\d+\.\d+/,
    );
    await page.getByRole('img', { name: /Events appended per second: at most [1-9]/ }).waitFor();
    await visitor.inspect();
  },

  'says why a consumer group delivers nothing': async (visitor) => {
    const { client } = visitor.site;
    for (const [name, stream] of Object.entries({ view: '$ce-bill', later: 'bill-1' })) {
      await client.groups.create(name, { stream, settings: { delayMillis: 86_400_000 } });
      onTestFinished(() => client.groups.delete(name));
    }
    await client.append('bill-1', [{ type: 'sent' }]);
    await visitor.open('groups');
    await visitor.sees('check its stream');
    await visitor.sees('not due yet');
    await visitor.follow('later');
    await visitor.sees('no event is due');
    await visitor.open('group', { name: 'view' });
    await visitor.sees(/--stream-prefix bill-/);
    await visitor.inspect();
    await visitor.open('overview');
  },

  'replays and discards the parked events of a consumer group': async (visitor) => {
    const { client } = visitor.site;
    await client.groups.create('mail/er', { stream: 'mails', settings: { parkedPolicy: 'continue' } });
    await client.append('mails', [{ type: 'sent' }, { type: 'sent' }, { type: 'sent' }]);
    await visitor.follow('Consumer groups');
    await visitor.seesColumn('Lag', [3]);
    await visitor.inspect();
    await visitor.follow('mail/er');
    await visitor.sees('No consumer is connected');

    const handled: number[] = [];
    let fails = true;
    const stopping = new AbortController();
    const handle = ({ revision }: { revision: number }): void => {
      if (fails) throw new Error('no <b>recipient</b>');
      handled.push(revision);
    };
    const worker = client.consume('mail/er', handle, {
      name: 'worker-7',
      onError: () => ({ action: 'park' }),
      signal: stopping.signal,
    });
    onTestFinished(async () => {
      stopping.abort();
      await worker.finished;
    });
    await visitor.sees('worker-7');
    await expect.poll(() => visitor.row('no <b>recipient</b>').count()).toBe(3);
    await visitor.inspect();
    fails = false;
    await visitor.press('Replay', visitor.row('mails, revision 1'));
    await visitor.press('Replay');
    await visitor.seesColumn('Event', ['mails, revision 0', 'mails, revision 2']);
    await expect.poll(() => handled).toEqual([1]);
    await visitor.press('Count by reason');
    await visitor.follow('no <b>recipient</b>');
    await visitor.sees('Discard matching');
    await visitor.fill({ Type: 'other' });
    await visitor.press('Filter');
    await visitor.sees('No such event is parked');
    await visitor.press('Discard matching');
    await visitor.sees('0 matching events');
    await visitor.press('Discard matching');
    await visitor.sees('Discarded 0 events');
    await visitor.follow('Consumer groups');
    await visitor.follow('mail/er');
    await visitor.press('Discard all');
    await visitor.sees('will never get 2 parked events');
    await visitor.press('Discard all');
    await visitor.sees('No event is parked');
    expect(await client.groups.get('mail/er')).toMatchObject({ parked: 0 });
    expect(handled).toEqual([1]);

    await visitor.press('Stop');
    await visitor.press('Stop');
    await visitor.sees('This consumer group is stopped');
    await visitor.press('Seek');
    await visitor.press('Preview');
    await visitor.sees('repeats at most 3 events');
    await visitor.press('Seek');
    await visitor.sees('The progress is set');
    await visitor.press('Close');
    await visitor.press('Start');
    await visitor.press('Start');
    await expect.poll(() => handled).toEqual([1, 0, 1, 2]);
  },

  'creates and removes a role, a user and a token, and audits it': async (visitor) => {
    const { page, site } = visitor;
    const { access } = site.client;
    await visitor.follow('Roles');
    await visitor.press('New role');
    await visitor.fill({ Name: 'billing', Grants: 'read, append on invoices-*\ncluster-read' });
    await visitor.press('Save');
    await visitor.sees('Saved the role billing');
    await visitor.inspect();
    expect((await access.roles()).at(-1)?.grants).toEqual([
      { actions: ['read', 'append'], streams: 'invoices-*' },
      { actions: ['cluster-read'], streams: '*' },
    ]);

    await visitor.follow('Users');
    await visitor.press('New user');
    await visitor.fill({ Name: 'ben', Password: PASSWORD });
    await page.getByRole('checkbox', { name: 'billing' }).check();
    await visitor.inspect();
    await visitor.press('Save');
    await visitor.press('Edit', visitor.row('ben'));
    await page.getByRole('checkbox', { name: 'monitor' }).check();
    await visitor.press('Save');
    // The dialog lies in the row, and names every role.
    await page.getByRole('dialog').waitFor({ state: 'detached' });
    await visitor.row('monitor').waitFor();
    await visitor.inspect();
    expect(await access.users()).toContainEqual(
      expect.objectContaining({ name: 'ben', roles: ['monitor', 'billing'], hasPassword: true }),
    );

    await visitor.follow('Tokens');
    await visitor.press('New token');
    await visitor.front.getByRole('combobox').selectOption('ben');
    await visitor.fill({ Description: 'nightly job' });
    await visitor.press('Create');
    await visitor.sees('Copy the token now');
    await visitor.press('Close');
    await visitor.inspect();
    await visitor.press('Revoke', visitor.row('nightly job'));
    await visitor.sees('can no longer act as ben');
    await visitor.press('Revoke');
    await visitor.sees('There are no tokens');

    for (const [view, name, loss] of [
      ['Roles', 'billing', 'Its holders (ben) lose'],
      ['Users', 'ben', 'all its tokens'],
    ] as const) {
      await visitor.follow(view);
      await page.getByRole('table', { name: view }).waitFor();
      await visitor.press('Remove', visitor.row(name));
      await visitor.sees(loss);
      await visitor.press('Remove');
      await visitor.row(name).waitFor({ state: 'detached' });
    }
    expect([...(await access.users()), ...(await access.roles())].filter(({ name }) => /^b/.test(name))).toEqual([]);

    await visitor.follow('Audit trail');
    await (site.hasLogin
      ? visitor
          .row('ChangeUser')
          .filter({ hasText: /admin.*ben \(remove\).*ok/ })
          .first()
          .waitFor()
      : visitor.sees('--audit-retention'));
    await visitor.inspect();
  },
};
