// Connections to the server: their limit, TLS, and the end of the server.
import { once } from 'node:events';
import { connect } from 'node:net';
import { describe, expect, it } from 'vitest';
import { GraveyarClient } from '../../../src/client/index.ts';
import type { GraveyarError } from '../../../src/client/index.ts';
import { StoreError } from '../../../src/domain/errors.ts';
import { noCallObserver } from '../../../src/runtime/telemetry/call-observer.ts';
import { APPEND_REQUEST } from '../../support/grpc/append-message.ts';
import { eventually } from '../../support/eventually.ts';
import { startService } from '../../support/grpc/grpc-service.ts';
import { serviceOfTest } from '../../support/grpc/service-of-test.ts';
import { holdingPipeline } from '../../support/pipeline/scripted-pipeline.ts';
import { fixedTls } from '../../support/net/fixed-tls.ts';
import { clusterCertificates } from '../../support/processes/cluster-certificates.ts';
import { testTls } from '../../support/test-certificate.ts';
import { runningClock } from '../../support/running-clock.ts';

describe('connections', () => {
  it('beyond the limit are refused and counted; idle connections are closed first, active ones are kept', async () => {
    let refused = 0;
    const observer = {
      ...noCallObserver,
      connectionRefused: () => {
        refused++;
      },
    };
    const { port, client } = await serviceOfTest({ connectionsMax: 2, observer });
    const [first, second] = [client(), client()];
    await first.append('s', [{ type: 't' }]);
    const silent = connect(port, '127.0.0.1');
    await once(silent, 'connect');
    const closed = once(silent, 'close');
    silent.resume();
    await second.append('s', [{ type: 't' }]);
    await closed;
    // The SDK first tests an address with a separate connection, which may be the next one to be
    // closed.
    expect(refused).toBeGreaterThan(0);
    const before = refused;
    const third = connect(port, '127.0.0.1');
    third.on('error', () => undefined);
    await once(third, 'close');
    expect(refused).toBe(before + 1);
    await Promise.all([first, second].map((each) => each.append('s', [{ type: 't' }])));
  });

  it('without HTTP/2 do not affect the others', async () => {
    const { port, client, server } = await serviceOfTest();
    const stranger = connect(port, '127.0.0.1');
    stranger.on('error', () => undefined);
    stranger.resume();
    stranger.write('GET / HTTP/1.1\r\n\r\n');
    await new Promise((resolve) => stranger.once('close', resolve));
    await client().append('s', [{ type: 't' }]);
    expect(server.liveCalls).toBe(0);
  });

  it('support TLS, optionally with client certificates', async () => {
    const { cert, key } = testTls;
    const running = await serviceOfTest({ tls: fixedTls({ cert, key, ca: cert }) });
    const trusted = new GraveyarClient(`localhost:${running.port}`, { tls: { ca: cert, cert, key } });
    expect(await trusted.append('s', [{ type: 't' }])).toMatchObject({ firstPosition: 0 });
    // The error explains why no attempt succeeded, whichever attempt the deadline ends.
    const options = { deadlineMillis: 2_000 };
    const withoutCertificate = new GraveyarClient(`localhost:${running.port}`, { tls: { ca: cert }, ...options });
    await expect(withoutCertificate.append('s', [{ type: 't' }])).rejects.toThrow(
      /cannot reach .*the server requires a client certificate/,
    );
    await expect(running.client(options).append('s', [{ type: 't' }])).rejects.toThrow(
      /cannot reach .*it may require TLS/,
    );
    trusted.close();
    withoutCertificate.close();
  });

  it('verify `serverName` instead of the address', async () => {
    const { cert, key } = testTls;
    const { port } = await serviceOfTest({ tls: fixedTls({ cert, key, ca: null }) });
    const named = (serverName: string): GraveyarClient =>
      new GraveyarClient(`127.0.0.1:${port}`, {
        tls: { ca: cert, serverName },
        connectMillis: 1_000,
        clock: runningClock(),
      });
    const [right, wrong] = [named('localhost'), named('elsewhere.test')];
    expect(await right.append('s', [{ type: 't' }])).toMatchObject({ firstPosition: 0 });
    await expect(wrong.append('s', [{ type: 't' }])).rejects.toThrow(/cannot reach .*altnames/);
    right.close();
    wrong.close();
  });

  it('to 127.0.0.1 accept a certificate for localhost, as port forwarding needs', async () => {
    const { server } = clusterCertificates;
    const [cert, key] = [Buffer.from(server['tls.crt']), Buffer.from(server['tls.key'])];
    const { port } = await serviceOfTest({ tls: fixedTls({ cert, key, ca: null }) });
    const tls = { ca: Buffer.from(server['ca.crt']) };
    const forwarded = new GraveyarClient(`127.0.0.1:${port}`, { tls });
    const other = new GraveyarClient(`127.0.0.1:${port}`, {
      tls: { ...tls, serverName: '127.0.0.2' },
      deadlineMillis: 1_000,
    });
    expect(await forwarded.append('s', [{ type: 't' }])).toMatchObject({ firstPosition: 0 });
    await expect(other.append('s', [{ type: 't' }])).rejects.toThrow(/cannot reach .*altnames/);
    forwarded.close();
    other.close();
  });

  it('cannot be accepted on a port that is in use', async () => {
    const { port } = await serviceOfTest();
    await expect(startService({ port })).rejects.toMatchObject({ code: 'EADDRINUSE' });
  });
});

describe('a shutdown', () => {
  it('finishes calls in progress, ends subscriptions and refuses new connections', async () => {
    const { pipeline, held } = holdingPipeline();
    let subscribed = false;
    const { raw, server, port } = await serviceOfTest({
      pipeline: {
        ...pipeline,
        async *subscribe(_target, signal) {
          subscribed = true;
          yield { kind: 'confirmed', subscriptionId: 'x', nextPosition: 0 };
          await new Promise((resolve) => {
            signal.addEventListener('abort', resolve, { once: true });
          });
          throw signal.reason;
        },
      },
    });
    const answer = raw().unary('AppendEvent', APPEND_REQUEST);
    const subscription = raw().streaming('Subscribe', Buffer.of(0x12, 0));
    await eventually('both to arrive', () => held.length === 1 && subscribed);
    const stopped = server.stop(10_000);
    expect(await subscription).toMatchObject({ code: 14, info: { code: 'NOT_SERVING', retryable: true } });
    const refused = connect(port, '127.0.0.1');
    await new Promise((resolve) => refused.once('error', resolve));
    held[0]?.succeed(5);
    expect(Buffer.isBuffer(await answer)).toBe(true);
    await stopped;
    expect(server.liveCalls).toBe(0);
  });

  it('aborts calls that exceed the grace period', async () => {
    const { pipeline, held } = holdingPipeline();
    const { client, server } = await serviceOfTest({ pipeline });
    const clock = runningClock();
    const appended = client({ clock, deadlineMillis: 60_000 }).append('s', [{ type: 't' }]);
    await eventually('the append to arrive', () => held.length === 1);
    const outcome = appended.catch((error: unknown) => error);
    await server.stop(50);
    // The client retries until its deadline.
    clock.advance(60_000);
    expect(['UNAVAILABLE', 'DEADLINE_EXCEEDED']).toContain(((await outcome) as GraveyarError).code);
    await eventually('the call to end', () => server.liveCalls === 0);
    expect(held[0]?.signal.reason).toBeInstanceOf(StoreError);
  });
});
