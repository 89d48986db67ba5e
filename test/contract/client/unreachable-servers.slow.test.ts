// The SDK when no server can be reached: what it reports, and when it gives up.
import { createServer } from 'node:net';
import type { AddressInfo, Socket } from 'node:net';
import { describe, expect, it, onTestFinished } from 'vitest';
import { DeadlineExceededError, GraveyarClient, UnavailableError } from '../../../src/client/index.ts';
import type { ClientOptions, GraveyarError } from '../../../src/client/index.ts';
import { startService } from '../../support/grpc/grpc-service.ts';

/**
 * Starts a server that accepts connections and never responds, like a process stopped by SIGSTOP.
 * It stops with the test.
 */
async function silentServer(): Promise<{ readonly address: string; readonly taken: ReadonlySet<Socket> }> {
  const taken = new Set<Socket>();
  const server = createServer((socket) => taken.add(socket.on('error', () => undefined)));
  await new Promise<void>((resolve) => {
    server.listen(0, '127.0.0.1', resolve);
  });
  onTestFinished(() => {
    for (const socket of taken) socket.destroy();
    server.close();
  });
  return { address: `127.0.0.1:${(server.address() as AddressInfo).port}`, taken };
}
const quick = { firstBackoffMillis: 5, longestBackoffMillis: 50 };

describe('a client without a reachable server', () => {
  const clientOf = (addresses: string[], options: ClientOptions): GraveyarClient => {
    const client = new GraveyarClient(addresses, { ...quick, ...options });
    onTestFinished(() => client.close());
    return client;
  };
  const refused = { code: 'UNAVAILABLE', message: 'cannot reach 127.0.0.1:1: connection refused' };

  it('names the address and the reason, in a unary call and in a read', async () => {
    const client = clientOf(['127.0.0.1:1'], { connectMillis: 100 });
    const failed: unknown = await client.append('s', [{ type: 't' }]).catch((error: unknown) => error);
    expect(failed).toBeInstanceOf(UnavailableError);
    expect(failed).toMatchObject(refused);
    await expect(client.readStream('s').toArray()).rejects.toMatchObject(refused);
  });

  it('names all addresses, with a reason for each when they differ', async () => {
    const one = clientOf(['127.0.0.1:1', '127.0.0.1:2'], { connectMillis: 500 });
    await expect(one.append('s', [{ type: 't' }])).rejects.toMatchObject({
      message: 'cannot reach 127.0.0.1:1, 127.0.0.1:2: connection refused',
    });
    const two = clientOf(['127.0.0.1:1', 'no-such-host.invalid:4000'], { connectMillis: 3_000 });
    await expect(two.append('s', [{ type: 't' }])).rejects.toMatchObject({
      message: 'cannot reach 127.0.0.1:1 (connection refused), no-such-host.invalid:4000 (the name cannot be resolved)',
    });
  });

  it('names them in a session when the deadline of an append passes', async () => {
    const session = clientOf(['127.0.0.1:1'], { deadlineMillis: 1_000 }).session();
    const failed: unknown = await session.append('s', [{ type: 't' }]).catch((error: unknown) => error);
    expect(failed).toBeInstanceOf(DeadlineExceededError);
    expect((failed as Error).message).toBe(`no answer to the append within its deadline: ${refused.message}`);
  });

  it('uses the next member, for every kind of call, when a server accepts the connection and never responds', async () => {
    const { address, taken } = await silentServer();
    const service = await startService();
    onTestFinished(() => service.stop());
    const addresses = [address, service.address];
    // The deadline is too long to end the wait.
    const options = { deadlineMillis: 600_000 };
    const [client, inSession, reader, subscriber] = [0, 1, 2, 3].map(() => clientOf(addresses, options));
    const appended = await client?.append('s', [{ type: 'a' }]);
    expect(appended).toMatchObject({ lastRevision: 0 });
    expect(await inSession?.session().append('s', [{ type: 'b' }])).toMatchObject({ lastRevision: 1 });
    expect((await reader?.readStream('s').toArray())?.map(({ type }) => type)).toEqual(['a', 'b']);
    const first = await subscriber?.subscribe({})[Symbol.asyncIterator]().next();
    expect(first?.value).toMatchObject({ type: 'a' });
    expect(taken.size).toBeGreaterThan(0);
  });

  it('reports the unreachable servers only once when the deadline passes', async () => {
    const silent = await silentServer();
    const client = clientOf([silent.address, '127.0.0.1:1'], { deadlineMillis: 1_500 });
    const failed: unknown = await client.append('s', [{ type: 't' }]).catch((error: unknown) => error);
    expect((failed as Error).message).toMatch(/^[^;]*cannot reach [^;]*$/);
  });

  it('gives up after connectMillis, long before its deadline', async () => {
    const client = clientOf(['127.0.0.1:1'], { deadlineMillis: 10 * 60_000, connectMillis: 200 });
    await expect(client.append('s', [{ type: 't' }])).rejects.toMatchObject(refused);
    await expect(client.session().append('s', [{ type: 't' }])).rejects.toMatchObject(refused);
    await expect(client.readAll().toArray()).rejects.toMatchObject(refused);
    await expect(client.subscribe({})[Symbol.asyncIterator]().next()).rejects.toMatchObject(refused);
  });

  it('ignores connectMillis once it has reached a server', async () => {
    const service = await startService();
    const client = clientOf([service.address], { deadlineMillis: 60_000, connectMillis: 1 });
    await client.append('s', [{ type: 't' }]);
    await service.stop();
    const settled: string[] = [];
    const session = client.session();
    const calls = [client.append('s', [{ type: 't' }]), session.append('s', [{ type: 't' }])];
    for (const call of calls) void call.catch((error: unknown) => settled.push((error as GraveyarError).code));
    // When this call ends, the others have failed to connect many times.
    const short = client.append('s', [{ type: 't' }], { deadlineMillis: 1_000 });
    await expect(short).rejects.toThrow(`cannot reach ${service.address}: connection refused`);
    expect(settled).toEqual([]);
    client.close();
    await Promise.allSettled(calls);
    expect(settled).toEqual(['CLOSED', 'CLOSED']);
  });
});
