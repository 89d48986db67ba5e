// How the SDK connects: host names that resolve slowly or to unresponsive addresses, and proxies.
import { createServer } from 'node:http';
import { connect } from 'node:net';
import type { AddressInfo } from 'node:net';
import { afterEach, describe, expect, it, onTestFinished, vi } from 'vitest';
import { DeadlineExceededError, GraveyarClient } from '../../../src/client/index.ts';
import type { ClientOptions } from '../../../src/client/index.ts';
import { startService } from '../../support/grpc/grpc-service.ts';
import { resolveNamesWith } from '../../support/net/fake-resolver.ts';
import { silentAddress } from '../../support/net/silent-address.ts';

const names = new Map<string, { readonly millis: number; readonly addresses: readonly string[] }>();
resolveNamesWith(async (name) => {
  const { millis = 0, addresses = [] } = names.get(name) ?? {};
  await new Promise((resolve) => setTimeout(resolve, millis).unref());
  return addresses;
});
afterEach(() => {
  names.clear();
  vi.unstubAllEnvs();
});

function clientOf(addresses: readonly string[], options: ClientOptions = {}): GraveyarClient {
  const client = new GraveyarClient(addresses, { discover: false, ...options });
  onTestFinished(() => client.close());
  return client;
}

describe('a client', () => {
  it('waits for a slow name resolution, even beyond the time limit for connecting', async () => {
    const service = await startService();
    onTestFinished(() => service.stop());
    names.set('slow', { millis: 3_500, addresses: ['127.0.0.1'] });
    // Like the CLI, which gives up after three seconds without a connection.
    const client = clientOf([`slow:${service.port}`], { connectMillis: 3_000 });
    expect(await client.append('s', [{ type: 't' }])).toMatchObject({ lastRevision: 0 });
  });

  it('skips unresponsive addresses of a name', async () => {
    const silent = await silentAddress('127.0.0.2');
    onTestFinished(silent.stop);
    const service = await startService({ port: silent.port });
    onTestFinished(() => service.stop());
    names.set('db', { millis: 0, addresses: ['127.0.0.2', '127.0.0.2', '127.0.0.2', '127.0.0.2', '127.0.0.1'] });
    const client = clientOf([`db:${service.port}`]);
    expect(await client.append('s', [{ type: 't' }])).toMatchObject({ lastRevision: 0 });
  });

  it('tries the next address while a name does not resolve, and explains the failure if there is none', async () => {
    const service = await startService();
    onTestFinished(() => service.stop());
    names.set('stuck', { millis: 3_600_000, addresses: [] });
    expect(await clientOf(['stuck:1', service.address]).append('s', [{ type: 't' }])).toMatchObject({
      lastRevision: 0,
    });
    const failed: unknown = await clientOf(['stuck:1'], { deadlineMillis: 200 })
      .append('s', [{ type: 't' }])
      .catch((error: unknown) => error);
    expect(failed).toBeInstanceOf(DeadlineExceededError);
    expect((failed as Error).message).toBe(
      'no answer within the deadline: cannot reach stuck:1: the name has not been resolved yet',
    );
  });
});

describe('a client with a proxy in its environment', () => {
  it('connects to this machine directly', async () => {
    vi.stubEnv('https_proxy', 'http://127.0.0.1:1');
    const service = await startService();
    onTestFinished(() => service.stop());
    expect(await clientOf([service.address]).append('s', [{ type: 't' }])).toMatchObject({ lastRevision: 0 });
  });

  it('connects to other hosts through it, unless they are excluded', async () => {
    const service = await startService();
    onTestFinished(() => service.stop());
    const asked: (string | undefined)[] = [];
    const proxy = createServer().on('connect', ({ url, headers }, socket) => {
      asked.push(`${url} ${headers['proxy-authorization']}`);
      const upstream = connect(service.port, '127.0.0.1', () => {
        socket.write('HTTP/1.1 200 OK\r\n\r\n');
        socket.pipe(upstream).pipe(socket);
      });
      for (const each of [socket, upstream]) each.on('error', () => undefined);
    });
    await new Promise<void>((resolve) => {
      proxy.listen(0, '127.0.0.1', resolve);
    });
    onTestFinished(() => void proxy.close());
    vi.stubEnv('https_proxy', `http://ann:secret@127.0.0.1:${(proxy.address() as AddressInfo).port}`);
    expect(await clientOf(['db.example:4000']).append('s', [{ type: 't' }])).toMatchObject({ lastRevision: 0 });
    expect(asked).toEqual([`db.example:4000 Basic ${Buffer.from('ann:secret').toString('base64')}`]);
    vi.stubEnv('no_proxy', '.example');
    names.set('db.example', { millis: 0, addresses: ['127.0.0.1'] });
    const direct = clientOf([`db.example:${service.port}`]);
    expect(await direct.append('s', [{ type: 't' }])).toMatchObject({ lastRevision: 1 });
    expect(asked).toHaveLength(1);
    vi.stubEnv('no_proxy', '');
    const without = clientOf([`db.example:${service.port}`], { useProxy: false });
    expect(await without.append('s', [{ type: 't' }])).toMatchObject({ lastRevision: 2 });
    expect(asked).toHaveLength(1);
  });
});
