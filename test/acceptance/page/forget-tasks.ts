/**
 * Forgetting a person or a tenant in the page.
 */
import type { Route } from 'playwright-core';
import { expect } from 'vitest';
import type { Tasks } from './event-tasks.ts';
import type { Visitor } from './visitor.ts';

/** It looks the same in every encoding of a URL. */
const PERSON = 'annabelle4711';
const LONG = 'withaverylongname'.repeat(5);
const STORED = `Promise.all([indexedDB.databases(), caches.keys()]).then((stores) => JSON.stringify([
  stores, localStorage, sessionStorage, document.cookie, history.state, navigation.entries().map(({ url }) => url),
]))`;

function erasedIn({ site }: Visitor, streamId: string): Promise<boolean[]> {
  return Array.fromAsync(site.client.readStream(streamId), ({ erased }) => erased);
}

async function confirm(visitor: Visitor, events: number, typed = `erase ${events}`): Promise<void> {
  await visitor.fill({ [`Type “erase ${events}” to confirm`]: typed });
  await visitor.press('Erase for good');
}

/** Holds back the requests for pages. Returns what lets them pass. */
async function hold({ page }: Visitor): Promise<() => void> {
  const { promise, resolve } = Promise.withResolvers<null>();
  await page.route('**/api/v1/erasures', async (route) => {
    await promise;
    await route.continue();
  });
  return () => resolve(null);
}

