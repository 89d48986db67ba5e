// Targets that misbehave: a directory that hangs, and scripted answers of providers and proxies.
import { execFileSync } from 'node:child_process';
import { once } from 'node:events';
import { closeSync, constants, openSync } from 'node:fs';
import { mkdir, stat } from 'node:fs/promises';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { afterAll, describe, expect, it, onTestFinished, vi } from 'vitest';
import { systemClock } from '../../../src/lib/clock.ts';
import { MiB } from '../../../src/lib/sizes.ts';
import { openTarget } from '../../../src/backup/targets/open-target.ts';
import { targetProxy } from '../../../src/backup/targets/http-proxy.ts';
import type { BackupTarget, TargetOptions } from '../../../src/backup/targets/target.ts';
import { eventually } from '../../support/eventually.ts';
import { ManualClock } from '../../support/manual-clock.ts';
import { spawnServer, startServerProcess } from '../../support/processes/server-process.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const KEYS = { AWS_ACCESS_KEY_ID: 'made-up', AWS_SECRET_ACCESS_KEY: 'made-up' };
const directory = await temporaryDirectory();
afterAll(directory.remove);

async function open(url: string, options: Partial<TargetOptions> = {}): Promise<BackupTarget> {
  const { signal } = new AbortController();
  const environment = { ...KEYS, ...options.environment };
  const target = await openTarget(url, { clock: systemClock, signal, ...options, environment });
  onTestFinished(() => target.close());
  return target;
}

describe('a directory that hangs', () => {
  /** Whether a process reads the named pipe. Its read then hangs until the test is over. */
  function isRead(pipe: string): boolean {
    try {
      const writer = openSync(pipe, constants.O_WRONLY | constants.O_NONBLOCK);
      onTestFinished(() => closeSync(writer));
      return true;
    } catch (error) {
      expect(error).toMatchObject({ code: 'ENXIO' });
      return false;
    }
  }

  it('takes no thread of this process, fails at the deadline, and then works again', async () => {
    const clock = new ManualClock();
    const target = await open(directory.path, { clock });
    const pipe = `${directory.path}/pipe`;
    execFileSync('mkfifo', [pipe]);
    const reads = Promise.all(Array.from({ length: 16 }, () => target.read('pipe').catch(String)));
    await eventually('a reader', () => isRead(pipe));
    clock.advance(299_999);
    expect(await Promise.race([reads, stat(pipe).then(() => 'answered')])).toBe('answered');
    clock.advance(1);
    for (const error of await reads) expect(error).toContain(`${pipe}: the file system gave no answer in 5 min`);
    await expect.poll(() => target.read('missing')).toBeNull();
    expect(isRead(pipe)).toBe(false);
  });

  it.each(['serves', 'waits to create its store'])(
    'lets a server stop that %s, which leaves no process behind',
    async (state) => {
      const archive = `${directory.path}/${state}/archive`;
      const pipe = `${archive}/lineage/manifest.${'0'.repeat(32)}`;
      await mkdir(`${archive}/lineage`, { recursive: true });
      execFileSync('mkfifo', [pipe]);
      const dataDirectory = `${directory.path}/${state}/data`;
      if (state === 'serves') await (await startServerProcess({ dataDirectory, flags: [] })).stop();
      const server = spawnServer({ dataDirectory, flags: ['--archive-to', archive] });
      if (state === 'serves') await server.serving;
      await eventually('a reader', () => isRead(pipe)).finally(() => server.stop());
      expect(await server.exited).toMatchObject({ code: 0 });
      await eventually('no reader', () => !isRead(pipe));
    },
  );
});

