// Where a webhook may connect, with whose rights, and what it reveals.
import { writeFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { connect } from 'node:net';
import { pipeline } from 'node:stream';
import { describe, expect, it } from 'vitest';
import type { WebhookSettings } from '../../../src/client/index.ts';
import { eventually } from '../../support/eventually.ts';
import { runInProcess } from '../../support/processes/in-process.ts';
import { savedForms } from '../../support/saved-forms.ts';
import { ADMIN, startSecured } from '../../support/security/secured-service.ts';
import { testTls } from '../../support/test-certificate.ts';
import { basic } from '../../support/web/api-client.ts';
import { webOfTest } from '../../support/web/web-of-test.ts';
import { SECRET } from '../../support/webhooks/verify.ts';
import { listen, startReceiver, webhookScene } from '../../support/webhooks/webhook-scene.ts';

const authority = testTls.cert.toString();

/** Starts a proxy that leads tunnels to this port on loopback, except one to `unreachable`. */
async function startProxy(port: number, unreachable?: string) {
  const asked: string[] = [];
  const server = createServer().on('connect', ({ url = '', headers }, socket) => {
    asked.push(url);
    if (url === unreachable) return void socket.end('HTTP/1.1 503 No\r\n\r\n');
    if (headers['proxy-authorization'] !== `Basic ${btoa('user:p@ss')}`)
      return void socket.end('HTTP/1.1 407 No\r\n\r\n');
    socket.write('HTTP/1.1 200 OK\r\n\r\n');
    pipeline(socket, connect(port, '127.0.0.1'), socket, () => socket.destroy());
  });
  const url = `http://user:p%40ss@127.0.0.1:${await listen(server)}`;
  return { asked, environment: { NODE_USE_ENV_PROXY: '1', HTTP_PROXY: url, HTTPS_PROXY: url } };
}

describe('the destination of a webhook', () => {
  it('is refused without a list, and no consumer group is left behind', async () => {
    const { groups } = (await startSecured()).as();
    const { url } = await startReceiver();
    await expect(groups.create('hook', { webhook: { url, secret: SECRET } })).rejects.toThrow('webhooks are off');
    expect(await Array.fromAsync(groups.list())).toEqual([]);
  });

  it('is checked at the address to which its name resolves', async () => {
    const { receiver, create, append, stalled } = await webhookScene('receiver.test,*');
    await expect(create()).rejects.toThrow(`does not allow 127.0.0.1:${receiver.port}`);
    await create({ url: `http://receiver.test:${receiver.port}` });
    await append('s', 't');
    await stalled('at 127.0.0.1; a private IP address must be listed explicitly');
    expect(receiver.requests).toEqual([]);
  });

  it('does not change with a redirect', async () => {
    const { receiver, create, append, stalled } = await webhookScene();
    const other = await startReceiver();
    receiver.answer = (_, response) => response.writeHead(307, { location: other.url }).end();
    await create();
    await append('s', 't');
    await stalled('redirects are not followed');
    expect(other.requests).toEqual([]);
  });

  it.each([false, true])('needs a certificate of its authority for its name; with a proxy: %s', async (hasProxy) => {
    const { url, port, types } = await startReceiver(true);
    const { asked, environment } = await startProxy(port);
    const { client, create, append, stalled, settled } = await webhookScene('127.0.0.1', hasProxy ? environment : {});
    await create({ url });
    await append('s', 'a', 'b');
    await stalled('self-signed certificate');
    await client.groups.setWebhook('hook', { url: `https://receiver.test:${port}`, authority });
    await stalled('does not match');
    await client.groups.setWebhook('hook', { url });
    await settled();
    expect(types()).toEqual(['a', 'b']);
    expect([...new Set(asked)]).toEqual(hasProxy ? [`127.0.0.1:${port}`] : []);
  });

  it('is tried at its next address if a proxy cannot reach the first', async () => {
    const { port, types } = await startReceiver();
    const { asked, environment } = await startProxy(port, `127.0.0.1:${port}`);
    const { create, append, settled } = await webhookScene('127.0.0.1,[::1]', environment);
    await create({ url: `http://localhost:${port}` });
    await append('s', 't');
    await eventually('two tunnels', () => asked.length >= 2);
    expect(asked).toEqual([`127.0.0.1:${port}`, `[::1]:${port}`]);
    await settled();
    expect(types()).toEqual(['t']);
  });

  it('gets plain HTTP through a proxy that refuses the tunnel, if the proxy may get its name', async () => {
    const proxy = await startReceiver();
    proxy.server.on('connect', (_, socket) => socket.end('HTTP/1.1 403 No\r\n\r\n'));
    const url = `http://user:secret@127.0.0.1:${proxy.port}`;
    const environment = { NODE_USE_ENV_PROXY: '1', HTTP_PROXY: url, HTTPS_PROXY: url };
    const { client, create, append, stalled, settled } = await webhookScene('127.0.0.1,far.test', environment);
    await create({ url: 'https://far.test:8443' });
    await append('s', 'a', 'b');
    await stalled('HTTP 403 to CONNECT far.test:8443');
    await client.groups.setWebhook('hook', { url: 'http://receiver.test:8080' });
    await stalled('add receiver.test to --webhook-allow');
    await client.groups.setWebhook('hook', { url: 'http://far.test:8080/events?a=1' });
    await settled();
    const headers = { host: 'far.test:8080', 'proxy-authorization': `Basic ${btoa('user:secret')}` };
    const request = { url: 'http://far.test:8080/events?a=1', headers };
    expect(proxy.requests).toMatchObject([request, request]);
  });

  it('is down while its TLS handshake hangs, even if timeouts park events', async () => {
    // The listener takes the handshake for a bad request, and does not answer it.
    const port = await listen(createServer().on('clientError', () => undefined));
    const { create, append, status } = await webhookScene();
    await create({ url: `https://127.0.0.1:${port}`, authority, refusals: [408] }, { acknowledgeMillis: 200 });
    await append('s', 't');
    await eventually('an outcome', () => status().then(({ stall, parked }) => stall !== null || parked > 0));
    expect(await status()).toMatchObject({ parked: 0, stall: { reason: 'receiver' } });
  });

  it('is passed to a proxy by name only if the list has exactly that name', async () => {
    const { port } = await startReceiver();
    const { asked, environment } = await startProxy(port);
    const { client, create, append, stalled, settled, status } = await webhookScene('*.test,far.test', environment);
    await create({ url: `http://receiver.test:${port}` });
    await append('s', 't');
    await stalled('does not allow');
    environment.HTTP_PROXY = environment.HTTP_PROXY.replace('p%40ss', 'mistaken');
    await client.groups.setWebhook('hook', { url: `http://far.test:${port}` });
    await stalled('HTTP 407');
    expect(JSON.stringify(await status())).not.toContain('mistaken');
    environment.HTTP_PROXY = environment.HTTPS_PROXY;
    await settled();
    expect([...new Set(asked)]).toEqual([`far.test:${port}`]);
  });
});

describe('the owner of a webhook', () => {
  it('needs the right to push and to read, at each moment', async () => {
    const { service, client, receiver, create, append, stalled, settled, status } = await webhookScene();
    const grant = (...more: string[]) =>
      client.access.setRole('shop', [{ actions: ['read', 'group-admin', ...more], streams: '*' }]);
    await grant();
    await client.access.setUser('shop', { password: 'password 1', roles: ['shop'] });
    const shop = service.as({ username: 'shop', password: 'password 1' });
    await expect(create({}, {}, shop)).rejects.toThrow('group-push');
    await grant('group-push');
    await create({}, {}, shop);
    await client.setStreamMetadata('hidden', { acl: { read: ['admin'] } });
    await append('hidden', 'hidden');
    await append('s', 'first');
    await settled();
    await grant();
    await append('s', 'second');
    await stalled('group-push');
    await expect(shop.groups.setWebhook('hook', { url: `${receiver.url}/other` })).rejects.toThrow('group-push');
    await client.access.removeUser('shop');
    await client.access.setUser('shop', { roles: ['admin'] });
    await client.groups.update('hook', { retriesMax: 1 });
    await stalled('was removed');
    expect(receiver.types()).toEqual(['first']);
    await client.groups.setWebhook('hook');
    await settled();
    expect(receiver.types()).toEqual(['first', 'second']);
    expect(await status()).toMatchObject({ stall: null, webhook: { owner: 'admin' } });
    expect(JSON.stringify(service.audit)).toContain(`hook to http://127.0.0.1:${receiver.port}`);
  });

  it('gets the events that an ACL shows it now, whatever the creator could read', async () => {
    const { service, client, receiver, create, append, settled, stalled } = await webhookScene();
    await client.access.setRole('shop', [{ actions: ['read', 'group-admin', 'group-push'], streams: '*' }]);
    await client.access.setUser('shop', { password: 'password 1', roles: ['shop'] });
    await create({}, {}, service.as({ username: 'shop', password: 'password 1' }));
    await client.setStreamMetadata('s', { acl: { read: ['monitor'] } });
    await client.access.setUser('shop', { roles: ['shop', 'monitor'] });
    await client.access.disableUser('shop');
    await append('s', 'new role');
    await stalled('is disabled');
    expect(receiver.types()).toEqual([]);
    await client.access.enableUser('shop');
    await settled();
    expect(receiver.types()).toEqual(['new role']);
    await client.access.removeUser('shop');
    await append('s', 'new owner');
    await stalled('was removed');
    await client.groups.setWebhook('hook');
    await settled();
    expect(receiver.types()).toEqual(['new role', 'new owner']);
    // The store does not record which rights the owner had at that time.
    const api = (await webOfTest(service)).api.with(basic(ADMIN));
    expect(JSON.stringify(await api.ok('GET /streams/s/events/0/fates'))).toContain('owner could read it then');
  });

  it('gets no hidden events through the consumer group of an administrator', async () => {
    const { service, client, receiver, append, stalled } = await webhookScene();
    await client.access.setRole('shop', [{ actions: ['read', 'group-admin', 'group-push'], streams: '*' }]);
    await client.access.setUser('shop', { password: 'password 1', roles: ['shop'] });
    await client.groups.create('hook');
    await client.setStreamMetadata('hidden', { acl: { read: ['admin'] } });
    await append('hidden', 'hidden');
    await service
      .as({ username: 'shop', password: 'password 1' })
      .groups.setWebhook('hook', { url: receiver.url, secret: SECRET });
    await stalled('hidden-stream');
    await append('s', 'open');
    await receiver.got(1);
    expect(receiver.types()).toEqual(['open']);
  });
});

describe('the secrets of a webhook', () => {
  it('reach only the receiver, whose answer is erased with the event', async () => {
    const { service, client, receiver, append, settled, status, parked } = await webhookScene();
    receiver.answer = ({ url, headers, events }, response) =>
      response.writeHead(422).end(JSON.stringify([events[0]?.data, url, headers['x-key'], headers.authorization]));
    const url = `${receiver.url.replace('//', '//user:private%401@')}/private4?code=private2`;
    const api = (await webOfTest(service)).api.with(basic(ADMIN));
    const group = { name: 'hook', source: { streamId: 's' }, settings: { retriesMax: 0 } };
    const webhook = { url, secret: SECRET, headers: { lines: ['X-Key: private3'] } };
    expect((await api.send('POST /webhooks', JSON.stringify({ group, webhook }))).status).toBe(200);
    await client.groups.setWebhook('hook', { url: (await status()).webhook?.url ?? '' });
    await append('s', 'bad');
    await settled();
    const credentials = btoa('user:private@1');
    expect(receiver.requests).toMatchObject([
      {
        url: '/events/private4?code=private2',
        headers: { 'x-key': 'private3', authorization: `Basic ${credentials}` },
      },
    ]);
    const reasons = await parked();
    expect(reasons.join()).toContain('content of bad');
    await client.eraseEvents('s', 'all', { reason: 'a test' });
    const stored = (await Array.fromAsync(client.readAll({ includeSystem: true }))).map(({ data }) =>
      Buffer.from(data).toString(),
    );
    const visible = JSON.stringify([stored, await status(), await parked(), service.audit]);
    expect(visible).toContain('headerNames');
    expect(visible).not.toContain('content of bad');
    for (const secret of ['private', credentials, SECRET.slice(6)])
      expect(visible + reasons.join()).not.toContain(secret);
    const other = await startReceiver();
    await expect(client.groups.setWebhook('hook', { url: other.url })).rejects.toThrow('headers: must be set again');
    const change = { url: other.url, headers: { lines: [] }, refusals: { statuses: [] } };
    expect((await api.send('PATCH /groups/hook/webhook', JSON.stringify({ webhook: change }))).status).toBe(200);
    expect((await status()).webhook).toMatchObject({
      url: other.url.replace('events', '***'),
      headerNames: [],
      refusals: [],
    });
  });

  it('survive a rotation of the key, and can be replaced if it is lost', async () => {
    const { client, receiver, keyFile, create, append, stalled, settled } = await webhookScene();
    await create();
    for (const [, bytes] of savedForms(`${'n'.repeat(32)}\n${'k'.repeat(32)}`)) {
      writeFileSync(keyFile, bytes);
      await client.groups.setWebhook('hook');
    }
    writeFileSync(keyFile, 'k'.repeat(31));
    await expect(client.groups.setWebhook('hook')).rejects.toThrow('at least 32 characters');
    writeFileSync(keyFile, `# This comment is long enough for a key.\n${'n'.repeat(32)}`);
    await expect(client.groups.setWebhook('hook')).rejects.toThrow('without spaces');
    writeFileSync(keyFile, 'k'.repeat(32));
    await client.groups.update('hook', { retriesMax: 1 });
    await stalled('give all members the same keys');
    await expect(client.groups.setWebhook('hook')).rejects.toThrow('url: must be set again');
    await client.groups.setWebhook('hook', { url: receiver.url, secret: SECRET });
    await append('s', 't');
    await settled();
  });
});

describe('the settings of a webhook', () => {
  it('are validated', async () => {
    const { client, receiver, create, stalled } = await webhookScene();
    const secret = (bytes: number): string => `whsec_${Buffer.alloc(bytes).toString('base64')}`;
    const wrong: [Partial<WebhookSettings>, string][] = [
      [{ url: receiver.url.replace('http', 'ftp') }, 'an http or https URL'],
      [{ url: receiver.url.padEnd(2049, 'x') }, '2,048'],
      [{ url: receiver.url.replace('events', '***') }, 'the whole URL'],
      [{ secret: secret(23) }, '24 to 64'],
      [{ secret: secret(65) }, '24 to 64'],
      [{ headers: { a: 'b\r\nc: d' } }, 'header 1 is not valid'],
      [{ headers: { Host: 'other' } }, 'reserved'],
      [{ headers: { a: '1', A: '2' } }, 'twice'],
      [{ authority }, 'needs an https URL'],
      [{ url: receiver.url.replace('http', 'https'), authority: 'text' }, 'certificates in PEM'],
      [{ batchMax: 101 }, 'in flight, which is 100'],
      [{ requestsMax: 101 }, '1 to 100'],
      [{ refusals: [503] }, 'except 429 and 503'],
    ];
    for (const [settings, message] of wrong) await expect(create(settings)).rejects.toThrow(message);
    const largest = { url: receiver.url.padEnd(2048, 'x'), secret: secret(64), batchMax: 100, requestsMax: 100 };
    await client.groups.create('largest', { webhook: largest });
    await create({ requestsMax: 1 });
    await stalled('together may have 100 requests');
  });

  it('come from the command line, and from files however they are saved', async () => {
    const { service, path, append, settled } = await webhookScene();
    const { url, requests } = await startReceiver(true);
    const environment = {
      GRAVEYAR_ADDRESS: service.address,
      GRAVEYAR_USERNAME: ADMIN.username,
      GRAVEYAR_PASSWORD: ADMIN.password,
    };
    const groups = async (line: string): Promise<string> => {
      const { stdout, stderr } = await runInProcess(['groups', ...line.split(' ')], [], environment);
      return stdout + stderr;
    };
    expect(await groups('create hook --batch 5')).toContain('need --webhook');
    expect(await groups(`create hook --webhook ${url} --batch 5`)).toMatch(
      /^created: hook\nsecret \(shown once\): whsec_\S{44}\n$/,
    );
    const files = { 'secret-file': SECRET, 'headers-file': 'A: 1:2\n\nB: 3', 'receiver-ca': authority };
    const flags = Object.keys(files).map((name) => `--${name} ${path}/${name}`);
    for (const at of savedForms('').keys()) {
      for (const [name, text] of Object.entries(files))
        writeFileSync(`${path}/${name}`, savedForms(text)[at]?.[1] ?? '');
      expect(await groups(`webhook hook ${flags.join(' ')} --refusals 404,422 --refusals 500`)).toBe('updated: hook\n');
      await append('s', 't');
      await settled();
      expect(requests[at]?.headers).toMatchObject({ a: '1:2', b: '3' });
    }
    expect(await groups('show hook')).toContain(
      `${new URL(url).origin}/*** --batch 5 --requests 16 --refusals 404,422,500`,
    );
    expect(await groups('webhook hook --rotate-secret')).toContain('whsec_');
    expect(await groups('show hook')).toContain('old secret');
    await groups('webhook hook --overlap 0s');
    expect(await groups('show hook')).not.toContain('old secret');
    await groups('webhook hook --remove');
    expect(await groups('show hook')).not.toContain(new URL(url).origin);
  });
});
