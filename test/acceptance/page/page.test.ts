// The web page in Chromium, against real servers. One file, so that one browser serves all tests.
import { readFile } from 'node:fs/promises';
import { afterAll, afterEach, beforeAll, describe, expect, it } from 'vitest';
import { MiB } from '../../../src/lib/sizes.ts';
import { launchBrowser } from '../../support/page/browser.ts';
import { PASSWORD, startSite } from '../../support/page/site.ts';
import type { Site } from '../../support/page/site.ts';
import { ADMIN_TASKS } from './admin-tasks.ts';
import { EDITOR_TASKS } from './editor-tasks.ts';
import { EVENT_TASKS } from './event-tasks.ts';
import type { Tasks } from './event-tasks.ts';
import { FORGET_TASKS } from './forget-tasks.ts';
import { investigates } from './investigations.ts';
import { PROJECTION_TASKS } from './projection-tasks.ts';
import { SEARCH_TASKS } from './search-tasks.ts';
import { TENANT_TASKS } from './tenant-tasks.ts';
import { Visitor } from './visitor.ts';

const browser = await launchBrowser();
afterAll(() => browser.close());

let site: Site;
let visitor: Visitor;

/** Opens the page of a follower, if there is one, and signs in. */
async function arriveAtFollower(): Promise<Visitor> {
  const leader = await site.cluster.leader();
  const arrived = await Visitor.arrive(
    browser,
    site,
    site.urlOf(site.cluster.nodes.find((node) => node !== leader) ?? leader),
  );
  if (site.hasLogin) await arrived.signIn();
  await arrived.page.getByRole('navigation').waitFor();
  return arrived;
}

/** Starts a site and a visitor for the tests of a `describe`. */
function useSite(members: number, hasLogin: boolean, archives = false, flags: string[] = []): void {
  beforeAll(async () => {
    site = await startSite(members, hasLogin, archives, flags);
    visitor = await arriveAtFollower();
    return async () => {
      await visitor.page.context().close();
      await site.stop();
    };
  });
  afterEach(async ({ task }) => {
    visitor.usesKeyboard = false;
    if (task.result?.state === 'fail') {
      console.log(await visitor.front.ariaSnapshot());
      // An open dialog would block the next test.
      await visitor.open('');
      await visitor.page.reload();
    }
    expect(visitor.errors.splice(0)).toEqual([]);
  });
}

function doesAllTasks(inspects: boolean): void {
  it.each(Object.entries({ ...EVENT_TASKS, ...ADMIN_TASKS, ...PROJECTION_TASKS }))('%s', (_, task) => {
    visitor.inspects = inspects;
    return task(visitor);
  });
}

/** Runs tasks that may need a sign-in, with the keyboard alone. */
function doesByKeyboard(tasks: Tasks): void {
  it.each(Object.entries(tasks))('%s', (_, task) => {
    visitor.inspects = true;
    visitor.usesKeyboard = true;
    return task(visitor);
  });
}

describe('an empty store', () => {
  useSite(1, true);

  it('offers samples, on which a search and the example of the editor work', async () => {
    visitor.inspects = true;
    await visitor.sees('graveyar import');
    await visitor.sees('alias graveyar=');
    await visitor.inspect();
    await visitor.press('Add a sample shop');
    await visitor.sees('You cannot move another store into a store with samples');
    await visitor.press('Append the samples');
    await visitor.row('orders-1012').first().waitFor();
    await visitor.fill({ 'Data meets': 'amount>=100' });
    await visitor.press('Filter');
    await visitor.row('181.5').first().waitFor();
    await visitor.page.getByText('How to write conditions').click();
    await visitor.inspect();
    await visitor.open('projection');
    await visitor.press('Try');
    await visitor.sees('The script has handled 27 events');
    await visitor.page.getByText('How to write a script').click();
    await visitor.inspect();
  });
});

describe('a store that awaits an import', () => {
  useSite(1, false, false, ['--await-import']);

  it('offers no samples', async () => {
    await visitor.sees('This store awaits an import');
    expect(await visitor.page.getByText('sample').count()).toBe(0);
  });
});

