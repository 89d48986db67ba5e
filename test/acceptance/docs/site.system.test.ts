// `npm run site` in a copy of the checkout, and its site in Chromium, under a base path.
import { once } from 'node:events';
import { appendFileSync, cpSync, existsSync, readFileSync, symlinkSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { extname, join, posix } from 'node:path';
import type { Browser, BrowserContextOptions, Page } from 'playwright-core';
import { afterAll, beforeAll, expect, it, onTestFinished } from 'vitest';
import { readText } from '../../../src/build/checkout.ts';
import { REPOSITORY, run, userShell } from '../package/sources.ts';
import { launchBrowser } from '../../support/page/browser.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { listFiles, ROOT } from '../../tooling/source-tree.ts';
import { anchors, localLinks } from './markdown.ts';

const BASE = '/events/';
const TREE = `${REPOSITORY}/blob/v1/`;
const TYPES: Readonly<Record<string, string>> = {
  '.html': 'text/html',
  '.js': 'text/javascript',
  '.css': 'text/css',
  '.svg': 'image/svg+xml',
};
/** What GitHub shows as it is written, and VitePress by default does not. */
const SAMPLE = `<!-- A comment. -->

# Sample

<PLACEHOLDER> and <name> stay, as do {{ 1 + 1 }} and \`{{ .Values }}\` {.class}

## 1. \`--to-time\` & a_b

A quagga links to [the index](README.md), [this page](../docs/sample.md#1---to-time--a_b) and [a folder](../proto).

\`\`\`console
$ echo one \\
  two
one two
$ echo $USER
ann
\`\`\`
`;

const scratch = await temporaryDirectory();
const checkout = join(scratch.path, 'Jürgens clone');
const built = join(checkout, 'docs/.vitepress/dist');
const served = join(scratch.path, 'served');
const shell = userShell(scratch.path);
const pages = listFiles().filter((path) => /^docs\/.*\.md$/.test(path));

const pathOf = (page: string): string => page.replace(/^docs\/(README.md$)?/, '').replace(/\.md$/, '.html');
const secondAnchorOf = (name: string) => [...anchors(readText(`docs/${name}.md`))][1];
const buildSite = (...flags: string[]): Promise<string> => run(checkout, shell, 'npm', 'run', 'site', '--', ...flags);

/** Serves files as GitHub Pages does. */
const server = createServer(({ url = '' }, response) => {
  const path = join(served, url.replace(/\/$/, '/index.html'));
  if (!existsSync(path)) response.writeHead(404).end(readFileSync(join(served, BASE, '404.html')));
  else response.setHeader('content-type', TYPES[extname(path)] ?? 'application/octet-stream').end(readFileSync(path));
});
let site: string;
let browser: Browser | undefined;

beforeAll(async () => {
  for (const path of listFiles()) cpSync(join(ROOT, path), join(checkout, path));
  symlinkSync(join(ROOT, 'node_modules'), join(checkout, 'node_modules'));
  writeFileSync(join(checkout, 'docs/sample.md'), SAMPLE);
  await buildSite('--repository', REPOSITORY, '--ref', 'v1', '--base', BASE);
  cpSync(built, join(served, BASE), { recursive: true });
});
beforeAll(async () => {
  await once(server.listen(0, '127.0.0.1'), 'listening');
  site = `http://127.0.0.1:${(server.address() as AddressInfo).port}${BASE}`;
  browser = await launchBrowser();
});
afterAll(async () => {
  await browser?.close();
  server.close();
  await scratch.remove();
});

/** Opens a page. Any other error, missing file or request that leaves the site fails the test. */
async function visit(path: string, options: BrowserContextOptions = {}, expected?: RegExp): Promise<Page> {
  const page = await (browser as Browser).newPage(options);
  const problems: string[] = [];
  page.setDefaultTimeout(60_000);
  page.on('pageerror', ({ message }) => problems.push(message));
  page.on('console', (message) => message.type() === 'error' && problems.push(message.text()));
  page.on('request', (request) => request.url().startsWith(site) || problems.push(request.url()));
  onTestFinished(async () => {
    await page.close();
    expect(problems.filter((problem) => !expected?.test(problem))).toEqual([]);
  });
  await page.goto(site + path);
  return page;
}

function attributes(page: Page, selector: string, name: string): Promise<string[]> {
  return page.evaluate(`[...document.querySelectorAll('${selector}')].map((node) => node.getAttribute('${name}'))`);
}

it('has sources that pass the lint and the type check', async () => {
  const flags = ['--type-check', '--type-aware', '--config', 'docs/.vitepress/lint.json', 'docs/.vitepress'];
  expect(await run(checkout, shell, join(ROOT, 'node_modules/.bin/oxlint'), ...flags)).toMatch(/ on [1-9]\d* files/);
});

it('lists each page in its navigation, under the sections of the index', async () => {
  const page = await visit('');
  const listed = await attributes(page, '.VPSidebar a', 'href');
  expect(listed).toEqual(expect.arrayContaining(pages.map(pathOf).flatMap((path) => (path ? [BASE + path] : []))));
  const sections = readText('docs/README.md').match(/(?<=^## ).*/gm) ?? [];
  expect(await page.locator('.level-0 > .item .text').allInnerTexts()).toEqual([...sections, 'SDK reference']);
});

it('has the anchors, links and images of each page, within the width of a phone', async () => {
  const page = await visit('', { viewport: { width: 360, height: 740 } });
  for (const path of pages) {
    await page.goto(site + pathOf(path));
    const text = readText(path);
    expect(await attributes(page, 'main :is(h1, h2, h3, h4, h5, h6)', 'id'), path).toEqual([...anchors(text)]);
    const outside = localLinks(text)
      .map((link) => (link.startsWith('#') ? path : posix.join(posix.dirname(path), link)))
      .filter((target) => !/^docs\/.*\.(md|svg|png)(#|$)/.test(target));
    const links = await attributes(page, `main a[href^="${TREE}"]`, 'href');
    expect(new Set(links), path).toEqual(new Set(outside.map((target) => TREE + target)));
    expect(await page.evaluate('[...document.images].filter((i) => !i.naturalWidth || !i.alt).length'), path).toBe(0);
    expect(await page.evaluate('document.documentElement.scrollWidth'), path).toBe(360);
  }
});

it('shows all columns of each table on a laptop', async () => {
  const page = await visit('', { viewport: { width: 1280, height: 900 } });
  const hidden = '[...document.querySelectorAll("main table")].map((table) => table.scrollWidth - table.clientWidth)';
  const withTables = pages.filter((path) => /^\|/m.test(readText(path))).map(pathOf);
  expect(withTables).toContain('reference/settings.html');
  for (const path of [...withTables, 'reference/sdk/graveyar-client/classes/WrongExpectedVersionError.html']) {
    await page.goto(site + path);
    expect(new Set(await page.evaluate<number[]>(hidden)), path).toEqual(new Set([0]));
  }
});

it('says on its home page what the product is, with code that fits on a laptop', async () => {
  const page = await visit('', { viewport: { width: 1280, height: 900 } });
  await started(page);
  expect(await page.locator('main p').first().innerText()).toContain('event store');
  const hidden = '[...document.querySelectorAll("main pre")].map((block) => block.scrollWidth - block.clientWidth)';
  expect(new Set(await page.evaluate<number[]>(hidden))).toEqual(new Set([0]));
});

it('shows placeholders and braces as they are written, and follows links as GitHub does', async () => {
  const page = await visit('sample.html');
  const text = await page.locator('main').innerText();
  expect(text).toContain('<PLACEHOLDER> and <name> stay, as do {{ 1 + 1 }} and {{ .Values }} {.class}');
  expect(text).not.toContain('comment');
  const links = [BASE, `${BASE}sample.html#1---to-time--a_b`, `${TREE}proto`];
  expect(await attributes(page, 'main p a', 'href')).toEqual(links);
});

it('reads the link of a heading to a screen reader without its markup', async () => {
  const page = await visit('sample.html');
  expect(await attributes(page, 'h2 .header-anchor', 'aria-label')).toEqual(['Permalink to "1. --to-time & a_b"']);
  await page.goto(`${site}reference/sdk/graveyar-client/unexported/type-aliases/JsonEvent.html`);
  expect(await attributes(page, 'h1 .header-anchor', 'aria-label')).toEqual([
    'Permalink to "Type Alias: JsonEvent<E>"',
  ]);
});

it('copies the commands of a console block, without prompts and output', async () => {
  const page = await visit('sample.html', { permissions: ['clipboard-read', 'clipboard-write'] });
  await page.getByTitle('Switch to dark theme').first().waitFor();
  expect(await page.locator('main pre').innerText()).toContain('one two\n$ echo $USER');
  await page.getByTitle('Copy Code').click();
  await page.locator('button.copied').waitFor();
  const copied = await page.evaluate<string>('navigator.clipboard.readText()');
  expect(copied.split(/\n+/)).toEqual(['echo one \\', '  two', 'echo $USER']);
});

it('prints the whole of long lines of code', async () => {
  const page = await visit('applications/http.html');
  await page.emulateMedia({ media: 'print' });
  const hidden = '[...document.querySelectorAll("main pre")].map((block) => block.scrollWidth - block.clientWidth)';
  expect(new Set(await page.evaluate<number[]>(hidden))).toEqual(new Set([0]));
});

it('offers a next page in the manual, and none in the reference of the SDK', async () => {
  const page = await visit('start.html');
  expect(await attributes(page, '.pager-link', 'href')).toEqual([`${BASE}concepts.html`]);
  await page.goto(`${site}reference/sdk/graveyar-client/classes/BeyondEndError.html`);
  expect(await attributes(page, '.pager-link', 'href')).toEqual([]);
});

/** Waits for the page's script, which gives the switch its title, and for the frame after it. */
async function started(page: Page): Promise<void> {
  await page.locator('[title^="Switch to"]').first().waitFor({ state: 'attached' });
  await page.evaluate('new Promise((done) => setTimeout(() => requestAnimationFrame(done)))');
}

/** Holds back the files whose address matches, until the result is called. */
async function holdBack(page: Page, address: RegExp): Promise<() => void> {
  const { promise, resolve } = Promise.withResolvers<null>();
  await page.route(address, (route) => promise.then(() => route.continue()));
  return () => resolve(null);
}

async function jumpAndReturn(page: Page): Promise<void> {
  await page.locator('.aside .outline-link').last().click();
  await page.goBack();
}

async function visitAndReturn(page: Page): Promise<void> {
  await page.locator(`.VPNavBarMenu a[href="${BASE}"]`).click();
  await page.waitForURL(site);
  await page.goBack();
}

it.each([
  ['a reload', `#${secondAnchorOf('applications/sdk')}`, (page: Page) => page.reload()],
  ['a visit to another page', `#${secondAnchorOf('applications/sdk')}`, visitAndReturn],
  ['a jump to a heading', '', jumpAndReturn],
])("keeps the reader's place after %s", async (_, hash, leaveAndReturn) => {
  const page = await visit(`applications/sdk.html${hash}`);
  await started(page);
  await page.evaluate('scrollTo(0, 1500)');
  await leaveAndReturn(page);
  await started(page);
  await expect.poll(() => page.evaluate('scrollY')).toBe(1500);
});

it("keeps the reader's place when the scripts come late", async () => {
  const page = await visit('');
  const release = await holdBack(page, /\.lean\.js$/);
  await page.goto(`${site}applications/sdk.html`, { waitUntil: 'domcontentloaded' });
  await page.evaluate('scrollTo(0, 1500)');
  release();
  await started(page);
  expect(await page.evaluate('scrollY')).toBe(1500);
});

it('shows the heading of an address below the bar, and its page in the sidebar', async () => {
  const anchor = secondAnchorOf('operating/kubernetes/standby');
  const page = await visit(`operating/kubernetes/standby.html#${anchor}`);
  await started(page);
  const topOf = async (selector: string) => (await page.locator(selector).boundingBox())?.y;
  expect(await topOf(`[id="${anchor}"]`)).toSatisfy((top: number) => top > 64 && top < 200);
  expect(await topOf('.VPSidebar .is-active > .item')).toSatisfy((top: number) => top > 64 && top < 700);
});

it('leaves the sidebar where it is after a click in it', async () => {
  const page = await visit('operating/kubernetes/standby.html');
  await started(page);
  const link = page.locator(`.VPSidebar a[href="${BASE}operating/kubernetes/volumes.html"]`);
  await link.scrollIntoViewIfNeeded();
  await page.evaluate('document.querySelector(".VPSidebar").scrollTop += 60');
  const before = await link.boundingBox();
  await link.click();
  await page.waitForURL(/volumes/);
  await started(page);
  expect(await link.boundingBox()).toEqual(before);
});

it.each([
  ['a link to the same page', (page: Page) => page.locator(`.VPSidebar a[href^="${BASE}#"]`).first().click()],
  ['a turn to a wide screen', (page: Page) => page.setViewportSize({ width: 1180, height: 820 })],
])("covers the page with a narrow screen's menu until %s", async (_, act) => {
  const page = await visit('', { viewport: { width: 820, height: 1180 } });
  const takesFocus = `{ const link = document.querySelector('main p a'); link.focus(); link.matches(':focus') }`;
  await started(page);
  await page.getByRole('button', { name: 'Menu', exact: true }).click();
  await page.locator('.VPSidebar.open').waitFor();
  expect(await page.evaluate(takesFocus)).toBe(false);
  await act(page);
  await page.locator('.VPBackdrop').waitFor({ state: 'detached' });
  expect(await page.evaluate(takesFocus)).toBe(true);
});

it.each(['.VPLocalNav .menu', '.VPNavBarHamburger'])('closes the menu of %s on Back, and hides it', async (button) => {
  const page = await visit('start.html', { viewport: { width: 390, height: 740 } });
  await started(page);
  await page.evaluate('history.pushState({}, "", "#")');
  await page.locator(button).click();
  await page.locator('.VPSidebar.open, .VPNavScreen').waitFor();
  await page.goBack();
  await expect.poll(() => page.locator(':is(.VPSidebar, .VPNavScreen) a:visible').count()).toBe(0);
});

it('leaves a lost connection to the browser, instead of saying that the page does not exist', async () => {
  const page = await visit('start.html', {}, /net::ERR_|^data:/);
  await started(page);
  await page.context().setOffline(true);
  await page.locator(`.VPSidebar a[href="${BASE}operating/kubernetes/standby.html"]`).click();
  await expect.poll(() => page.url()).toMatch(/^chrome-error:/);
});

it.each([
  ['concepts/', 'main h1', readText('docs/concepts.md').match(/(?<=^# ).*/)?.[0]],
  ['gone/', '.NotFound h1', 'PAGE NOT FOUND'],
])('answers the address %s with a whole page', async (path, selector, title) => {
  const page = await visit('', {}, /status of 404/);
  await page.goto(site + path, { waitUntil: 'commit' });
  expect(await page.locator(selector).innerText()).toContain(title);
});

it('stays on its host when an address begins with two slashes', async () => {
  const page = await visit('', {}, /status of 404|\/\/localhost/);
  const { origin, port } = new URL(site);
  await page.goto(`${origin}//localhost:${port}/gone`, { waitUntil: 'commit' });
  await page.waitForURL(/gone\.html$/);
  await started(page);
  expect(new URL(page.url()).origin).toBe(origin);
});

it('prints the dark theme in dark ink, without the navigation', async () => {
  const page = await visit('concepts.html', { colorScheme: 'dark' });
  await started(page);
  const ink = 'getComputedStyle(document.querySelector("main p")).color';
  const onScreen = await page.evaluate(ink);
  await page.evaluate(`addEventListener('beforeprint', () => (window.onPaper = ${ink}))`);
  await page.pdf();
  expect([await page.evaluate('onPaper'), await page.evaluate(ink)]).toEqual(['rgb(60, 60, 67)', onScreen]);
  await page.emulateMedia({ media: 'print' });
  expect(await page.locator(':is(.VPNav, .VPLocalNav, .VPSidebar):visible').count()).toBe(0);
});

async function search(words: string, opened?: Page): Promise<Page> {
  const page = opened ?? (await visit(''));
  await started(page);
  await page.getByRole('button', { name: 'Search' }).click();
  await page.getByRole('searchbox').fill(words);
  return page;
}

it.each([
  ['quagga', 'sample.html#1---to-time--a_b'],
  ['listStreamsPage', 'reference/sdk/graveyar-client/classes/GraveyarClient.html#liststreamspage'],
])('finds "%s", and opens its section', async (word, path) => {
  const page = await search(word);
  await page.locator(`a.result[href="${BASE}${path}"]`).click();
  await page.waitForURL(site + path);
  await expect.poll(() => page.locator('main').innerText()).toContain(word);
});

it.each(['STORE_CHANGED', 'CQL_PASSWORD', '--to-time'])(
  'finds only sections that have the whole of %s',
  async (name) => {
    const results = (await search(name)).locator('a.result');
    await results.first().waitFor();
    for (const text of await results.allTextContents()) expect(text.toLowerCase()).toContain(name.toLowerCase());
  },
);

it('finds a heading first, although it has a word of one letter', async () => {
  const first = (await search('A disk is full')).locator('a.result').first();
  expect(await first.getAttribute('href')).toBe(`${BASE}operating/recovery.html#a-disk-is-full`);
});

it('finds a setting by its environment variable', async () => {
  const page = await search('GRAVEYAR_KURRENT_OMIT_CAUGHT_UP');
  await page.locator(`a.result[href="${BASE}reference/settings.html#settings"]`).waitFor();
});

it('says that it is searching until the index has come', async () => {
  const page = await visit('');
  const release = await holdBack(page, /localSearchIndex/);
  const notice = 'getComputedStyle(document.querySelector(".results"), "::before").content';
  await search('quagga', page);
  expect(await page.evaluate(notice)).toBe('"Searching…"');
  release();
  await page.locator('a.result').waitFor();
  expect(await page.evaluate(notice)).toBe('none');
});

it.each(['VPLocalSearchBox', 'localSearchIndex'])('offers a reload if a new site has replaced %s', async (file) => {
  const page = await visit('', {}, /status of 404|Failed to fetch/);
  await started(page);
  await page.route(new RegExp(file), (route) => route.fulfill({ status: 404 }), { times: 1 });
  const questions: string[] = [];
  page.on('dialog', (dialog) => {
    questions.push(dialog.message());
    void dialog.accept();
  });
  await Promise.all([page.waitForEvent('load'), page.getByRole('button', { name: 'Search' }).click()]);
  await (await search('quagga', page)).locator('a.result').waitFor();
  expect(questions).toEqual([expect.stringContaining('Reload')]);
});

it('searches in a browser that blocks site data', async () => {
  const page = await visit('', {}, /blocked/);
  await page.addInitScript(`for (const name of ['localStorage', 'sessionStorage']) {
    Object.defineProperty(window, name, { get() { throw new DOMException('blocked', 'SecurityError'); } });
  }`);
  await page.reload();
  await search('quagga', page);
  expect(await page.locator('a.result').getAttribute('href')).toBe(`${BASE}sample.html#1---to-time--a_b`);
});

it('has a reference of the SDK with its examples, and without its internals', async () => {
  const page = await visit('reference/sdk/graveyar-client/classes/GraveyarClient.html');
  expect(await page.locator('main pre').allInnerTexts()).toContainEqual(expect.stringContaining('client.append('));
  expect(await page.locator('main').innerText()).not.toContain('BACKDATES');
  await page.goto(`${site}reference/sdk/graveyar-client/classes/WrongExpectedVersionError.html`);
  const fields = await page.locator('main').innerText();
  expect(fields).toContain('actualRevision');
  expect(fields).not.toContain('Default value');
  await page.goto(`${site}reference/sdk/graveyar-client/unexported/`);
  const names = await page.locator('main li').allInnerTexts();
  expect(names).toContain('RunOptions');
  expect(names).not.toContain('RpcCaller');
});

it('refuses to build without a repository, or with a base that is no path', async () => {
  const start = (...flags: string[]) => run(checkout, shell, process.execPath, 'docs/.vitepress/build.ts', ...flags);
  await expect(start()).rejects.toThrow("required option '--repository");
  await expect(start('--repository', 'team/events')).rejects.toThrow('--repository must be like');
  await expect(start('--repository', REPOSITORY, '--base', 'events')).rejects.toThrow('--base must be a path');
});

it('fails the build for a link to a missing page, heading or file of the repository', async () => {
  appendFileSync(join(checkout, 'docs/sample.md'), '\n[a](gone.md) [b](README.md#gone) [c](../src/gone.ts)\n');
  const dead = ['/gone.html', '/#gone', `${REPOSITORY}/blob/HEAD/src/gone.ts`].map((link) => `/sample.html: ${link}`);
  await expect(buildSite('--repository', REPOSITORY)).rejects.toThrow(`or file:\n${dead.join('\n')}\n`);
  expect(existsSync(built)).toBe(false);
});
