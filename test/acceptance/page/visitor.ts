/**
 * A user of the page in a browser. It finds things by role and label, as people do.
 */
import { execFile } from 'node:child_process';
import { join } from 'node:path';
import { promisify } from 'node:util';
import axe from 'axe-core';
import type { Browser, Locator, Page } from 'playwright-core';
import { expect, onTestFinished } from 'vitest';
import type { Grant } from '../../../src/client/index.ts';
import { PASSWORD } from '../../support/page/site.ts';
import type { Site } from '../../support/page/site.ts';
import { cleanEnvironment, MAIN } from '../../support/processes/server-process.ts';

const WIDE = { width: 1280, height: 800 };
const PHONE = { width: 360, height: 740 };
/** The folder into which {@link Visitor.inspect} saves pictures for people to look at. */
const PICTURES = process.env['TEST_PICTURES'];
const TABS_MAX = 400;
/** Text that is fading has too little contrast, so animations wait at their start meanwhile. */
const VIOLATIONS = `(async () => {
  const animations = document.getAnimations();
  for (const animation of animations) { animation.pause(); animation.currentTime = 0; }
  const { violations } = await axe.run({ resultTypes: ['violations'] });
  for (const animation of animations) if (animation.playState === 'paused') animation.play();
  return violations.flatMap(({ id, nodes }) => nodes.map(({ html }) => id + ': ' + html));
})()`;

let pictured = 0;

export class Visitor {
  readonly page: Page;
  readonly site: Site;
  /** Uncaught errors, and violations of the content security policy. */
  readonly errors: string[] = [];
  /** Whether {@link inspect} does anything. It is slow, and views look alike on every site. */
  inspects = false;
  /** Whether the visitor reaches every button, link and field with the Tab key, without a mouse. */
  usesKeyboard = false;
  readonly #url: string;

  private constructor(page: Page, site: Site, url: string) {
    this.page = page;
    this.site = site;
    this.#url = url;
    page.on('pageerror', (error) => this.errors.push(error.message));
    page.on('console', (message) => {
      if (/Content Security Policy|Trusted/.test(message.text())) this.errors.push(message.text());
    });
  }

  /** Opens the page at `url` in a new profile. */
  static async arrive(browser: Browser, site: Site, url: string): Promise<Visitor> {
    const permissions = ['clipboard-read', 'clipboard-write'];
    const context = await browser.newContext({
      viewport: WIDE,
      timezoneId: 'Asia/Tokyo',
      ignoreHTTPSErrors: true,
      permissions,
    });
    context.setDefaultTimeout(60_000);
    const visitor = new Visitor(await context.newPage(), site, url);
    await visitor.page.goto(url);
    return visitor;
  }

  async signIn(user = 'admin', password = PASSWORD): Promise<void> {
    await this.fill({ User: user, Password: password });
    await this.press('Sign in');
  }

