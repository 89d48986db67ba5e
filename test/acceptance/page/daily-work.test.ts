// Daily work on the web page: the sign-in, many windows, consumer groups, webhooks and the audit.
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { text } from 'node:stream/consumers';
import { Webhook } from 'standardwebhooks';
import { afterAll, afterEach, expect, it, onTestFinished } from 'vitest';
import { launchBrowser } from '../../support/page/browser.ts';
import { PASSWORD, startSite } from '../../support/page/site.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { webhookFlags } from '../../support/webhooks/webhook-life.ts';
import { Visitor } from './visitor.ts';

const STORE = 'Shop Zürich <production>';

const pushed: { body: string; headers: Record<string, string> }[] = [];
const receiver = createServer((request, response) => {
  void text(request).then((body) => {
    pushed.push({ body, headers: request.headers as Record<string, string> });
    response.end();
  });
});
await once(receiver.listen(0, '127.0.0.1'), 'listening');
const receiverHost = `127.0.0.1:${(receiver.address() as AddressInfo).port}`;

const directory = await temporaryDirectory();
const flags = ['--store-name', STORE, '--audit', 'everything', ...webhookFlags(directory.path)];
const [browser, site] = await Promise.all([launchBrowser(), startSite(1, true, false, flags)]);
const { client } = site;
const url = site.urlOf(await site.cluster.leader());
// The leader samples this lag while the first tests run.
await client.groups.create('invoices', { stream: 'order-1' });
await client.append('order-1', [{ type: 'order-placed' }]);

let visitor: Visitor;

afterEach(async ({ task }) => {
  if (task.result?.state === 'fail') console.log(await visitor.front.ariaSnapshot());
  await visitor.page.context().close();
  expect(visitor.errors).toEqual([]);
});
afterAll(async () => {
  await browser.close();
  await site.stop();
  await directory.remove();
  receiver.close();
});

async function arrive(user?: string): Promise<void> {
  visitor = await Visitor.arrive(browser, site, url);
  visitor.inspects = true;
  if (user === undefined) return;
  await visitor.signIn(user);
  await visitor.sees('Sign out');
}

const stored = (): Promise<string> => visitor.page.evaluate('JSON.stringify([localStorage, sessionStorage])');
const choose = (label: string, option: string): Promise<unknown> =>
  visitor.front.getByLabel(label, { exact: true }).selectOption(option);

it('one sign-in serves ten windows, keeps no password, and one sign-out ends it', async () => {
  await arrive();
  await visitor.sees(STORE);
  await visitor.signIn();
  await visitor.sees('Sign out');
  expect(await visitor.page.title()).toContain(STORE);
  const [token = ''] = /graveyar-token-[\w-]+/.exec(await stored()) ?? [];
  expect(await stored()).not.toMatch(/Basic|hörse/);
  const status = async (): Promise<number> =>
    (await visitor.page.request.get(`${url}api/v1/me`, { headers: { authorization: `Bearer ${token}` } })).status();
  expect(await status()).toBe(200);

  // Live rows hold still under the pointer.
  await visitor.page.mouse.move(0, 0);
  const windows = [visitor.page];
  while (windows.length < 10) windows.push(await visitor.page.context().newPage());
  for (const page of windows) {
    await page.goto(`${url}#/events`);
    await page.getByText('order-placed').waitFor();
  }
  await client.append('order-2', [{ type: 'order-paid' }]);
  for (const page of windows) await page.getByText('order-paid').waitFor();
  await visitor.press('Sign out');
  for (const page of windows) await page.getByRole('heading', { name: 'Sign in' }).waitFor();
  await expect.poll(status).toBe(401);
  expect(await stored()).toBe('[{},{}]');
});