describe('one server without login', () => {
  useSite(1, false);

  it('shows in an empty store how to append', async () => {
    visitor.inspects = true;
    await visitor.sees('The store is empty');
    await visitor.sees(/graveyar append orders-1 --type order-placed/);
    await visitor.inspect();
    await visitor.follow('Streams');
    await visitor.sees('There are no streams yet');
    await visitor.follow('Append an event');
    await visitor.page.getByRole('heading', { name: 'Append an event' }).waitFor();
  });

  doesAllTasks(false);

  it('works with the keyboard alone', async () => {
    const { page } = visitor;
    const tabTo = async (text: string): Promise<void> => {
      const focused = async (): Promise<unknown> =>
        page.keyboard.press('Tab').then(() => page.evaluate('document.activeElement.textContent'));
      await expect.poll(focused, { interval: 1 }).toBe(text);
      await page.keyboard.press('Enter');
    };
    await site.client.append('keys-1', [{ type: 'pressed' }, { type: 'released' }]);
    await visitor.open('streams', { prefix: 'keys' });
    await tabTo('keys-1');
    await visitor.seesColumn('Revision', [1, 0]);
    await tabTo('0');
    await visitor.sees('Content type');
    await page.keyboard.press('Escape');
    await expect.poll(() => page.evaluate('document.activeElement.textContent')).toBe('0');
  });

  it.each(['..', '-', '--help', `<img src=x onerror=alert(1)> \u202e'"$(exit 1)&a=b#%2f+`])(
    'treats %j as text',
    async (name) => {
      const shown = name.replace('\u202e', '\\u202e');
      await site.client.append(name, [{ type: name, tags: [name], data: Buffer.from(`${name}\u009b`) }]);
      await visitor.open('streams', { prefix: name });
      await visitor.follow(shown);
      await visitor.seesColumn('Data', [`${shown}\\u009b`]);
      await visitor.page.locator('td .chip').click();
      await visitor.seesColumn('Stream', [shown]);
      await visitor.page.getByRole('cell', { name: /^\d+$/ }).getByRole('link').click();
      await visitor.sees('Content type');
      expect(await visitor.page.locator('body').textContent()).not.toMatch(/\p{Bidi_Control}/u);
      expect(JSON.parse(await visitor.runCommand())).toMatchObject({ stream: name, type: name });
      await visitor.press('Close');
    },
  );

  it.each([
    ['JSON', Buffer.from(`[${'{"n":1234567},'.repeat(MiB)}0]`.padEnd(16 * MiB))],
    ['Binary', Buffer.alloc(16 * MiB, 0xfe)],
  ])('shows a part of 16 MiB of %s, and downloads all', async (form, data) => {
    const { page } = visitor;
    await site.client.append(form, [{ type: 'large', data }]);
    await visitor.open('stream', { name: form });
    await visitor.follow('0');
    await page.getByRole('button', { name: form, pressed: true }).waitFor();
    await visitor.press('Show more');
    expect(await page.locator('body').textContent()).toSatisfy((text: string) => text.length < 100_000);
    const [download] = await Promise.all([page.waitForEvent('download'), visitor.press('Download')]);
    expect(data.equals(await readFile(await download.path()))).toBe(true);
    await visitor.press('Close');
  });

  it('says what is wrong with an address', async () => {
    visitor.inspects = true;
    await visitor.open('nowhere');
    await visitor.sees('There is no such view');
    await visitor.open('stream', { name: 'carts-1', to: '9007199254740993' });
    await visitor.sees('must be a whole number');
    await visitor.inspect();
    await visitor.open('group', { name: 'nobody' });
    await visitor.sees(/"nobody"/);
  });
});

describe('one server with login', () => {
  useSite(1, true);
  doesAllTasks(false);

  it('offers only what roles and ACLs allow', async () => {
    const { page } = visitor;
    const offers = (): Promise<string[]> => page.locator('nav a, .heading .buttons > *').allTextContents();
    await site.client.access.setUser('ann', { password: PASSWORD, roles: ['writer'] });
    await site.client.setStreamMetadata('guarded', { acl: { write: [] } });
    await visitor.open('stream', { name: 'open' });
    await visitor.press('Sign out');
    await visitor.signIn('ann', 'wrong password');
    await page.getByRole('alert').waitFor();
    visitor.inspects = true;
    await visitor.inspect();
    await visitor.signIn('ann');
    const always = ['Streams', 'All events', 'Append', 'Count', 'Save results', 'CLI command'];
    await expect.poll(offers).toEqual([...always, 'Append']);
    await visitor.open('stream', { name: 'guarded' });
    await visitor.sees('By ACL');
    expect(await offers()).toEqual(always);
    await visitor.open('users');
    await visitor.sees('Your roles do not allow this view');
  });

  it('signs in with a token, and returns to the login when it is revoked', async () => {
    const { secret, id } = await site.client.access.createToken('admin');
    await visitor.press('Sign out');
    await visitor.press('Use a token');
    await visitor.fill({ Token: secret });
    await visitor.press('Sign in');
    await visitor.row('ann').waitFor();
    await site.client.access.revokeToken(id);
    await visitor.page.getByRole('heading', { name: 'Sign in' }).waitFor();
  });
});

