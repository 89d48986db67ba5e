/**
 * One site with a sign-in for a file of tests, and a new visitor for each test.
 */
import { afterAll, afterEach, beforeEach, expect } from 'vitest';
import { launchBrowser } from '../../support/page/browser.ts';
import { startSite } from '../../support/page/site.ts';
import type { Site } from '../../support/page/site.ts';
import { Visitor } from './visitor.ts';

interface Visits {
  readonly site: Site;
  /** The administrator of the running test. */
  readonly visitor: () => Visitor;
  /** Presses a button, lets its request take effect, and drops the answer. */
  readonly loseAnswer: (button: string) => Promise<void>;
}

/** Starts the site and the browser, which end with the file. */
export async function visits(): Promise<Visits> {
  const [browser, site] = await Promise.all([launchBrowser(), startSite(1, true)]);
  let visitor: Visitor;
  beforeEach(async () => {
    visitor = await Visitor.arrive(browser, site, site.urlOf(await site.cluster.leader()));
    visitor.inspects = true;
    await visitor.signIn();
    await visitor.page.getByRole('navigation').waitFor();
  });
  afterEach(async ({ task }) => {
    if (task.result?.state === 'fail') console.log(await visitor.front.ariaSnapshot());
    await visitor.page.unrouteAll({ behavior: 'ignoreErrors' });
    await visitor.page.context().close();
    expect(visitor.errors).toEqual([]);
  });
  afterAll(async () => {
    await browser.close();
    await site.stop();
  });
  const loseAnswer = async (button: string): Promise<void> => {
    let isLost = false;
    await visitor.page.route('**/api/v1/**', async (route) => {
      if (isLost || route.request().method() === 'GET') return route.continue();
      isLost = true;
      expect((await route.fetch()).status()).toBe(200);
      return route.abort();
    });
    await visitor.press(button);
    await visitor.sees('may or may not have taken effect');
  };
  return { site, visitor: () => visitor, loseAnswer };
}
