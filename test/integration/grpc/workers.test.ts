// What only a server with workers can get wrong: limits over all workers together, and workers
// that fail. The other suites run with workers too; see `test/support/workers.ts`.
import { once } from 'node:events';
import { connect } from 'node:http2';
import type { ClientHttp2Session, SecureClientSessionOptions } from 'node:http2';
import type { TLSSocket } from 'node:tls';
import { BroadcastChannel } from 'node:worker_threads';
import { describe, expect, it, onTestFinished } from 'vitest';
import { createAuthority, issueCertificate } from '../../../src/runtime/certificates/issue-certificate.ts';
import type { GrpcServerOptions } from '../../../src/grpc/grpc-server.ts';
import type { ServerMemory } from '../../../src/grpc/calls/limits/server-memory.ts';
import { PING_MILLIS, UNANSWERED_PINGS_MAX } from '../../../src/grpc/workers/worker-thread.ts';
import { defined } from '../../../src/lib/assert.ts';
import { ByteBudget } from '../../../src/lib/flow/byte-budget.ts';
import type { TlsMaterial } from '../../../src/runtime/net/tls/tls-source.ts';
import { planWorkers } from '../../../src/server/worker-plan.ts';
import { eventually } from '../../support/eventually.ts';
import { framed } from '../../support/grpc/framed.ts';
import { listed, openSession } from '../../support/grpc/raw-session.ts';
import { connectRaw, RawStream } from '../../support/grpc/raw-stream.ts';
import { serviceOfTest } from '../../support/grpc/service-of-test.ts';
import { ManualClock } from '../../support/manual-clock.ts';
import { holdingPipeline } from '../../support/pipeline/scripted-pipeline.ts';
import { testTls } from '../../support/test-certificate.ts';
import { AppendSessionRequest } from '../../../src/wire/gen/graveyar/v1/event_store.ts';

const KiB = 1024;
const RESOURCE_EXHAUSTED = 8;
const two = defined(planWorkers({ workers: 2, garbage: 256 * KiB * KiB }), 'a plan');
const one = { ...two, count: 1 };

function memoryOf(bytes: number, callsMax = 100): ServerMemory {
  const [requests, responses] = [new ByteBudget('requests', bytes), new ByteBudget('responses', bytes)];
  return { requests, responses, requestBytesMax: KiB * KiB, callsMax };
}

/** Consecutive connections go to different workers. */
async function connection(address: string): Promise<ClientHttp2Session> {
  const session = await connectRaw(address);
  onTestFinished(() => session.destroy());
  return session;
}

function subscribe(session: ClientHttp2Session): RawStream {
  const call = new RawStream(session, 'Subscribe');
  call.stream.end(framed(Buffer.of(0x12, 0)));
  return call;
}

/** Announces a request of this size, and sends only its beginning. */
function announce(session: ClientHttp2Session, bytes: number): RawStream {
  const call = new RawStream(session, 'AppendEvent');
  call.stream.write(framed(Buffer.alloc(bytes)).subarray(0, 100));
  return call;
}

describe('all workers together', () => {
  it('have one limit on calls and one on connections', async () => {
    const { address, server } = await serviceOfTest({ workers: two, memory: memoryOf(KiB, 6), connectionsMax: 2 });
    const sessions = [await connection(address), await connection(address)] as const;
    for (const session of [...sessions, ...sessions, ...sessions]) subscribe(session);
    await eventually('all places to be taken', () => server.liveCalls === 6);
    for (const session of sessions) expect(await subscribe(session).status).toMatchObject({ code: RESOURCE_EXHAUSTED });
    const third = await connection(address);
    await eventually('the third connection to be refused', () => third.destroyed);
    sessions[0].destroy();
    await eventually('its calls to end', () => server.liveCalls === 3);
    await eventually('its place to be free', async () => {
      const { stream, status } = subscribe(await connection(address));
      return Promise.race([
        once(stream, 'data').then(
          () => true,
          () => false,
        ),
        status.then(() => false),
      ]);
    });
    expect(server.liveCalls).toBe(4);
  });

  it('have one account for requests, and a slow request gives way to one in another worker', async () => {
    const memory = memoryOf(1_000 * KiB);
    const { requests } = memory;
    const { address } = await serviceOfTest({ workers: two, memory });
    const sessions = [await connection(address), await connection(address)] as const;
    const slow = announce(sessions[0], 400 * KiB);
    await eventually('the slow one to be counted', () => requests.used === 800 * KiB);
    const next = announce(sessions[1], 300 * KiB);
    const { code, message } = await slow.status;
    expect([code, message]).toEqual([RESOURCE_EXHAUSTED, expect.stringContaining('slowly')]);
    await eventually('the next one to be counted', () => requests.used === 600 * KiB);
    next.stream.destroy();
    await eventually('all memory to be released', () => requests.used === 0);
  });
});

