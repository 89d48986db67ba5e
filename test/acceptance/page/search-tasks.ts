/**
 * Questions that users answer with the search: conditions, columns, counts and saved files.
 */
import { execFile } from 'node:child_process';
import { readFile } from 'node:fs/promises';
import { promisify } from 'node:util';
import { expect, onTestFinished } from 'vitest';
import { KiB, MiB } from '../../../src/lib/sizes.ts';
import { cleanEnvironment, MAIN } from '../../support/processes/server-process.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import type { Tasks } from './event-tasks.ts';
import type { Visitor } from './visitor.ts';

const LONG_TYPE = 'Billing.Contracts.Invoices.V2.InvoiceWasCorrectedAfterTheCustomerComplained';
const LONG_KEY = 'customer.billingAddress.additionalDeliveryInstructions';
const NOTE = `=it's "$(echo x)", or \`echo y\` \u202e`;
const JSON_LINES = 'JSON Lines, exactly as stored';
const CSV = 'CSV, with your columns';

/** Appends four invoices, and a hidden one. Returns a tenant who sees the four in the search. */
async function billingTenant(admin: Visitor, name: string): Promise<Visitor> {
  const invoice = (type: string, id: number, amount: number | string, user: string) => {
    const customer = { billingAddress: { additionalDeliveryInstructions: 'Ring twice. '.repeat(30) } };
    const rest = JSON.stringify({ customer, amount, note: NOTE, items: [{ sku: `A${id}` }, { sku: 'B' }] });
    return { type, data: Buffer.from(`{"id":900719925474099${id},${rest.slice(1)}`), metadata: { user } };
  };
  await admin.site.client.append(`${name}-62deb3f7-b252-45fc-b356-f54ea47a21e2`, [
    invoice('billed', 1, -5, 'ann'),
    invoice('billed', 2, 100, 'ann'),
    { ...invoice(LONG_TYPE, 3, 250, 'ann'), tags: ['region:eu', 'customer:4f54ea47a21e2'] },
    invoice('billed', 4, 900, 'bob'),
  ]);
  await admin.site.client.append(`hidden-${name}`, [invoice('billed-secretly', 5, 'a secret', 'ann')]);
  const tenant = await admin.tenant(name, [{ actions: ['read'], streams: `${name}-*` }]);
  await tenant.follow('All events');
  await tenant.row(LONG_TYPE).waitFor();
  return tenant;
}

async function filter(visitor: Visitor, fields: Record<string, string>): Promise<void> {
  await visitor.fill(fields);
  await visitor.page.keyboard.press('Enter');
}

async function save(visitor: Visitor, format: string): Promise<string> {
  await visitor.choose('Format', format);
  const [download] = await Promise.all([visitor.page.waitForEvent('download'), visitor.press('Save')]);
  return readFile(await download.path(), 'utf8');
}

/** Runs the dialog's command in an empty folder. Returns what it has printed or written. */
async function runExport(visitor: Visitor): Promise<string> {
  const { path: cwd, remove } = await temporaryDirectory();
  onTestFinished(remove);
  const command = await visitor.front.locator('.copyable code').innerText();
  const script = `graveyar() { "$NODE" "$MAIN" "$@"; }\n${command} && touch events.jsonl && cat events.jsonl`;
  const env = cleanEnvironment({ ...visitor.site.environment, NODE: process.execPath, MAIN });
  return (await promisify(execFile)('bash', ['-c', script], { cwd, env, timeout: 60_000 })).stdout;
}

async function seesResultOnPhone({ page }: Visitor): Promise<void> {
  await page.setViewportSize({ width: 390, height: 800 });
  await page.evaluate('scrollTo(0, 0)');
  expect((await page.locator('tbody tr').first().boundingBox())?.y).toBeLessThan(700);
  await page.setViewportSize({ width: 1280, height: 800 });
}

