// Connecting to a host with several addresses, some of which refuse or do not answer.
import { createServer } from 'node:net';
import type { AddressInfo } from 'node:net';
import { afterEach, describe, expect, it, onTestFinished } from 'vitest';
import { systemClock } from '../../../src/lib/clock.ts';
import { dialAddresses, dialTcp, DialTimeout, interleaved } from '../../../src/runtime/net/dial.ts';
import { eventually } from '../../support/eventually.ts';
import { resolveHost } from '../../../src/runtime/net/resolve-host.ts';
import { ManualClock } from '../../support/manual-clock.ts';
import { openSockets } from '../../support/net/open-sockets.ts';
import { resolveNamesWith } from '../../support/net/fake-resolver.ts';
import { IS_LINUX, silentAddress } from '../../support/net/silent-address.ts';

const names = new Map<string, () => Promise<readonly string[]>>();
resolveNamesWith(async (name) => (await names.get(name)?.()) ?? []);
afterEach(() => names.clear());

/** A listener. `open` returns the number of its open connections. */
async function listener(host = '127.0.0.1', port = 0): Promise<{ port: number; open: () => number }> {
  let open = 0;
  const server = createServer((socket) => {
    open += 1;
    socket.on('error', () => undefined).on('close', () => (open -= 1));
    socket.resume();
  });
  await new Promise<void>((resolve) => {
    server.listen(port, host, resolve);
  });
  onTestFinished(() => void server.close());
  return { port: (server.address() as AddressInfo).port, open: () => open };
}

const options = { clock: systemClock };

describe('dialling', () => {
  it('returns a connection that the caller owns', async () => {
    const { port, open } = await listener();
    const socket = await dialTcp({ host: '127.0.0.1', port }, options);
    expect(socket).toMatchObject({ remoteAddress: '127.0.0.1', remotePort: port, destroyed: false });
    socket.destroy();
    await eventually('it to be closed', () => open() === 0);
  });

  it("rejects with the system's error when nothing listens there", async () => {
    await expect(dialTcp({ host: '127.0.0.1', port: 1 }, options)).rejects.toMatchObject({ code: 'ECONNREFUSED' });
  });

  it.runIf(IS_LINUX)('skips addresses that refuse or do not answer, and leaves no attempt open', async () => {
    const silent = await silentAddress('127.0.0.2');
    onTestFinished(silent.stop);
    const { port, open } = await listener('127.0.0.4', silent.port);
    names.set('db', () => Promise.resolve(['127.0.0.2', '127.0.0.3', '127.0.0.2', '127.0.0.2', '127.0.0.4']));
    const before = openSockets();
    const socket = await dialTcp({ host: 'db', port }, options);
    expect(socket.remoteAddress).toBe('127.0.0.4');
    socket.destroy();
    await eventually('all to be closed', () => open() === 0 && openSockets() <= before);
  });

  it.runIf(IS_LINUX)('reports an address that does not answer after the time limit of an attempt', async () => {
    const silent = await silentAddress('127.0.0.2');
    onTestFinished(silent.stop);
    const dialled = dialTcp({ host: '127.0.0.2', port: silent.port }, { ...options, attemptMillis: 100 });
    await expect(dialled).rejects.toBeInstanceOf(DialTimeout);
  });

  it.runIf(IS_LINUX)('takes a connection that has opened while the process stood still', async () => {
    const { port } = await listener();
    const clock = new ManualClock();
    // A timer's callback comes before the loop polls its sockets.
    await new Promise((resolve) => setTimeout(resolve));
    const dialled = dialAddresses(['127.0.0.1'], port, { clock });
    clock.jump(5_000);
    expect((await dialled).destroy().destroyed).toBe(true);
  });

  it('does not count the time of name resolution', async () => {
    const { port } = await listener();
    const clock = new ManualClock();
    names.set('slow', async () => {
      clock.advance(300);
      await new Promise(setImmediate);
      return ['127.0.0.1'];
    });
    const socket = await dialTcp({ host: 'slow', port }, { clock, attemptMillis: 100 });
    expect(socket.remotePort).toBe(port);
    socket.destroy();
  });

  it("rejects with the signal's reason during name resolution, and resolves a name once at a time", async () => {
    let asked = 0;
    let answer: (addresses: readonly string[]) => void = () => undefined;
    names.set('stuck', () => {
      asked += 1;
      return new Promise((resolve) => (answer = resolve));
    });
    const { port } = await listener();
    for (let times = 0; times < 3; times++) {
      const controller = new AbortController();
      const dialled = dialTcp({ host: 'stuck', port }, { ...options, signal: controller.signal });
      controller.abort(new Error('enough'));
      await expect(dialled).rejects.toThrow('enough');
    }
    const last = dialTcp({ host: 'stuck', port }, options);
    answer(['127.0.0.1']);
    (await last).destroy();
    expect(asked).toBe(1);
  });

  it.runIf(IS_LINUX)("rejects with the signal's reason while it connects", async () => {
    const silent = await silentAddress('127.0.0.2');
    onTestFinished(silent.stop);
    const controller = new AbortController();
    const dialled = dialTcp({ host: '127.0.0.2', port: silent.port }, { ...options, signal: controller.signal });
    setImmediate(() => {
      controller.abort(new Error('enough'));
    });
    await expect(dialled).rejects.toThrow('enough');
  });
});