it('signs in while the store cannot issue a token, and says when it cannot revoke one', async () => {
  await arrive();
  const { page } = visitor;
  const json = { error: { code: 'UNIMPLEMENTED', message: 'the leader is too old' } };
  await page.clock.install();
  for (const path of ['sign-in', 'sign-out']) {
    await page.route(`**/${path}?*`, (route) => route.fulfill({ status: 501, json }));
  }
  await visitor.signIn();
  await visitor.sees('only in this tab');
  expect(await stored()).not.toContain('Basic');
  await page.unroute('**/sign-in?*');
  await page.clock.fastForward(5_000);
  await expect.poll(stored).toContain('graveyar-token-');
  await page.getByText('only in this tab').waitFor({ state: 'detached' });
  await visitor.press('Sign out');
  await visitor.sees('the store did not confirm it');
  await visitor.inspect();
});

it('clears all tabs at a sign-out, although the member does not answer', async () => {
  await arrive('admin');
  const context = visitor.page.context();
  const other = await context.newPage();
  await other.goto(`${url}#/events`);
  await other.getByText('order-placed').waitFor();
  await context.route('**/api/v1/**', () => undefined);
  await visitor.press('Sign out');
  for (const page of context.pages()) {
    await expect.poll(() => page.getByRole('heading').allInnerTexts()).toEqual(['Sign in']);
  }
});

it('changes the own password, and is signed out when somebody else changes it', async () => {
  await client.access.setUser('ann', { password: PASSWORD, roles: ['reader'] });
  await arrive('ann');
  await visitor.press('Change password');
  await visitor.fill({ 'Current password': 'not this one', 'New password': 'password 2', 'New password again': 'p' });
  await visitor.press('Change password');
  await visitor.sees('the two new passwords differ');
  await visitor.fill({ 'New password again': 'password 2' });
  await visitor.press('Change password');
  await visitor.sees('the current password is wrong');
  await visitor.sees(STORE);
  await visitor.inspect();
  await visitor.fill({ 'Current password': PASSWORD });
  await visitor.press('Change password');
  await visitor.sees('Changed your password');
  await visitor.page.reload();
  await visitor.sees('order-1');
  await client.access.setUser('ann', { password: PASSWORD });
  await visitor.page.reload();
  await visitor.page.getByRole('heading', { name: 'Sign in' }).waitFor();
  expect(await stored()).toBe('[{},{}]');
});

it('creates, changes and deletes a consumer group', async () => {
  await arrive('admin');
  await visitor.follow('Consumer groups');
  await visitor.press('New consumer group');
  await choose('Select events by', 'query');
  await choose('Start', 'time');
  await choose('Strategy', 'by-tag');
  await visitor.fill({ Name: '..', Types: 'order-placed', 'Local time': '2020-01-01T10:00', 'Tag prefix': 'order:' });
  await visitor.inspect();
  await visitor.press('Create');
  await visitor.press('Settings');
  await visitor.fill({ Retries: '3', 'Time limit': '90' });
  await visitor.press('Save');
  await visitor.sees('Time limit must be a duration');
  await visitor.inspect();
  await visitor.fill({ 'Time limit': '90s' });
  await visitor.press('Save');
  await visitor.sees('after at most 3 retries');
  expect(await client.groups.get('..')).toMatchObject({
    lagEvents: 1,
    settings: { strategy: 'by-tag', tagPrefix: 'order:', acknowledgeMillis: 90_000 },
  });
  await visitor.press('Delete');
  await visitor.sees('is lost for good');
  await visitor.press('Delete');
  await visitor.seesColumn('Name', ['invoices']);
});