  /**
   * Signs in a new user with only these grants, on the same member and in a new profile. That
   * visitor uses the keyboard. The user and its role end with the test.
   */
  async tenant(name: string, grants: readonly Grant[]): Promise<Visitor> {
    const { access } = this.site.client;
    const role = `${name}-role`;
    await access.setRole(role, grants);
    await access.setUser(name, { password: PASSWORD, roles: [role] });
    const tenant = await Visitor.arrive(this.page.context().browser() as Browser, this.site, this.#url);
    onTestFinished(async ({ task }) => {
      if (task.result?.state === 'fail') console.log(await tenant.front.ariaSnapshot());
      await tenant.page.context().close();
      await access.removeUser(name);
      await access.removeRole(role);
      expect(tenant.errors).toEqual([]);
    });
    tenant.inspects = this.inspects;
    tenant.usesKeyboard = true;
    await tenant.signIn(name);
    await tenant.page.getByRole('button', { name: 'Sign out' }).waitFor();
    return tenant;
  }

  /** Goes to a view, as by a bookmark. */
  async open(view: string, query: Record<string, string> = {}): Promise<void> {
    await this.page.goto(`${this.#url}#/${view}?${new URLSearchParams(query).toString()}`);
  }

  /** The topmost dialog, or else the whole page. */
  get front(): Locator {
    return this.page.locator('body, dialog[open]').last();
  }

  async press(name: string, within = this.front): Promise<void> {
    await this.activate(within.getByRole('button', { name, exact: true, disabled: false }));
  }

  async follow(name: string): Promise<void> {
    await this.activate(this.front.getByRole('link', { name, exact: true, disabled: false }).first());
  }

  async fill(fields: Readonly<Record<string, string>>): Promise<void> {
    for (const [label, text] of Object.entries(fields)) {
      const field = this.front.getByLabel(label, { exact: true });
      if (this.usesKeyboard) await this.tabTo(field);
      await field.fill(text);
    }
  }

  /** Chooses an option of a list with the arrow keys. */
  async choose(label: string, option: string): Promise<void> {
    const list = this.front.getByLabel(label, { exact: true });
    await this.tabTo(list);
    const options = await list.locator('option').allTextContents();
    expect(options).toContain(option);
    await this.page.keyboard.press('Home');
    for (let at = 0; at < options.indexOf(option); at++) await this.page.keyboard.press('ArrowDown');
  }

  /** Clicks the target. With the keyboard, it goes there and presses the key. */
  async activate(target: Locator, key: 'Enter' | 'Space' = 'Enter'): Promise<void> {
    if (!this.usesKeyboard) {
      // An event's consumer groups arrive late, and could move the target away during the click.
      await target.waitFor();
      await this.page.locator('.fates .loading').waitFor({ state: 'detached' });
      return target.click();
    }
    await this.tabTo(target);
    return this.page.keyboard.press(key);
  }

  /** Presses Tab or Shift+Tab until the target has the focus. Rejects if it never gets it. */
  async tabTo(target: Locator): Promise<void> {
    await target.waitFor();
    for (let tabs = 0; tabs < TABS_MAX; tabs++) {
      const key = await target.evaluate(keyTowards);
      if (key === null) return;
      await this.page.keyboard.press(key);
    }
    throw new Error(`${TABS_MAX} presses of Tab do not reach ${target.toString()}`);
  }

  async sees(text: string | RegExp): Promise<void> {
    await this.front.getByText(text).first().waitFor();
  }

  row(text: string): Locator {
    return this.page.getByRole('row').filter({ hasText: text });
  }

  /** Waits until a column has these cells. */
  async seesColumn(title: string, cells: readonly (string | number)[]): Promise<void> {
    await expect.poll(() => this.column(title)).toEqual(cells.map(String));
  }

  column(title: string): Promise<string[]> {
    return this.page.locator(`td[data-title="${title}"]`).allTextContents();
  }

  /** Copies the command of the view, runs it in a shell, and returns its output. */
  async runCommand(): Promise<string> {
    await this.press('CLI command');
    await this.front.getByRole('button', { name: 'Copy' }).first().click();
    await this.sees('Copied');
    const command = await this.page.evaluate<string>('navigator.clipboard.readText()');
    await this.page.keyboard.press('Escape');
    const script = `graveyar() { "$NODE" "$MAIN" "$@"; }\n${command}`;
    const env = cleanEnvironment({ ...this.site.environment, NODE: process.execPath, MAIN });
    return (await promisify(execFile)('bash', ['-c', script], { env, timeout: 60_000 })).stdout;
  }

  /** Checks what is shown with axe, wide and light, and on a dark phone, where it must fit. */
  async inspect(): Promise<void> {
    if (!this.inspects) return;
    const { page } = this;
    await page.locator('.loading, [aria-busy=true]').first().waitFor({ state: 'detached' });
    if (PICTURES !== undefined) await this.#savePictures(join(PICTURES, String(++pictured)));
    if (await page.evaluate<boolean>('window.axe === undefined')) await page.evaluate(axe.source);
    for (const [colorScheme, viewport] of [
      ['dark', PHONE],
      ['light', WIDE],
    ] as const) {
      await page.emulateMedia({ colorScheme });
      await page.setViewportSize(viewport);
      expect(await page.evaluate(VIOLATIONS), `${page.url()}, ${colorScheme}`).toEqual([]);
      expect(await page.evaluate('document.documentElement.scrollWidth'), page.url()).toBeLessThanOrEqual(
        viewport.width,
      );
    }
  }

  async #savePictures(prefix: string): Promise<void> {
    for (const colorScheme of ['dark', 'light'] as const) {
      await this.page.emulateMedia({ colorScheme });
      for (const width of [390, WIDE.width]) {
        await this.page.setViewportSize({ ...WIDE, width });
        await this.page.screenshot({ path: `${prefix}-${colorScheme}-${width}.png`, fullPage: true });
      }
    }
  }
}

/** The part of an element that {@link keyTowards} uses. Tests are compiled without the DOM. */
interface Focusable {
  readonly ownerDocument: { readonly activeElement: unknown };
  readonly DOCUMENT_POSITION_FOLLOWING: number;
  getRootNode(): { readonly activeElement: unknown; readonly host?: Focusable };
  compareDocumentPosition(other: unknown): number;
}

/** Runs in the browser. Returns the key that moves the focus nearer, or null if it has arrived. */
function keyTowards(target: Focusable): string | null {
  const { activeElement, host = target } = target.getRootNode();
  if (activeElement === target) return null;
  const place = host.compareDocumentPosition(target.ownerDocument.activeElement);
  return (place & target.DOCUMENT_POSITION_FOLLOWING) === 0 ? 'Tab' : 'Shift+Tab';
}