/** A server that gives every request the same answer, and refuses tunnels. */
async function scripted(status: number, body = ''): Promise<{ host: string; url: string; requests: string[] }> {
  const requests: string[] = [];
  const server = createServer((request, response) => {
    requests.push(request.method ?? '');
    request.resume().on('end', () => response.writeHead(status).end(body));
  });
  server.on('connect', ({ url, headers }, socket) => {
    requests.push(`CONNECT ${url} ${headers['proxy-authorization']}`);
    socket.end('HTTP/1.1 407 Proxy Authentication Required\r\n\r\n');
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void server.close());
  const host = `127.0.0.1:${(server.address() as AddressInfo).port}`;
  return { host, url: `s3://bucket?endpoint=http://${host}`, requests };
}

const errorXml = (code: string, text = 'no'): string => `<Error><Code>${code}</Code><Message>${text}</Message></Error>`;

describe('a provider', () => {
  it('may answer 404 to the removal of a missing object, but must have the bucket', async () => {
    const remove = async (code: string): Promise<void> =>
      (await open((await scripted(404, errorXml(code))).url)).remove('a');
    await expect(remove('NoSuchKey')).resolves.toBeUndefined();
    await expect(remove('NoSuchBucket')).rejects.toThrow('does not exist');
  });

  it('that is Google may keep erased content without versioning', async () => {
    // With this signal, no request can leave.
    const google = await open('s3://bucket?endpoint=https://storage.googleapis.com', { signal: AbortSignal.abort() });
    expect(await google.oldVersions()).toContain('soft delete');
    expect(await (await open((await scripted(200, '<VersioningConfiguration/>')).url)).oldVersions()).toBeNull();
  });

  it.each([
    [403, errorXml('InvalidObjectState'), /is in cold storage.*InvalidObjectState: no/],
    [403, errorXml('AccessDenied', 'lacks kms:Decrypt'), /lacks kms:Decrypt.*KMS key$/],
    [403, errorXml('AccessDenied', 'by policy'), /by policy.*delete objects$/],
    [403, errorXml('SignatureDoesNotMatch'), /credentials were refused/],
    [403, errorXml('AccountProblem', 'unpaid'), /AccountProblem: unpaid\)$/],
    [400, errorXml('QuotaExceeded', 'full'), /QuotaExceeded: full\)$/],
    [400, errorXml('AuthorizationHeaderMalformed'), /check the endpoint and the region$/],
    [403, '<html><body>Blocked<hr></body></html>', /status 403 .* from a proxy/],
    [407, '', /status 407 .* from a proxy or another server$/],
  ])('that answers %i %s is quoted', async (status, body, message) => {
    await expect((await open((await scripted(status, body)).url)).read('a')).rejects.toThrow(message);
  });
});

describe('a proxy', () => {
  it('gets all requests, also the large ones', async () => {
    const provider = await scripted(200);
    const proxy = await scripted(200);
    const target = await open(provider.url, { environment: { HTTP_PROXY: proxy.host, NODE_USE_ENV_PROXY: '1' } });
    await target.read('a');
    await target.write('a', Buffer.alloc(8 * MiB));
    expect([proxy.requests, provider.requests]).toEqual([['GET', 'PUT'], []]);
  });

  it.each(['1', ''])('with NODE_USE_ENV_PROXY=%s decides who gets the requests to Azure', async (isOn) => {
    const [provider, proxy] = [await scripted(201), await scripted(201)];
    // Azure's SDK reads these by itself.
    for (const name of ['HTTP_PROXY', 'HTTPS_PROXY']) vi.stubEnv(name, proxy.host);
    onTestFinished(() => void vi.unstubAllEnvs());
    const environment = { HTTP_PROXY: proxy.host, NODE_USE_ENV_PROXY: isOn, AZURE_STORAGE_KEY: 'a2V5' };
    const target = await open(`azure://shop/backups?endpoint=http://${provider.host}/shop`, { environment });
    await target.write('a', Buffer.alloc(8 * MiB));
    expect([proxy.requests, provider.requests]).toEqual(isOn === '1' ? [['PUT'], []] : [[], ['PUT']]);
  });

  it('that refuses a tunnel is named, without its password', async () => {
    const provider = await scripted(200);
    const proxy = await scripted(200);
    const environment = { https_proxy: `http://me:secret@${proxy.host}`, NODE_USE_ENV_PROXY: '1' };
    // Only the pauses between the attempts are left out.
    const setTimer: typeof systemClock.setTimer = (millis, then) =>
      systemClock.setTimer(millis < 10_000 ? 0 : millis, then);
    const target = await open(provider.url.replace('http:', 'https:'), {
      environment,
      clock: { ...systemClock, setTimer },
    });
    const error = await target.list('').catch(String);
    expect(error).toMatch(new RegExp(`through the proxy ${proxy.host}.*407`));
    expect(error).not.toContain('secret');
    expect(proxy.requests[0]).toBe(`CONNECT ${provider.host} Basic ${btoa('me:secret')}`);
  });

  it.each([
    ['https://s3.example.test', 'other.test', 'proxy:3128'],
    ['https://s3.example.test', 'example.test', undefined],
    ['https://10.1.2.3', '10.0.0.0/8', undefined],
    ['http://s3.example.test', '', undefined],
  ])('for %s with NO_PROXY=%s is %s', (endpoint, exceptions, host) => {
    const environment = { HTTPS_PROXY: 'proxy:3128', NO_PROXY: exceptions };
    expect(targetProxy(new URL(endpoint), { ...environment, NODE_USE_ENV_PROXY: '1' })?.host).toBe(host);
    expect(targetProxy(new URL(endpoint), environment)).toBeNull();
  });
});
