/**
 * How a user with rights on a few prefixes finds out what happened. The tests share one shop.
 */
import { afterEach, beforeAll, expect, it } from 'vitest';
import { openShop, PARKED_REASON } from '../../support/page/shop.ts';
import type { Visitor } from './visitor.ts';

const FOUND = ['shipment-planned', 'payment-requested', 'stock-reserved', 'order-placed'];

/** Defines the tests. `arrive` opens the login of a site in a new profile. */
export function investigates(arrive: () => Promise<Visitor>): void {
  let visitor: Visitor;
  const search = async (text: string): Promise<void> => {
    // The box would keep the conditions of the list.
    await visitor.open('streams');
    await visitor.page.getByRole('heading', { name: 'Streams', level: 1 }).waitFor();
    await visitor.fill({ Search: text });
    await visitor.page.keyboard.press('Enter');
  };
  const steps = (): Promise<string[]> => visitor.page.locator('.step :is(.type, .spoken)').allTextContents();

  beforeAll(async () => {
    visitor = await arrive();
    visitor.inspects = true;
    await openShop(visitor.site.client);
    await visitor.signIn('support');
    await visitor.page.getByRole('searchbox').waitFor();
    return () => visitor.page.context().close();
  });
  afterEach(() => expect(visitor.errors.splice(0)).toEqual([]));

  it('goes from "4711" to the reason of its parked payment', async () => {
    const { page } = visitor;
    await page.keyboard.type('/4711\n');
    await visitor.seesColumn('Type', FOUND);
    await page.getByRole('group', { name: 'Streams' }).getByRole('link', { name: 'order-4711' }).waitFor();
    await visitor.inspect();
    const row = visitor.row('payment-requested');
    const [whole, data] = await Promise.all([row.boundingBox(), row.locator('.excerpt').boundingBox()]);
    expect(Number(data?.width) / Number(whole?.width)).toBeGreaterThan(0.6);
    await row.getByText('sepa-debit').click();
    await visitor.sees(PARKED_REASON);
    await visitor.inspect();
    await visitor.press('Replay');
    await expect.poll(() => visitor.site.client.groups.get('charge-cards')).toMatchObject({ parked: 0 });
    await visitor.press('Close');
  });

  it('follows one correlation id through four streams', async () => {
    await search('ORDER:4711');
    await visitor.seesColumn('Type', ['payment-requested', 'order-placed']);
    await visitor.page.getByText('sepa-debit').click();
    await visitor.front.locator('dt:text-is("Correlation id") + dd a').click();
    await expect.poll(steps).toEqual(FOUND.toReversed());
    expect((await visitor.column('After the previous event')).join()).toMatch(/^–(,\+[\d.]+ m?s){3}$/);
    await visitor.press('Tree');
    await expect
      .poll(async () => (await steps()).join(' '))
      .toBe('order-placed stock-reserved depth 1 shipment-planned depth 2 payment-requested depth 1');
    await visitor.inspect();
    await visitor.follow('shipment-planned');
    await visitor.front.locator('dt:text-is("Causation id") + dd a').click();
    await visitor.seesColumn('Type', ['shipment-planned', 'stock-reserved']);
  });

  it('finds a UUID in either case without a search for text, and filters by data', async () => {
    const { page, site } = visitor;
    const id = 'abcdef00-0000-4000-8000-000000000001';
    await site.client.append('order-9', [
      { id, type: 'begun' },
      { type: 'mentioned', data: { about: { id } } },
      { type: 'ended', metadata: { CorrelationId: id.toUpperCase() } },
    ]);
    await page.route(/api\/v1\/events\?.*text=/, () => undefined);
    await search(id);
    await page.getByRole('group', { name: 'Event', exact: true }).getByRole('link').waitFor();
    await page.getByRole('group', { name: 'Timelines' }).getByRole('link').click();
    await expect.poll(steps).toEqual(['begun', 'ended']);
    await page.unrouteAll({ behavior: 'ignoreErrors' });
    await site.client.append('order-9', [{ type: 'noted', metadata: { correlationId: 'Trip' } }]);
    await visitor.open('timeline', { name: 'tRIP' });
    await expect.poll(steps).toEqual(['noted']);
    await visitor.open('events');
    await visitor.fill({ 'Data meets': `other,about.id in 7,${id}` });
    await visitor.press('Filter');
    await visitor.seesColumn('Type', ['mentioned']);
    await visitor.open('events');
    await visitor.row('noted').waitFor();
    await page.getByRole('combobox').click();
    await page.getByRole('option', { name: 'begun' }).click();
    await visitor.press('Filter');
    await visitor.seesColumn('Type', ['begun']);
    await visitor.inspect();
  });

  it('shows results as they are found, stops, and continues', async () => {
    const { page } = visitor;
    const released = Promise.withResolvers<undefined>();
    // As in a large store, the search takes several requests, and the later ones take long.
    await page.route(/api\/v1\/events\?.*text=4711/, async (route) => {
      const url = route
        .request()
        .url()
        .replace(/limit=\d+/, 'limit=1');
      if (url.includes('fromPosition')) await released.promise;
      await route.continue({ url });
    });
    await search('4711');
    await visitor.sees(/\d+ % searched, 1 event found/);
    await visitor.press('Stop');
    await visitor.sees('Stopped');
    released.resolve(undefined);
    await visitor.inspect();
    expect(await visitor.column('Type')).toEqual(FOUND.slice(0, 1));
    await visitor.press('Continue');
    await visitor.seesColumn('Type', FOUND);
    await page.getByRole('progressbar').waitFor({ state: 'detached' });
    await page.unrouteAll({ behavior: 'wait' });
  });

  it('adds each new event once to a list that an index narrows', async () => {
    await visitor.open('events', { tag: 'region:eu' });
    await visitor.page.mouse.move(0, 0);
    const streams = ['order-4712', 'order-4711', 'order-4710'];
    for (const stream of ['order-1', 'order-2']) {
      await visitor.seesColumn('Stream', streams);
      for (const name of ['fraud-1', stream])
        await visitor.site.client.append(name, [{ type: 'noted', tags: ['region:eu'] }]);
      streams.unshift(stream);
    }
    await visitor.seesColumn('Stream', streams);
  });

  it('takes what is erased, deleted or no longer allowed off the open page', async () => {
    const { client } = visitor.site;
    await search('4711');
    await visitor.seesColumn('Type', FOUND);
    const [shipment = '', payment = '', stock = ''] = await visitor.column('Stream');
    await visitor.page.getByText('sepa-debit').click();
    await visitor.sees('MD-20931');
    await client.eraseEvents(payment, 'all', { reason: 'asked for' });
    await client.deleteStream(shipment);
    await visitor.sees('This event was erased');
    await visitor.seesColumn('Type', FOUND.slice(2));
    expect(await visitor.page.content()).not.toContain('MD-20931');
    await client.setStreamMetadata(stock, { acl: { read: [] } });
    await visitor.seesColumn('Type', ['order-placed']);
  });
}