export const SEARCH_TASKS: Tasks = {
  'searches with several conditions and columns, which the URL keeps': async (admin) => {
    const visitor = await billingTenant(admin, 'asking');
    const { page } = visitor;
    const pick = async (value: string, action: string): Promise<void> => {
      await visitor.activate(visitor.row(LONG_TYPE).getByRole('link').first());
      await visitor.press(value);
      if (action === 'Exclude it') await visitor.inspect();
      await visitor.follow(action);
      await page.getByRole('dialog').waitFor({ state: 'detached' });
    };
    await filter(visitor, { 'Data meets': 'amount>=100', 'More columns': LONG_KEY });
    await visitor.seesColumn('amount', [900, 250, 100]);
    await pick('"ann"', 'Find this value');
    await visitor.seesColumn('metadata:user', ['ann', 'ann']);
    await pick('"A3"', 'Show as column');
    await visitor.seesColumn('items.sku', ['["A3","B"]', '["A2","B"]']);
    await visitor.inspect();
    await pick('9007199254740993', 'Exclude it');
    await page.reload();
    await visitor.seesColumn('id', ['9007199254740992']);
    await visitor.press('Remove amount>=100');
    await visitor.seesColumn('items.sku', ['["A2","B"]', '["A1","B"]']);
    await filter(visitor, { 'Data meets, condition 2': 'amount>much' });
    await visitor.sees('cannot compare');
    expect(await page.locator('[aria-invalid=true]').inputValue()).toBe('amount>much');
    await visitor.inspect();
    await page.goBack();
    await expect.poll(() => page.getByLabel(/^Data meets, condition 2/).inputValue()).toBe('');
    await visitor.seesColumn('items.sku', ['["A2","B"]', '["A1","B"]']);
  },

  'searches by suggested types, and is told why events are missing': async (admin) => {
    const visitor = await billingTenant(admin, 'warned');
    const { page, site } = visitor;
    await visitor.fill({ 'Any of these types': 'late, bill' });
    await expect.poll(() => page.getByRole('option').allTextContents()).toEqual([LONG_TYPE, 'billed']);
    await page.keyboard.press('ArrowDown');
    await visitor.inspect();
    await page.keyboard.type('\n\n');
    await visitor.seesColumn('Type', [LONG_TYPE]);
    expect(page.url()).toContain(`type=late&type=${LONG_TYPE}`);
    await visitor.open('events', { data: 'items.0.sku=B' });
    await visitor.sees(/No searched event .*"items.0.sku"/);
    await visitor.sees('Write items.id instead');
    await visitor.open('events', { data: 'amount!=100,250' });
    await visitor.seesColumn('amount', [900, 250, 100, -5]);
    await visitor.sees('Check the conditions');
    await site.client.append('warned-2', [{ type: 'billed', data: { amount: '1,250.00' } }]);
    await visitor.open('events', { data: 'amount>100' });
    await visitor.sees(/skipped 1 value .*"1,250.00"/);
    await visitor.press('Count');
    await visitor.sees('2 events counted');
    await visitor.inspect();
    await site.client.eraseEvents('warned-2', 'all', { reason: 'asked for' });
    await expect.poll(() => page.content()).not.toContain('1,250.00');
  },

  'counts the results of a search over several requests, and cancels': async (admin) => {
    const visitor = await billingTenant(admin, 'counting');
    const { page } = visitor;
    let later: 'hang' | 'fail once' | 'answer' = 'hang';
    await page.route(/events\/count/, async (route) => {
      const url = `${route.request().url()}&limit=1`;
      if (!url.includes('fromPosition') || later === 'answer') await route.continue({ url });
      else if (later === 'fail once') {
        later = 'answer';
        await route.fulfill({ status: 503 });
      }
    });
    const [hanging] = await Promise.all([page.waitForRequest(/count.*fromPosition/), visitor.press('Count')]);
    await visitor.sees(/\d+ % searched, [01] events? so far/);
    await visitor.inspect();
    await visitor.press('Cancel');
    await visitor.sees('Cancelled');
    await expect.poll(() => hanging.failure()).not.toBeNull();
    later = 'fail once';
    await visitor.press('Count');
    await visitor.sees(/^4 events counted/);
    await filter(visitor, { 'Metadata meets': 'user=ann' });
    await visitor.seesColumn('metadata:user', ['ann', 'ann', 'ann']);
    expect(await page.getByText('events counted').count()).toBe(0);
    await visitor.press('Count');
    await visitor.sees(/^3 events counted/);
  },

  'counts, saves and shows its command by a filter that is typed but not yet submitted': async (admin) => {
    const visitor = await billingTenant(admin, 'typing');
    await visitor.fill({ 'Data meets': 'amount>=100' });
    await visitor.press('Count');
    expect(await visitor.page.getByText('events counted').innerText()).toBe('3 events counted');
    await visitor.fill({ 'Metadata meets': 'user=bob' });
    await visitor.press('Save results');
    expect(JSON.parse(await save(visitor, JSON_LINES))).toMatchObject({ data: { amount: 900 } });
    await visitor.page.keyboard.press('Escape');
    await visitor.fill({ 'Data meets': 'amount>=777' });
    await visitor.press('CLI command');
    await visitor.sees(/^graveyar read .*amount>=777/);
    await visitor.page.keyboard.press('Escape');

    await visitor.open('events', { data: 'amount>100', since: '0' });
    await visitor.seesColumn('amount', [900, 250]);
    await visitor.press('Count');
    await visitor.sees(/^2 events counted/);
    expect(visitor.page.url()).toContain('since=0');
  },

  'saves the results of a search, which its command selects too': async (admin) => {
    const visitor = await billingTenant(admin, 'saving');
    const payloads = [Buffer.of(0xff), Buffer.from('{\n}'), ...Array.from({ length: 997 }, () => Buffer.of())];
    const fillers = payloads.map((data) => ({ type: 'filler', data }));
    await visitor.site.client.append('saving-2', fillers);
    await visitor.press('Save results');
    expect(await save(visitor, JSON_LINES)).toBe(await runExport(visitor));
    await visitor.sees('1,003 events saved');
    await visitor.page.keyboard.press('Escape');
    await filter(visitor, {
      'Any of these types': 'billed',
      'Data meets': `note=${JSON.stringify(NOTE)}`,
      'Metadata meets': 'user=ann',
      'More columns': 'id, amount',
    });
    await visitor.seesColumn('amount', [100, -5]);
    await visitor.press('Save results');
    expect(await save(visitor, JSON_LINES)).toBe(await runExport(visitor));
    const note = `"'${NOTE.replaceAll('"', '""')}"`;
    expect((await save(visitor, CSV)).split('\r\n')).toEqual([
      '\ufeffposition,createdAt,stream,revision,id,type,tags,erased,data.note,metadata.user,data.id,data.amount,data,metadata',
      expect.stringContaining(`,${note},ann,9007199254740991,-5,"{""id"":9007199254740991,`),
      expect.stringContaining(`,${note},ann,9007199254740992,100,`),
      '',
    ]);
    await admin.open('events', { prefix: '$users', text: 'saving', system: 'true' });
    await admin.press('Save results');
    expect(await save(admin, JSON_LINES)).toBe(await runExport(admin));
    await admin.sees(/^[1-9]\d* events? saved/);
    await admin.page.keyboard.press('Escape');
  },

  'says when the results of a search are too large for a column or a file': async (visitor) => {
    const { page, site } = visitor;
    const sized = (bytes: number) => ({ type: 'bulky', data: Buffer.from('{"n":1}'.padStart(bytes)) });
    await site.client.append('bulky-1', [sized(256 * KiB), sized(256 * KiB + 1)]);
    // Each nested column repeats the text, which spares the members from storing 32 MiB.
    const columns = Array.from({ length: 16 }, (_, depth) => `a${'.a'.repeat(depth)}`);
    const a = columns.reduce<unknown>((inner) => ({ a: inner }), 'x'.repeat(2 * MiB));
    await site.client.append('bulky-1', [{ type: 'bulky', data: Buffer.from(JSON.stringify({ n: 1, a })) }]);
    await visitor.open('events', { type: 'bulky', data: 'n=1' });
    await visitor.seesColumn('n', ['large event: open it', 'large event: open it', 1]);
    await filter(visitor, { 'More columns': columns.join() });
    await visitor.seesColumn('a', ['large event: open it', 'large event: open it', '–']);
    const last = page.waitForEvent('download', (download) => download.suggestedFilename() === 'events-2-last.csv');
    await visitor.press('Save results');
    await visitor.choose('Format', CSV);
    await visitor.press('Save');
    await visitor.sees('The results are in 2 files');
    await visitor.sees('A cell has more than 32,767 characters');
    await visitor.sees("graveyar export events.jsonl --type bulky --where 'n=1'");
    await visitor.inspect();
    await last;
    await page.keyboard.press('Escape');
  },

  'counts and saves a range of time in one stream, with five columns': async (visitor) => {
    const { page, site } = visitor;
    const bought = (price: number) => ({
      type: 'bought',
      data: {
        description: 'WHITE HANGING HEART T-LIGHT HOLDER',
        price,
        quantity: 6,
        customer: '17850.0',
        country: 'United Kingdom',
      },
    });
    const later = async (): Promise<string> => {
      const millis = Date.now() + 1;
      await expect.poll(() => Date.now()).toBeGreaterThan(millis + 50);
      return new Date(millis + 25).toISOString();
    };
    await site.client.append('member-1', [bought(1)]);
    const start = await later();
    for (const stream of ['member-1', 'member-10']) await site.client.append(stream, [bought(2.5), bought(130)]);
    const end = await later();
    await site.client.append('member-1', [bought(4)]);
    await visitor.open('stream', { name: 'member-1' });
    const columns = 'description, price, quantity, customer, country';
    await filter(visitor, { 'Appended since': end, 'Appended before': start, 'More columns': columns });
    await page.locator('[name=end]:invalid').waitFor();
    await filter(visitor, { 'Appended since': start, 'Appended before': end });
    await visitor.seesColumn('price', [130, 2.5]);
    await visitor.inspect();
    await seesResultOnPhone(visitor);
    await visitor.press('Count');
    await visitor.sees('2 events counted');
    await visitor.press('Save results');
    const file = await save(visitor, JSON_LINES);
    expect([file.match(/"price":[\d.]+/g), file]).toEqual([['"price":2.5', '"price":130'], await runExport(visitor)]);
    await page.keyboard.press('Escape');

    await page.goto(page.url().replace('stream?name=', 'events?prefix='));
    await visitor.seesColumn('price', [130, 2.5, 130, 2.5]);
    await visitor.inspect();
    await seesResultOnPhone(visitor);
    await filter(visitor, { Search: 'member-10' });
    await visitor.seesColumn('price', [130, 2.5]);
    await filter(visitor, { 'Data meets': 'country=UK' });
    await visitor.sees('such as "United Kingdom"');
    await filter(visitor, { 'Data meets': 'country' });
    await visitor.sees('A line of “Data meets” is not a single valid condition');
  },
};