export const FORGET_TASKS: Tasks = {
  'erases only the named fields, after showing which events have them': async (visitor) => {
    const { client } = visitor.site;
    const event = { type: 'billed', data: { name: PERSON, cents: 100 }, tags: ['payer:7'] };
    await client.append('bill-7', [event]);
    await visitor.open('forget');
    await visitor.fill({ Tag: 'payer:7', 'Erase only these fields': 'name', Reason: 'request 16' });
    await visitor.press('Dry run');
    await visitor.sees('such as data.address.street');
    await visitor.fill({ 'Erase only these fields': 'data.name', 'Also erase these optional fields': 'data.phone' });
    await visitor.press('Dry run');
    await visitor.sees('billed: 1 event; data.name in 1, data.phone in 0');
    expect(await visitor.runCommand()).toContain('would erase data.name, data.phone, where present, of 1 event');
    await visitor.inspect();
    await confirm(visitor, 1);
    await visitor.sees('Erased 1 event.');
    const stored = await client.readStream('bill-7').toArray();
    expect(stored.map((one) => one.json())).toEqual([{ name: null, cents: 100 }]);
    await visitor.sees('The selected content is gone');
    // The tag stays, so a reminder would appear in the other tasks.
    await visitor.open('forget');
    await visitor.press('Dismiss');
  },
  'forgets the person of the dry run, leaves no trace of the value, and lists what remains': async (visitor) => {
    const { page, site } = visitor;
    const { client } = site;
    const projection = `guests-${LONG}`;
    const stays = [PERSON, 'ben'].map((id) => ({ type: 'stayed', data: { guest: { id } } }));
    const streams = [`guest-${PERSON}`, `guest-${LONG}`];
    for (const stream of streams) await client.append(stream, stays);
    const script = "fromCategory('guest').when({ stayed(s, e) { s[e.data.guest.id] = true; } })";
    await client.serverProjections.create(projection, script);
    await visitor.open('projection', { name: projection });
    await visitor.sees(PERSON);
    const urls: string[] = [];
    page.on('request', (request) => urls.push(request.url()));
    page.on('framenavigated', (frame) => urls.push(frame.url()));

    await visitor.follow('Forget a person');
    await visitor.choose('Select events by', 'A value in the data');
    await visitor.fill({ Key: 'data.guest.id', Value: PERSON, Reason: `asked by ${PERSON}` });
    expect(await page.locator('input:not([autocomplete=off], [type=checkbox])').count()).toBe(0);
    await visitor.press('Dry run');
    await visitor.sees('no event matches');
    await visitor.sees('stays in the reason');
    await visitor.sees('with the value in another place');
    expect(await visitor.front.getByLabel('to confirm').count()).toBe(0);
    await visitor.inspect();
    await page.keyboard.press('Escape');

    await visitor.fill({ Key: 'guest.id', Reason: 'request 15' });
    const release = await hold(visitor);
    await visitor.press('Dry run');
    await visitor.sees('0 events found');
    await visitor.fill({ Value: 'ben' });
    release();
    await visitor.sees(`The value “${PERSON}” at guest.id of the data, in all streams`);
    await page.unrouteAll({ behavior: 'wait' });
    await visitor.sees('stays in a stream id');
    expect(await visitor.front.getByRole('link').count()).toBe(0);
    expect(await visitor.runCommand()).toContain('would erase 2 events in 2 streams');
    await confirm(visitor, 2, 'erase');
    await visitor.sees('To erase these events, type “erase 2”');
    await visitor.inspect();
    for (const stream of streams) expect(await erasedIn(visitor, stream)).toEqual([false, false]);

    await confirm(visitor, 2);
    await visitor.sees('Erased 2 events.');
    for (const stream of streams) expect(await erasedIn(visitor, stream)).toEqual([true, false]);
    await visitor.sees('The events are erased, but the store may still have their data');
    await visitor.sees('leaves 2 of 4 events in the same streams');
    await visitor.inspect();
    expect([urls.join(), await page.evaluate(STORED), await page.content()].join()).not.toContain(PERSON);

    const task = page.getByRole('listitem').filter({ hasText: `"${projection}" may hold derived data` });
    await visitor.activate(task.getByRole('link'));
    await page.getByRole('heading', { name: projection }).waitFor();
    await visitor.sees('stays in a stream id');
    expect(await page.getByText('may still be on a disk').count()).toBe(0);
    await page.goBack();
    await page.reload();
    await task.waitFor();
    await visitor.sees('stays in a stream id');
    await client.serverProjections.reset(projection);
    await task.waitFor({ state: 'detached' });
    await visitor.sees('The selected content is gone from the disks of all members');
    await page.goBack();
    expect(await page.getByLabel('Tag', { exact: true }).inputValue()).toBe('');
    await expect
      .poll(() => visitor.row('request 15').textContent())
      .toMatch(/admin2(removed from the disks|copies may remain)$/);
    await visitor.inspect();
    await visitor.press('Dismiss');
    await page.route(/api\/v1\/.*erasures/, (route) => route.fulfill({ contentType: 'text/html', body: 'Log in' }));
    await page.reload();
    await visitor.sees('a proxy has answered with a page of its own');
    await page.unrouteAll({ behavior: 'wait' });
    await client.serverProjections.delete(projection);
  },

  'lets a tenant forget a person only in its own streams': async (admin) => {
    const event = { type: 'booked', tags: ['guest:9'] };
    for (const stream of ['inn-1', 'hostel-1']) await admin.site.client.append(stream, [event]);
    const visitor = await admin.tenant('inn', [{ actions: ['erase', 'backup'], streams: 'inn-*' }]);
    const within = 'Only in streams that begin with';
    await visitor.open('forget', { position: '1', lineage: 'of another store' });
    expect(await visitor.page.getByLabel(within).inputValue()).toBe('inn-');
    await visitor.fill({ [within]: '', Tag: 'guest:9', Reason: 'request 16' });
    await visitor.press('Dry run');
    await visitor.sees(/The dry run has no result: .*all streams/);
    await visitor.inspect();
    await visitor.fill({ [within]: 'inn-' });
    await visitor.press('Dry run');
    await visitor.press('Scan for near matches');
    await visitor.page.getByText('it was not checked').waitFor({ state: 'detached' });
    await confirm(visitor, 1);
    await visitor.sees('What remains to do');
    expect([await erasedIn(admin, 'inn-1'), await erasedIn(admin, 'hostel-1')]).toEqual([[true], [false]]);
  },

  'offers to erase deleted streams that the user may not read': async (admin) => {
    const { client } = admin.site;
    await client.append('lodge-1', [{ type: 'booked' }]);
    await client.deleteStream('lodge-1');
    const visitor = await admin.tenant('lodge', [{ actions: ['erase'], streams: 'lodge-*' }]);
    await visitor.fill({ 'Stream begins with': 'lodge-', Reason: 'contract ended' });
    await visitor.press('Dry run');
    await visitor.sees('0 events in streams that you may not read');
    await confirm(visitor, 0);
    await visitor.sees('The selected content is gone');
    expect(await visitor.page.content()).not.toContain('lodge-1');
  },

  'says that its report may be too short after a lost answer': async (admin) => {
    await admin.site.client.append('camp-1', [{ type: 'booked', tags: ['guest:ten'] }]);
    const visitor = await admin.tenant('camp', [{ actions: ['erase', 'backup'], streams: 'camp-*' }]);
    await visitor.open('forget');
    await visitor.fill({ Tag: 'guest:ten', Reason: 'request 17' });
    await visitor.press('Dry run');
    await visitor.page.getByRole('dialog').waitFor();
    const lose = (route: Route): Promise<void> => route.fetch().then(() => route.fulfill({ status: 503 }));
    await visitor.page.route('**/api/v1/erasures', lose, { times: 1 });
    await confirm(visitor, 1);
    await visitor.sees('may have erased more');
    await visitor.sees('The selected content is gone');
  },

  'does not report a stopped or overtaken erasure of several pages as complete': async (admin) => {
    const { client } = admin.site;
    const streams = Array.from({ length: 520 }, (_, at) => `motel-${at}`);
    await Promise.all(streams.map((stream) => client.append(stream, [{ type: 'booked' }])));
    const visitor = await admin.tenant('motel', [{ actions: ['erase'], streams: 'motel-*' }]);
    await visitor.fill({ 'Stream begins with': 'motel-', Reason: 'contract ended' });
    expect(await visitor.page.locator('nav a, option').allTextContents()).toEqual([
      'Forget a person',
      'A prefix of stream ids',
    ]);
    await visitor.press('Dry run');
    await visitor.page.getByRole('dialog').waitFor();

    const release = await hold(visitor);
    await confirm(visitor, 520);
    await visitor.press('Stop');
    release();
    await visitor.sees('The erasure may be incomplete, so repeat it: you have stopped it');
    expect(await erasedIn(admin, 'motel-99')).toEqual([false]);

    for (const stream of ['motel-new', 'motel-99']) await client.append(stream, [{ type: 'booked' }]);
    await visitor.press('Erase for good');
    await visitor.sees('Erased 519 events, but matching events were appended meanwhile');
    expect([await erasedIn(admin, 'motel-new'), await erasedIn(admin, 'motel-99')]).toEqual([[false], [false, false]]);
    await visitor.press('Close');
    await visitor.press('Dry run');
    await confirm(visitor, 3);
    await visitor.sees('Erased 3 events');
    expect(await client.eraseMatching({ streamPrefix: 'motel-' }, { dryRun: true })).toMatchObject({ events: 0 });
  },
};
