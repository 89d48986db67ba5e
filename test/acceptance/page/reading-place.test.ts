// The reader keeps their place, and errors speak the language of the form.
import { expect, it } from 'vitest';
import { visits } from './visits.ts';

const { site, visitor } = await visits();
const { client } = site;
await client.append(
  'long',
  Array.from({ length: 120 }, (_, n) => ({ type: 'counted', data: { n } })),
);

const top = (): Promise<number> => visitor().page.evaluate<number>('scrollY');
const focus = (): Promise<string> => visitor().page.evaluate<string>('document.activeElement.tagName');
const firstRow = async (): Promise<string | undefined> => (await visitor().column('Revision'))[0];

it.each([1280, 360])('pages from below the list, and returns there with Back, at a width of %i', async (width) => {
  const { page } = visitor();
  await page.setViewportSize({ width, height: 700 });
  await visitor().open('stream', { name: 'long' });
  await expect.poll(firstRow).toBe('119');
  const older = page.getByRole('link', { name: 'Older' }).nth(1);
  await older.scrollIntoViewIfNeeded();
  const left = await top();
  expect(left).toBeGreaterThan(700);
  await older.click();
  await expect.poll(firstRow).toBe('69');
  await expect.poll(top).toBeLessThan(700);
  await visitor().follow('Indexes');
  await page.getByRole('table', { name: 'Indexes' }).waitFor();
  await page.goBack();
  await page.goBack();
  await expect.poll(firstRow).toBe('119');
  await expect.poll(top).toBe(left);
  await visitor().inspect();
});

it('does not return to an event that was closed', async () => {
  const { page } = visitor();
  await visitor().open('indexes');
  await visitor().open('stream', { name: 'long' });
  for (const close of [() => page.keyboard.press('Escape'), () => visitor().press('Close')]) {
    await visitor().follow('118');
    await visitor().press('Next');
    await visitor().sees('revision 117');
    await close();
    await page.getByRole('dialog', { includeHidden: true }).waitFor({ state: 'detached' });
  }
  await page.goForward();
  await visitor().press('Close');
  await page.getByRole('dialog', { includeHidden: true }).waitFor({ state: 'detached' });
  await page.goBack();
  await page.getByRole('heading', { name: 'Indexes' }).waitFor();
});

it('keeps the order through a filter and a search', async () => {
  await visitor().open('stream', { name: 'long' });
  await visitor().press('Oldest first');
  await visitor().fill({ 'Data meets': 'n>=10' });
  await visitor().press('Filter');
  await expect.poll(firstRow).toBe('10');
  await visitor().open('events', { order: 'oldest', since: '0' });
  await visitor().page.getByRole('searchbox').fill('"n":11');
  await visitor().page.keyboard.press('Enter');
  await visitor().sees('Search for');
  await expect.poll(async () => (await visitor().column('Data'))[0]).toBe('{"n":11}');
});

it('holds a live list still for the keyboard, and never drops the focus', async () => {
  const { page } = visitor();
  visitor().usesKeyboard = true;
  await page.mouse.move(0, 0);
  await visitor().open('stream', { name: 'long' });
  await visitor().tabTo(page.getByRole('link', { name: '119', exact: true }));
  await visitor().sees('Holding still');
  await visitor().follow('Oldest');
  await expect.poll(firstRow).toBe('49');
  expect(await focus()).toBe('A');

  await visitor().follow('48');
  await visitor().activate(visitor().front.getByRole('button', { name: '48', exact: true }));
  await visitor().follow('Show as column');
  await page.getByRole('columnheader', { name: 'n', exact: true }).waitFor();
  await expect.poll(focus).not.toBe('BODY');

  await visitor().follow('47');
  await visitor().press('Erase');
  await visitor().fill({ Reason: 'asked' });
  await visitor().press('Erase event');
  await visitor().sees('What remains to do');
  expect(await focus()).toBe('DIALOG');
});

it('names fields by their labels, and durations with units', async () => {
  await client.groups.create('g', { stream: 'long' });
  await visitor().open('group', { name: 'g' });
  await visitor().press('Settings');
  await visitor().fill({ 'First retry': '2h' });
  await visitor().press('Save');
  await visitor().sees(/^“First retry” is 2h; allowed: .* 1h$/);
  await visitor().inspect();
  await visitor().fill({ 'First retry': '30m' });
  await visitor().press('Save');
  await visitor().sees('at most “Longest retry”');
  await visitor().open('stream', { name: 'long' });
  await visitor().press('Retention');
  await visitor().fill({ 'Maximum count': '0' });
  await visitor().press('Set retention');
  await visitor().sees(/^“Maximum count” is 0/);
});

it.each([
  [{ Stream: 'long ' }, 'begins or ends with a space'],
  [{ 'Expected version': ' ' }, 'the expected version is empty'],
])('does not append with %j', async (fields, error) => {
  await visitor().open('append', { name: 'long' });
  await visitor().fill({ Type: 'slip', ...fields });
  await visitor().press('Append');
  await visitor().sees(error);
  expect(await client.countEvents({ filter: { kind: 'search', types: ['slip'] } })).toBe(0);
});
