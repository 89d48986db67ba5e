// However "Forget a person" is interrupted, the page shows success only if a read finds nothing.
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { defined } from '../../../src/lib/assert.ts';
import { launchBrowser } from '../../support/page/browser.ts';
import { PASSWORD, startSite } from '../../support/page/site.ts';
import { TEST_SEED } from '../../support/runs.ts';
import { SeededRandom } from '../../support/seeded-random.ts';
import { Visitor } from './visitor.ts';

/** An erasure in this many streams has at least two pages. */
const STREAMS = 520;
const ENDINGS = /content is gone|Earlier erasures have been|may be incomplete|has no result|^Sign in$/;

const browser = await launchBrowser();
const site = await startSite(3, true);
afterAll(() => browser.close().then(() => site.stop()));
const { client } = site;

const INTERRUPTIONS: Record<string, (visitor: Visitor, tag: string, random: SeededRandom) => Promise<unknown>> = {
  // A new password ends the sign-in.
  'an expired sign-in': async () => {
    for (const password of ['another password', PASSWORD])
      await client.access.setUser('officer', { password, roles: ['admin'] });
  },
  'a reload': ({ page }) => page.reload(),
  'a new leader': () => client.cluster.transferLeadership(null),
  'a second erasure': (_, tag, random) => {
    const within = random.chance(0.5) ? 'order-' : 'order-1';
    return client.eraseMatching({ tag, within }, { reason: 'another request', deadlineMillis: 120_000 });
  },
};

/** Makes the dry run, and confirms it if the page offers that. */
async function forget(visitor: Visitor, tag: string): Promise<void> {
  await visitor.fill({ Tag: tag, Reason: `asked by ${tag}` });
  await visitor.press('Dry run');
  const dialog = await visitor.page.getByRole('dialog').innerText();
  const [, phrase] = /“(erase \d+)”/.exec(dialog) ?? [];
  if (phrase === undefined) return visitor.follow('Follow the earlier erasures');
  await visitor.page.getByLabel('to confirm').fill(phrase);
  return visitor.press('Erase for good');
}

it.each(Object.entries(INTERRUPTIONS))(`tells the truth after %s (TEST_SEED=${TEST_SEED})`, async (name, interrupt) => {
  const random = new SeededRandom(TEST_SEED, name);
  const tag = `person:secret${random.next()}`;
  const left = () => client.countEvents({ filter: { kind: 'search', tags: [tag] } });
  await Promise.all(
    Array.from({ length: STREAMS }, (_, n) => client.append(`order-${n}`, [{ type: 't', tags: [tag] }])),
  );
  await client.access.setUser('officer', { password: PASSWORD, roles: ['admin'] });
  const visitor = await Visitor.arrive(browser, site, site.urlOf(defined(random.pick(site.cluster.nodes), 'a member')));
  const { page } = visitor;
  onTestFinished(() => page.context().close());
  page.on('dialog', (dialog) => void dialog.accept());
  await visitor.signIn('officer');
  await visitor.follow('Forget a person');

  // The third request is the last page, or the first question about the disks.
  const [chosen, hasArrived] = [random.between(1, 3), random.chance(0.5)];
  const interrupted = Promise.withResolvers<null>();
  let requests = 0;
  await page.route(/\/erasures(\/\d+)?$/, async (route) => {
    const counts = route.request().postData()?.includes('"dryRun":false') ?? page.url().includes('request=');
    if (!counts || ++requests !== chosen) return route.continue();
    const response = hasArrived ? await route.fetch({ timeout: 120_000 }) : null;
    await interrupt(visitor, tag, random).catch(interrupted.reject);
    // A leader that goes down takes its answer with it.
    const answer = response && (name === 'a new leader' ? { status: 503 } : { response });
    if (name !== 'a reload') await (answer ? route.fulfill(answer) : route.continue());
    interrupted.resolve(null);
    return undefined;
  });
  await forget(visitor, tag);
  await interrupted.promise;
  if (name === 'an expired sign-in') await visitor.sees(/^Sign in$/);
  else await visitor.sees(name === 'a reload' ? /is unfinished|content is gone/ : ENDINGS);

  const checkTruth = async (): Promise<void> => {
    // The text is taken first, because a request may still be on its way.
    const text = await page.locator('body').innerText();
    if (text.includes('content is gone') || !text.includes('is unfinished')) expect(await left(), text).toBe(0);
  };
  await checkTruth();
  if (name === 'an expired sign-in') await visitor.signIn('officer');
  await page.getByRole('button', { name: 'Sign out' }).waitFor();
  await visitor.open('indexes');
  await page.reload();
  await page.getByRole('heading', { name: 'Indexes' }).waitFor();
  await checkTruth();

  await visitor.follow('Forget a person');
  await forget(visitor, tag);
  await visitor.sees(/content is gone|Earlier erasures have been/);
  expect([await left(), visitor.errors]).toEqual([0, []]);
  const kept = 'JSON.stringify([localStorage, sessionStorage, navigation.entries().map(({ url }) => url)])';
  expect(await page.evaluate(kept)).not.toContain('secret');
});