describe('one server with an archive', () => {
  useSite(1, false, true);

  it('shows the moments that can be restored', async () => {
    await site.client.append('orders-1', [{ type: 'placed' }]);
    const [event] = await Array.fromAsync(site.client.readStream('orders-1'));
    const last = visitor.page.locator('td[data-title="To"] time');
    const shown = async (): Promise<number> => Date.parse((await last.getAttribute('datetime')) ?? '');
    await expect.poll(shown).toBeGreaterThanOrEqual(Math.floor((event?.createdAt ?? NaN) / 1000));
    await visitor.seesColumn('Archive', ['restorable']);
    visitor.inspects = true;
    await visitor.inspect();
  });
});

describe('three members without login', () => {
  useSite(3, false);
  doesAllTasks(false);

  it('says that there is no leader while the majority is down', async () => {
    const others = site.cluster.nodes.filter((node) => !visitor.page.url().startsWith(site.urlOf(node)));
    await visitor.follow('Overview');
    await Promise.all(others.map((node) => node.kill()));
    await visitor.sees('There is no leader');
    await visitor.sees('2 of 3 voters must reach each other');
    await others[0]?.start();
    await visitor.sees(`${others[1]?.name ?? ''} does not answer`);
    await expect.poll(() => visitor.row(others[1]?.name ?? '').textContent()).toMatch(/down.*unknown/);
    visitor.inspects = true;
    await visitor.inspect();
  });
});

describe('three members with login', () => {
  useSite(3, true);
  doesAllTasks(true);

  describe('an investigation', () => {
    investigates(() => Visitor.arrive(browser, site, new URL('/', visitor.page.url()).href));
  });

  describe('by keyboard', () => {
    doesByKeyboard(EDITOR_TASKS);
    doesByKeyboard(FORGET_TASKS);
    doesByKeyboard(SEARCH_TASKS);
    doesByKeyboard(TENANT_TASKS);
  });

  it('recovers when the leader is killed, also on the page that it served', async () => {
    // The consumer groups of the earlier tasks have no consumers, which is a problem too.
    for (const { name } of await Array.fromAsync(site.client.groups.list())) await site.client.groups.delete(name);
    const leader = await site.cluster.leader();
    await visitor.page.context().close();
    visitor = await arriveAtFollower();
    const other = await Visitor.arrive(browser, site, site.urlOf(leader));
    await other.signIn();
    await site.client.append('failover', [{ type: 'counted' }]);
    for (const each of [visitor, other]) {
      await each.open('stream', { name: 'failover' });
      await each.seesColumn('Revision', [0]);
    }
    await visitor.follow('Append');
    await visitor.fill({ Stream: 'failover', Type: 'counted' });
    await leader.kill();
    await visitor.press('Append');
    await visitor.follow('Show failover');
    await other.sees(/The member at .* does not answer/);
    await visitor.seesColumn('Revision', [1, 0]);
    await visitor.follow('Overview');
    await visitor.sees(`${leader.name} does not answer`);
    await leader.start();
    await other.seesColumn('Revision', [1, 0]);
    await other.page.getByRole('alert').waitFor({ state: 'detached' });
    await visitor.sees('All 3 members are healthy');
    expect(other.errors).toEqual([]);
  });

  it('signs in while there is no leader', async () => {
    const others = site.cluster.nodes.filter((node) => !visitor.page.url().startsWith(site.urlOf(node)));
    await visitor.open('overview');
    await Promise.all(others.map((node) => node.kill()));
    await visitor.press('Sign out');
    await visitor.signIn();
    await visitor.sees('only in this tab');
    await visitor.sees('There is no leader');
  });
});