it('sets up a webhook, whose secret is shown once', async () => {
  const copySecret = async (): Promise<string> => {
    await visitor.sees('Copy the secret now');
    const secret = await visitor.front.locator('code').innerText();
    await visitor.press('Close');
    return secret;
  };
  const push = async (secret: string): Promise<unknown> => {
    const mark = randomBytes(8).toString('hex');
    await client.append('parcel-1', [{ type: 'parcel-sent', data: { mark } }]);
    await expect.poll(() => pushed.some(({ body }) => body.includes(mark))).toBe(true);
    const { body = '', headers = {} } = pushed.pop() ?? {};
    expect(new Webhook(secret).verify(body, headers)).toMatchObject({ type: 'parcel-sent' });
    return headers['x-key'];
  };
  await arrive('admin');
  await visitor.follow('Consumer groups');
  await visitor.press('New consumer group');
  await visitor.front.getByLabel('Push the events to a webhook').check();
  await visitor.front.getByLabel('Set extra headers').check();
  const address = `http://${receiverHost}/parcels`;
  await visitor.fill({ Name: 'courier', 'Stream prefix': 'parcel-', URL: address, Headers: 'X-Key: sesame\n' });
  await visitor.inspect();
  await visitor.press('Create');
  expect(await push(await copySecret())).toBe('sesame');
  await visitor.follow('courier');
  await visitor.sees(/1 request, the last at \d{4}-/);
  await visitor.press('Change webhook');
  await visitor.fill({ 'Requests at once': '2' });
  await visitor.press('Save');
  await visitor.sees('up to 2 at once');
  await visitor.press('Rotate secret');
  await visitor.fill({ Overlap: '3h' });
  await visitor.press('Rotate secret');
  expect(await push(await copySecret())).toBe('sesame');
  await visitor.sees('the previous secret also signs requests for 3 hours more');
  await visitor.inspect();
  expect((await visitor.page.content()) + (await stored())).not.toMatch(/whsec_|sesame/);
  await visitor.press('Remove webhook');
  await visitor.sees('gets no more events');
  await visitor.press('Remove webhook');
  await visitor.press('Add webhook');
  await visitor.fill({ URL: address });
  await visitor.press('Save');
  expect(await push(await copySecret())).toBeUndefined();
});

it('warns of work without a consumer, charts the lag, and replays an event from its fate', async () => {
  await arrive('admin');
  const { page } = visitor;
  await visitor.sees('The consumer group invoices has work, but no consumer');
  await visitor.follow('Show the consumer group');
  await page.getByRole('img', { name: 'Lag, events: at most 1' }).waitFor();
  await visitor.inspect();
  await client.groups.create('newsletter', { stream: 'order-1', after: 'end' });
  await visitor.open('stream', { name: 'order-1', stream: 'order-1', revision: '0' });
  const fates = (): Promise<string> => page.getByRole('list', { name: 'Consumer groups' }).innerText();
  await expect.poll(fates).toMatch(/invoices waiting\s+no consumer.*newsletter not delivered/s);

  let deliveries = 0;
  const handle = (): void => {
    if (++deliveries === 1) throw new Error('the customer has no <address>');
  };
  const worker = client.consume('invoices', handle, { onError: () => ({ action: 'park' }) });
  onTestFinished(() => worker.stop());
  await expect.poll(fates).toMatch(/invoices parked 1 attempt.*no <address>/s);
  await visitor.inspect();
  await visitor.press('Replay');
  await expect.poll(fates).toContain('invoices settled');
  expect(deliveries).toBe(2);
});

it('filters the audit trail, which its own polling does not fill', async () => {
  await client.access.setUser('auditor', { password: PASSWORD, roles: ['admin'] });
  await arrive('auditor');
  const { page } = visitor;
  await visitor.follow('Audit trail');
  await visitor.fill({ User: 'auditor', Text: 'ReadAll' });
  await visitor.press('Filter');
  await visitor.seesColumn('Method', ['ReadAll']);
  for (let polls = 0; polls < 2; polls++) await page.waitForResponse('**/api/v1/events?*');
  expect(await visitor.column('Outcome')).toEqual(['ok']);
  await visitor.fill({ Text: 'signin' });
  await visitor.press('Filter');
  await visitor.seesColumn('Method', ['SignIn']);
  await visitor.inspect();
  await choose('Outcome', 'denied');
  await visitor.press('Filter');
  await visitor.sees('No audit entry matches');
});