describe('a worker', () => {
  it.each([10, 400])('gives up %i KiB that it has read ahead when another request needs the memory', async (size) => {
    const memory = memoryOf((600 + size) * KiB);
    const { pipeline, held } = holdingPipeline();
    const service = await serviceOfTest({ workers: one, memory, pipeline });
    const full = openSession(service);
    const appends = Array.from({ length: 1_024 }, (_, index) => listed(index + 1));
    expect(AppendSessionRequest.encode({ correlationId: 0, append: undefined, appends }).finish().length).toBeLessThan(
      63 * KiB,
    );
    full.askAll(appends);
    full.ask(2_000, 's', size * KiB);
    await eventually('both to arrive', () => held.length === 1_024 && memory.requests.used > 2 * size * KiB);
    announce(await connection(service.address), 300 * KiB);
    expect(await full.ended).toMatchObject({ code: RESOURCE_EXHAUSTED });
    await eventually('the other request to be counted', () => memory.requests.used === 600 * KiB);
  });

  it('uses new certificates, and closes a connection when its certificate expires', async () => {
    const period = { from: new Date(Date.now() - 60_000), until: new Date(Date.now() + 3_600_000) };
    const authority = createAuthority({ name: 'ours', ...period });
    const listeners: (() => void)[] = [];
    const tls = {
      current: { ...testTls, ca: Buffer.from(authority.certificate) } as TlsMaterial,
      onChange: (listener: () => void) => (listeners.push(listener), () => undefined),
    };
    const { port } = await serviceOfTest({ workers: one, tls });
    const renewed = issueCertificate(authority, { name: 'new', hosts: ['127.0.0.1'], purposes: ['server'], ...period });
    tls.current = { ...tls.current, cert: Buffer.from(renewed.certificate), key: Buffer.from(renewed.key) };
    for (const listener of listeners) listener();
    const until = new Date(Date.now() + 6_000);
    const ann = issueCertificate(authority, { name: 'ann', hosts: [], purposes: ['client'], ...period, until });
    const own: SecureClientSessionOptions = { cert: ann.certificate, key: ann.key, ca: authority.certificate };
    const session = connect(`https://127.0.0.1:${port}`, own);
    await once(session, 'remoteSettings');
    expect((session.socket as TLSSocket).getPeerCertificate().subject.CN).toBe('new');
    await once(session, 'close');
    expect(Date.now()).toBeGreaterThan(until.getTime() - 1_100);
  });
});

describe('a worker that fails', () => {
  async function startFailing(options: Partial<GrpcServerOptions> = {}) {
    const entry = new URL('../../support/grpc/failing-worker.ts', import.meta.url);
    const channel = new BroadcastChannel('failing-worker');
    onTestFinished(() => channel.close());
    const service = await serviceOfTest({ workers: { ...one, entry }, ...options });
    const fail = (how: string): Promise<unknown> =>
      new Promise((resolve) => {
        channel.onmessage = resolve;
        channel.postMessage(how);
      });
    return { service, fail, reported: () => service.fatal.map(({ message }) => message) };
  }

  it.each([
    ['throw', 'the thread worker-1 has failed: Error: a planted failure'],
    ['exit', 'the thread worker-1 has exited with code 3'],
  ])('by %s is fatal', async (how, message) => {
    const { fail, reported } = await startFailing();
    await fail(how);
    await expect.poll(reported).toEqual([message]);
  });

  it('by hanging is fatal after a minute; one that answers is not', async () => {
    const clock = new ManualClock();
    const { service, fail, reported } = await startFailing({ clock });
    const client = service.client();
    clock.advance(UNANSWERED_PINGS_MAX * PING_MILLIS);
    await client.append('s', [{ type: 't' }]);
    await fail('hang');
    clock.advance(UNANSWERED_PINGS_MAX * PING_MILLIS);
    expect(reported()).toEqual([]);
    clock.advance(PING_MILLIS);
    expect(reported()).toEqual(['the thread worker-1 does not respond']);
  });

  it('at its start makes the start fail', async () => {
    const entry = new URL('missing-worker.ts', import.meta.url);
    await expect(serviceOfTest({ workers: { ...two, entry } })).rejects.toThrow(/worker-\d has failed/);
  });
});
