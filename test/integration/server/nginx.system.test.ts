// gRPC behind nginx, with the configuration of the manual.
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { connect } from 'node:http2';
import { expect, it, onTestFinished } from 'vitest';
import { GraveyarClient } from '../../../src/client/index.ts';
import { startPair } from '../../support/cluster/local-servers.ts';
import { startNginx } from '../../support/page/nginx.ts';
import { freePorts } from '../../support/processes/free-ports.ts';
import { testTls } from '../../support/test-certificate.ts';

const EXAMPLE = readFileSync(new URL('../../../docs/operating/nginx/grpc.conf', import.meta.url), 'utf8');
const credentials = { username: 'admin', password: 'correct horse' };

it('the example carries bursts of appends and a subscription, and reports the true address', async () => {
  const [server] = await startPair((member) => ({
    authentication: 'true',
    adminPasswordFile: member.file('password', credentials.password),
    trustedProxies: '127.0.0.1',
    electionTimeout: '2s',
  }));
  const [port] = await freePorts(1);
  const address = `127.0.0.1:${port}`;
  await startNginx(EXAMPLE.replace(':4000', `:${server.flags['port']}`).replace('listen 443', `listen ${address}`));

  using client = new GraveyarClient(address, { tls: { ca: testTls.cert }, credentials, discover: false });
  const events = [{ type: 'noted', data: { text: 'x'.repeat(10_000) } }];
  await client.append('a', events);
  const session = client.session();
  // Each burst is twice nginx's default limit.
  for (const writer of [client, session]) {
    await Promise.all(Array.from({ length: 200 }, () => writer.append('a', events)));
  }
  await session.close();
  let count = 0;
  for await (const { revision } of client.subscribe({ stream: 'a' })) {
    expect(revision).toBe(count++);
    if (revision === 400) break;
  }

  const options = { ca: testTls.cert, localAddress: '127.0.0.7' };
  const stranger = connect(`https://${address}`, options);
  onTestFinished(() => stranger.destroy());
  const call = stranger.request({
    ':method': 'POST',
    ':path': '/graveyar.v1.EventStore/AppendEvent',
    'content-type': 'application/grpc',
    authorization: `Basic ${btoa('admin:wrong')}`,
    'x-forwarded-for': '203.0.113.9',
  });
  await once(call.end().resume(), 'response');
  await expect.poll(() => server.log).toContain('"address":"127.0.0.7"');
  expect(server.log).not.toContain('203.0.113.9');
});
