// The page and the HTTP API behind nginx, with the command and the configuration of the manual.
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { join } from 'node:path';
import type { Page } from 'playwright-core';
import { afterAll, expect, it, onTestFinished } from 'vitest';
import { MiB } from '../../../src/lib/sizes.ts';
import { codeBlocks } from '../docs/markdown.ts';
import { launchBrowser } from '../../support/page/browser.ts';
import { startNginx } from '../../support/page/nginx.ts';
import { PASSWORD } from '../../support/page/site.ts';
import { freePorts } from '../../support/processes/free-ports.ts';
import { startServerProcess } from '../../support/processes/server-process.ts';
import { AUDIENCE, keySetOf, SigningKey } from '../../support/security/signing-key.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { ApiClient, basic } from '../../support/web/api-client.ts';

const ISSUER = 'https://login.example.com';
const ADMIN = basic({ username: 'admin', password: PASSWORD });

const browser = await launchBrowser();
const [webPort, proxyPort, loginPort] = await freePorts(3);
const fromManual = (path: string): string =>
  readFileSync(new URL(`../../../docs/operating/${path}`, import.meta.url), 'utf8')
    .replace(/\b(4003|4180)\b/g, (port) => String(port === '4003' ? webPort : loginPort))
    .replace('listen 443', `listen 127.0.0.1:${proxyPort}`);
const command = codeBlocks(fromManual('page.md')).find(({ text }) => text.includes('--trusted-proxies'))?.text ?? '';
const site = fromManual('nginx/graveyar.conf');
const signOnLines = fromManual('nginx/sign-on-location.conf');
const signOnLocations = fromManual('nginx/sign-on-server.conf');

const directory = await temporaryDirectory();
const key = await SigningKey.create('one');
writeFileSync(join(directory.path, 'keys.json'), keySetOf([key]));
writeFileSync(join(directory.path, 'admin.txt'), PASSWORD);
const options = {
  dataDirectory: join(directory.path, 'data'),
  flags: [
    ...command.trim().split(' ').slice(2),
    `--admin-password-file=${join(directory.path, 'admin.txt')}`,
    `--jwt-keys=${join(directory.path, 'keys.json')}`,
    `--jwt-issuer=${ISSUER}`,
    `--jwt-audience=${AUDIENCE}`,
    '--jwt-roles-claim=groups',
    '--jwt-roles=staff=writer',
  ],
};
let server = await startServerProcess(options);
const direct = new ApiClient(`http://127.0.0.1:${webPort}`).with(ADMIN);

afterAll(async () => {
  await browser.close();
  await server.stop();
  await directory.remove();
});

async function openPage(scheme: string): Promise<Page> {
  const page = await browser.newPage({ ignoreHTTPSErrors: true });
  onTestFinished(() => page.close());
  page.setDefaultTimeout(60_000);
  await page.goto(`${scheme}://ops.example.com:${proxyPort}/store#/append`);
  return page;
}

async function submit(page: Page, name: string, fields: Readonly<Record<string, string>>): Promise<void> {
  for (const [label, text] of Object.entries(fields)) await page.getByLabel(label, { exact: true }).fill(text);
  await page.getByRole('button', { name, exact: true }).click();
}

async function append(page: Page, stream: string): Promise<void> {
  await submit(page, 'Append', { Stream: stream, Type: 'noted' });
  await page.getByText('Appended at').waitFor();
}

/** Answers like oauth2-proxy, with a provider that signs everybody in as ann. */
async function startLoginService(): Promise<void> {
  const exp = Math.floor(Date.now() / 1000) + 3600;
  const token = await key.sign({ iss: ISSUER, aud: AUDIENCE, sub: 'ann', groups: ['staff'], exp });
  const service = createServer(({ url = '', headers }, response) => {
    const [, location] = url.split('/oauth2/start?rd=');
    if (location !== undefined) response.writeHead(302, { location, 'set-cookie': 'session=ann; Path=/' });
    else if (headers.cookie === 'session=ann') response.writeHead(202, { authorization: `Bearer ${token}` });
    else response.writeHead(401);
    response.end();
  });
  await once(service.listen(loginPort, '127.0.0.1'), 'listening');
  onTestFinished(() => void service.close());
}

it('the example serves the page and the API under a sub-path, and no metrics', async () => {
  await startNginx(site);
  const page = await openPage('https');
  await submit(page, 'Sign in', { User: 'admin', Password: PASSWORD });
  await append(page, 'a/b');
  for (const name of ['Projections', 'New projection']) await page.getByRole('link', { name }).click();
  await page.getByRole('textbox', { name: 'Script' }).waitFor();
  const proxied = new ApiClient(`https://127.0.0.1:${proxyPort}`, { rejectUnauthorized: false }).with(ADMIN);
  const large = JSON.stringify({ events: [{ type: 'noted', dataText: 'x'.repeat(2 * MiB) }] });
  expect((await proxied.open('POST //store/api/v1/streams/a%2Fb/events', large)).statusCode).toBe(200);
  expect(await direct.ok('GET /streams?prefix=a/b')).toMatchObject({ streams: [{ lastRevision: 1 }] });
  expect((await proxied.ok('GET //store/api/v1/openapi.json'))['servers']).toEqual([{ url: '/store/api/v1' }]);
  expect((await proxied.send('GET //store/metrics')).status).toBe(404);
});

it.each(['', 'proxy_set_header Host $host;'])('the page works without TLS and with only %j', async (line) => {
  const location = `location /store/ { proxy_pass http://127.0.0.1:${webPort}/; ${line} }`;
  await startNginx(`server { listen 127.0.0.1:${proxyPort}; ${location} ${location.replace('store', 'other')} }`);
  const page = await openPage('http');
  await submit(page, 'Sign in', { User: 'admin', Password: PASSWORD });
  await append(page, 'c/d');
  // Another sub-path may be another store, which must not get the password.
  const refusal = page.waitForResponse('**/other/api/v1/me?*');
  await page.goto(`http://ops.example.com:${proxyPort}/other/`);
  expect(await (await refusal).headerValue('www-authenticate')).toBe('Bearer');
});

it('single sign-on needs no login, and an EventSource gets every event once across a restart', async () => {
  await startLoginService();
  await startNginx(site.replace('location /store/ {', (start) => `${signOnLocations}${start}${signOnLines}`));
  const page = await openPage('https');
  await page.getByText('jwt:ann').waitFor();
  expect(await page.getByRole('button', { name: 'Sign out' }).count()).toBe(0);
  await page.evaluate(`window.seen = [];
    new EventSource('api/v1/streams/followed/live').onmessage = ({ data }) => seen.push(JSON.parse(data).revision); 0`);
  await append(page, 'followed');
  await expect.poll(() => page.evaluate('seen')).toEqual([0]);

  await server.stop();
  await page.waitForResponse('**/followed/live');
  await page.getByText('does not answer').first().waitFor();
  server = await startServerProcess(options);
  await direct.ok('POST /streams/followed/events', { events: [{ type: 'noted' }] });
  await expect.poll(() => page.evaluate('seen')).toEqual([0, 1]);

  await page.context().clearCookies();
  await page.getByText('reload the page to sign in again').waitFor();
});
