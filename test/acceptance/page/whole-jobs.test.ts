// Jobs that begin in the page can be finished there.
import { expect, it } from 'vitest';
import { PASSWORD } from '../../support/page/site.ts';
import { visits } from './visits.ts';

const { site, visitor } = await visits();
const { client } = site;

it('follows an order of the sample shop into another stream', async () => {
  const { page } = visitor();
  await visitor().press('Add a sample shop');
  await visitor().press('Append the samples');
  await visitor().row('orders-1012').first().waitFor();
  // This order is too small for the condition of the example.
  await page.getByRole('searchbox').fill('1002');
  await page.keyboard.press('Enter');
  await visitor().sees('Search for “1002”');
  await visitor().row('orders-1002').first().getByRole('link').first().click();
  await visitor().follow('checkout-1002');
  await page.getByRole('table', { name: 'Timeline' }).getByText('carts-1002').waitFor();
  await page.getByRole('table', { name: 'Timeline' }).getByText('orders-1002').first().waitFor();
  await visitor().inspect();
});

it('lets a user erase a stream that the user may not read', async () => {
  await client.append('hidden-1', [{ type: 'noted', data: 1 }]);
  const officer = await visitor().tenant('officer', [{ actions: ['erase'], streams: 'hidden-*' }]);
  await officer.open('stream', { name: 'hidden-1' });
  await officer.press('Erase');
  await officer.sees('an unknown number');
  await officer.inspect();
  await officer.fill({ Reason: 'asked' });
  await officer.press('Erase events');
  await officer.sees('What remains to do');
  expect(await client.readStream('hidden-1').toArray()).toMatchObject([{ erased: true }]);
});

it('says why a password was not changed, and why a session has ended', async () => {
  const ann = await visitor().tenant('ann', [{ actions: ['read'], streams: '*' }]);
  await ann.press('Change password');
  await ann.fill({ 'Current password': 'wrong', 'New password': PASSWORD, 'New password again': PASSWORD });
  await ann.press('Change password');
  await ann.sees('the current password is wrong');
  await client.access.disableUser('ann');
  await ann.sees(/Your sign-in has ended.*is disabled/);
  await ann.inspect();
});

it('jumps to a revision in a filtered stream', async () => {
  await client.append(
    'mixed',
    ['a', 'b', 'a', 'b', 'a'].map((type) => ({ type })),
  );
  await visitor().open('stream', { name: 'mixed', type: 'a' });
  await visitor().seesColumn('Revision', [4, 2, 0]);
  await visitor().fill({ 'Jump to revision or time': '3' });
  await visitor().page.keyboard.press('Enter');
  await visitor().seesColumn('Revision', [2, 0]);
  await visitor().fill({ 'Jump to revision or time': '5' });
  await visitor().page.keyboard.press('Enter');
  await visitor().sees('no event at or after revision 5');
});

it('searches a very large append in few requests', async () => {
  const data = 'lorem ipsum '.repeat(460);
  const events = Array.from({ length: 10_000 }, (_, at) => ({ type: 'long', data: at === 0 ? 'needle' : data }));
  await client.append('large', events, { deadlineMillis: 120_000 });
  const granted: number[] = [];
  visitor().page.on('request', (request) => {
    const { searchParams } = new URL(request.url());
    if (searchParams.has('text')) granted.push(Number(searchParams.get('searchMillis')));
  });
  await visitor().open('events', { text: 'needle' });
  await visitor().seesColumn('Stream', ['large']);
  expect(granted.length, granted.join()).toBeLessThan(12);
});
