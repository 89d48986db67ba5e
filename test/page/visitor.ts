/**
 * A user of the page in a browser. It finds things by role and label, as people do.
 */
import { execFile } from 'node:child_process';
import { promisify } from 'node:util';
import axe from 'axe-core';
import type { Browser, Locator, Page } from 'playwright-core';
import { expect } from 'vitest';
import { PASSWORD } from '../support/page/site.ts';
import type { Site } from '../support/page/site.ts';
import { cleanEnvironment, MAIN } from '../support/processes/server-process.ts';

const WIDE = { width: 1280, height: 800 };
const PHONE = { width: 360, height: 740 };
/** Text that is fading has too little contrast, so animations wait at their start meanwhile. */
const VIOLATIONS = `(async () => {
  const animations = document.getAnimations();
  for (const animation of animations) { animation.pause(); animation.currentTime = 0; }
  const { violations } = await axe.run({ resultTypes: ['violations'] });
  for (const animation of animations) if (animation.playState === 'paused') animation.play();
  return violations.flatMap(({ id, nodes }) => nodes.map(({ html }) => id + ': ' + html));
})()`;

export class Visitor {
  readonly page: Page;
  readonly site: Site;
  /** Uncaught errors, and violations of the content security policy. */
  readonly errors: string[] = [];
  /** Whether {@link inspect} does anything. It is slow, and views look alike on every site. */
  inspects = false;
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

  /** Goes to a view, as by a bookmark. */
  async open(view: string, query: Record<string, string> = {}): Promise<void> {
    await this.page.goto(`${this.#url}#/${view}?${new URLSearchParams(query).toString()}`);
  }

  /** The topmost dialog, or else the whole page. */
  get front(): Locator {
    return this.page.locator('body, dialog[open]').last();
  }

  async press(name: string, within = this.front): Promise<void> {
    await within.getByRole('button', { name, exact: true }).click();
  }

  async follow(name: string): Promise<void> {
    await this.front.getByRole('link', { name, exact: true, disabled: false }).first().click();
  }

  async fill(fields: Readonly<Record<string, string>>): Promise<void> {
    for (const [label, text] of Object.entries(fields)) await this.front.getByLabel(label, { exact: true }).fill(text);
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
}
