// Two members behind a proxy. The test is the proxy: it adds the header to its requests.
import { once } from 'node:events';
import { connect } from 'node:http2';
import type { IncomingHttpHeaders } from 'node:http2';
import { status as Code } from '@grpc/grpc-js';
import { expect, it, onTestFinished } from 'vitest';
import { startPair } from '../../support/cluster/local-servers.ts';
import type { Flags, LocalServer } from '../../support/cluster/local-servers.ts';

const PASSWORD = 'correct horse';

function start(flags: Flags): Promise<[LocalServer, LocalServer]> {
  return startPair((server) => ({
    authentication: 'true',
    adminPasswordFile: server.file('password', PASSWORD),
    webHosts: 'ops.example.com',
    electionTimeout: '2s',
    workers: server.flags['name'] === 'a' ? '1' : '0',
    ...flags,
  }));
}

function headersOf(client: string, password: string): Record<string, string> {
  return { 'x-forwarded-for': client, authorization: `Basic ${btoa(`admin:${password}`)}` };
}

/** Only the leader creates sign-in tokens, so a follower forwards this call. */
async function signIn({ flags }: LocalServer, client: string, password: string): Promise<string> {
  const url = `http://127.0.0.1:${flags['metricsPort']}/api/v1/sign-in`;
  const response = await fetch(url, { method: 'POST', body: '{}', headers: headersOf(client, password) });
  return `${response.status} ${await response.text()}`;
}

it('audits the clients of a trusted proxy, and lets them sign in while another one must wait', async () => {
  const pair = await start({ trustedProxies: '127.0.0.0/8' });
  for (const server of pair) {
    let guesses = 0;
    // The client claims another address each time. The proxy appends the true one.
    const guess = () => signIn(server, `198.51.100.${++guesses % 256}, 192.0.2.1`, `wrong ${guesses}`);
    await expect.poll(guess).toContain('too many logins');
    expect(await signIn(server, '192.0.2.2', PASSWORD)).toMatch(/^200/);
    expect(server.log).toContain('"address":"192.0.2.1"');
    expect(server.log).not.toContain('198.51.100.');

    const session = connect(`http://127.0.0.1:${server.flags['port']}`);
    onTestFinished(() => session.destroy());
    for (const client of ['192.0.2.3', '192.0.2.4']) {
      const call = session.request({
        ':method': 'POST',
        ':path': '/graveyar.v1.EventStore/AppendEvent',
        'content-type': 'application/grpc',
        ...headersOf('', 'wrong'),
        // A character that gRPC forbids must not hide what the proxy has added.
        'x-forwarded-for': ['é', client],
      });
      const [headers] = (await once(call.end().resume(), 'response')) as [IncomingHttpHeaders];
      expect(headers['grpc-status']).toBe(String(Code.UNAUTHENTICATED));
      expect(server.log).toContain(`"address":"${client}"`);
    }
  }
  expect(pair.map(({ log }) => log).join()).toContain('"client":"192.0.2.2"');
});

it('ignores the header of anybody else, and says so when a login fails', async () => {
  const [server] = await start({ workers: '0' });
  await expect.poll(() => signIn(server, '192.0.2.1', 'wrong')).toMatch(/^401/);
  expect(server.log).toContain('--trusted-proxies');
  expect(server.log).not.toContain('192.0.2.1');
});
