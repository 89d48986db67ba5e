// A view that is outdated or partial corrects itself, or says so.
import { randomUUID } from 'node:crypto';
import { afterAll, afterEach, beforeEach, expect, it } from 'vitest';
import { launchBrowser } from '../../support/page/browser.ts';
import { startSite } from '../../support/page/site.ts';
import { Visitor } from './visitor.ts';

const [browser, site, other] = await Promise.all([launchBrowser(), startSite(1, false), startSite(1, false)]);
const url = site.urlOf(await site.cluster.leader());
const otherUrl = other.urlOf(await other.cluster.leader());
// Ids that a program derives from its data are the same in every store.
const id = randomUUID();
await site.client.append('order-1', [{ id, type: 'placed' }]);
await other.client.append('order-1', [{ id, type: 'imported' }]);
await site.client.append('cart-1', [{ type: 'filled' }]);
await other.client.append('cart-2', [{ type: 'emptied' }]);

let visitor: Visitor;

beforeEach(async () => {
  visitor = await Visitor.arrive(browser, site, url);
});
afterEach(async () => {
  await visitor.page.unrouteAll({ behavior: 'ignoreErrors' });
  await visitor.page.context().close();
  expect(visitor.errors).toEqual([]);
});
afterAll(async () => {
  await browser.close();
  await Promise.all([site.stop(), other.stop()]);
});

async function replaceStore(requests: RegExp): Promise<void> {
  await visitor.page.route(requests, async (route) => {
    await route.fulfill({ response: await visitor.page.request.get(route.request().url().replace(url, otherUrl)) });
  });
}

it.each<[string, Record<string, string>, string, string]>([
  ['stream', { name: 'order-1', since: '0' }, 'placed', 'imported'],
  ['stream', { name: 'cart-2', since: '0' }, 'This stream has no events', 'emptied'],
  ['events', { prefix: 'cart-', since: '0' }, 'filled', 'emptied'],
  ['events', { prefix: 'cart-' }, 'filled', 'emptied'],
  ['streams', { stream: 'order-1', revision: '0' }, 'placed', 'imported'],
])('the view %s %j follows another store at the same address', async (view, query, before, after) => {
  await visitor.open(view, query);
  await visitor.sees(before);
  // The answer of /me may come later, so the view must notice by itself.
  await replaceStore(/api\/v1\/(?!me\b)/);
  await visitor.sees(after);
});

it('closes a dialog that was opened for another store', async () => {
  await visitor.open('stream', { name: 'order-1' });
  await visitor.press('Delete');
  await visitor.sees('You lose all its events');
  await replaceStore(/api\/v1/);
  await expect.poll(() => visitor.page.getByRole('dialog').count()).toBe(0);
  await visitor.sees('imported');
});

it('does not offer to copy the previous event while the next one loads', async () => {
  await visitor.open('events', { stream: 'cart-1', revision: '0' });
  await visitor.sees('Copy event');
  await visitor.page.route('**/api/v1/streams/**', () => undefined);
  await visitor.press('Next');
  await visitor.sees('order-1, revision 0');
  expect(await visitor.front.getByText(/Copy (id|event)/).count()).toBe(0);
});

it('tells the age of an event by the clock of the member', async () => {
  await visitor.page.clock.setFixedTime('2100-01-01');
  await visitor.open('stream', { name: 'order-1' });
  await visitor.page.reload();
  expect(await visitor.row('placed').innerText()).toMatch(/just now|(seconds|minutes) ago/);
});

it('shows a consumer group that was missing at first', async () => {
  await visitor.open('group', { name: 'invoices' });
  await visitor.sees('does not exist');
  await site.client.groups.create('invoices', { stream: 'order-1' });
  await visitor.sees('has work, but no consumer');
});

it('names the server projections that an erasure does not reach', async () => {
  await site.client.append('person-1', [{ type: 'named' }]);
  const json = { done: true, members: [], kept: ['ids'], projectionsToReset: ['names'], deletedProjections: ['old'] };
  await visitor.page.route('**/api/v1/erasures/*', (route) => route.fulfill({ json }));
  await visitor.open('stream', { name: 'person-1' });
  await visitor.sees('named');
  await visitor.press('Erase');
  await visitor.fill({ Reason: 'request' });
  await visitor.press('Erase events');
  await visitor.sees(/projection "names" may hold derived data.*deleted server projection "old"/);
});

it('reports a member that hangs, long before other requests give up', async () => {
  await visitor.open('events');
  await visitor.sees('placed');
  await visitor.page.route('**/api/v1/**', () => undefined);
  await visitor.page.getByText('does not answer').waitFor({ timeout: 30_000 });
});

it('says which figures and causes a page of a long timeline lacks', async () => {
  const step = { type: 'stepped', metadata: { correlationId: 'trip', causationId: id } };
  const cause = { ...step, id: randomUUID() };
  const effect = { ...step, metadata: { ...step.metadata, causationId: cause.id } };
  await site.client.append('trip-1', [step, cause, ...Array.from({ length: 198 }, () => effect)]);
  await visitor.open('timeline', { name: 'trip', tree: 'true' });
  const partial = (): Promise<string[]> =>
    visitor.page.locator('.tiles > div', { hasText: 'on this page' }).locator('dt').allTextContents();
  await expect.poll(() => visitor.row('cause not shown').count()).toBe(2);
  expect(await partial()).toEqual([]);
  await site.client.append('trip-1', [effect]);
  await expect.poll(partial).toEqual(['Events', 'Streams', 'Duration']);
  await visitor.follow('Older');
  await expect.poll(partial).toEqual(['Events', 'Streams', 'Duration', 'Last event']);
});