describe('a lookup', () => {
  /** The name resolves to 127.0.0.1 once. Its next lookup hangs until the test answers it. */
  async function hanging(host: string) {
    const clock = new ManualClock();
    names.set(host, () => Promise.resolve(['127.0.0.1']));
    await resolveHost(host, { clock });
    const answer = Promise.withResolvers<readonly string[]>();
    names.set(host, () => answer.promise);
    return { clock, answer };
  }

  it.each([
    { mayFallBack: false, millis: 10_000, expected: { message: 'the name has not been resolved yet' } },
    { mayFallBack: true, millis: 500, expected: { addresses: ['127.0.0.1'] } },
  ])('that hangs ends after $millis ms', async ({ mayFallBack, millis, expected }) => {
    const { clock } = await hanging(`hangs-${millis}`);
    const outcome = resolveHost(`hangs-${millis}`, { clock }, mayFallBack).catch((error: unknown) => error);
    clock.advance(millis - 1);
    expect(await Promise.race([outcome, new Promise((resolve) => setImmediate(resolve, 'waits'))])).toBe('waits');
    clock.advance(1);
    expect(await outcome).toMatchObject(expected);
  });

  it('that answers late is remembered', async () => {
    const { clock, answer } = await hanging('late');
    const first = resolveHost('late', { clock }, true);
    clock.advance(500);
    await first;
    answer.resolve(['127.0.0.2']);
    await new Promise(setImmediate);
    names.set('late', () => Promise.reject(new Error('no DNS')));
    expect(await resolveHost('late', { clock }, true)).toMatchObject({ addresses: ['127.0.0.2'] });
  });

  it('is remembered for the newest 256 names', async () => {
    for (let at = 0; at <= 256; at++) {
      names.set(`many-${at}`, () => Promise.resolve(['127.0.0.1']));
      await resolveHost(`many-${at}`, options);
      names.set(`many-${at}`, () => Promise.reject(new Error('no DNS')));
    }
    await expect(resolveHost('many-0', options, true)).rejects.toThrow('no DNS');
    expect(await resolveHost('many-1', options, true)).toMatchObject({ addresses: ['127.0.0.1'] });
  });

  it('that fails is the reported cause if the last known address fails too', async () => {
    const { answer } = await hanging('gone');
    const dialled = dialTcp({ host: 'gone', port: 1 }, options, true);
    answer.reject(new Error('no DNS'));
    await expect(dialled).rejects.toThrow('no DNS');
  });
});

describe('the order of addresses', () => {
  it('alternates between address families', () => {
    expect(interleaved(['::1', '::2', '::3', '10.0.0.1'])).toEqual(['::1', '10.0.0.1', '::2', '::3']);
    expect(interleaved(['10.0.0.1', '10.0.0.2'])).toEqual(['10.0.0.1', '10.0.0.2']);
    expect(interleaved([])).toEqual([]);
  });
});
