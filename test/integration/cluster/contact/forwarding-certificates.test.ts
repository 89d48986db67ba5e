// Writes at a follower, when the port for clients requires certificates.
import type { IncomingMessage } from 'node:http';
import { request } from 'node:https';
import { text } from 'node:stream/consumers';
import { expect, it, onTestFinished } from 'vitest';
import type { Issued } from '../../../../src/runtime/certificates/issue-certificate.ts';
import { LeaderConnections } from '../../../../src/grpc/calls/leader-connections.ts';
import { systemClock } from '../../../../src/lib/clock.ts';
import { server as startLeader } from '../../../support/grpc/elected-servers.ts';
import { fixedTls } from '../../../support/net/fixed-tls.ts';
import { testTls } from '../../../support/test-certificate.ts';
import { issue, loggerInto, newAuthority, startPair } from '../../../support/cluster/local-servers.ts';
import type { Flags, LocalServer } from '../../../support/cluster/local-servers.ts';

const ours = newAuthority('ours');
const theirs = newAuthority('theirs');
const member = (server: LocalServer): Flags => server.tls(ours, issue(ours, ['server', 'client']));

/** Appends over HTTP, which follows no redirection. Resolves with `ok`, or with the refusal. */
async function append({ flags }: LocalServer, { certificate: cert, key }: Issued): Promise<string> {
  const url = `https://127.0.0.1:${flags['metricsPort']}/api/v1/streams/s/events`;
  const options = { method: 'POST', agent: false, ca: [ours.certificate, theirs.certificate], cert, key };
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    request(url, options, resolve).on('error', reject).end('{"events":[{"type":"noted"}]}');
  });
  const body = await text(response);
  return response.statusCode === 200 ? 'ok' : body;
}

function appendAtAll(servers: readonly LocalServer[]): Promise<string[]> {
  return Promise.all(servers.map((server) => append(server, issue(ours, ['client']))));
}

it('work after a renewal without clientAuth', async () => {
  const pair = await startPair(member);
  for (const server of pair) {
    server.tls(ours, issue(ours, ['server']));
    await server.reload();
    expect(server.log).toContain('reloaded the TLS certificate');
  }
  expect(await appendAtAll(pair)).toEqual(['ok', 'ok']);
  expect(pair[0].log).toContain('--peer-tls-certificate');
});

it("work when the port's certificate has another authority than the certificates of clients", async () => {
  const { certificate, key } = issue(theirs, ['server', 'client']);
  const pair = await startPair((server) => ({
    ...member(server),
    tlsCertificate: server.file('public.crt', certificate),
    tlsKey: server.file('public.key', key),
    tlsAuthority: server.file('public-ca.crt', theirs.certificate),
  }));
  expect(await appendAtAll(pair)).toEqual(['ok', 'ok']);
});

it('are reported as impossible if no certificate fits, and members do not become clients', async () => {
  const [a] = await startPair((server) => ({
    ...member(server),
    tlsClientAuthority: server.file('clients.crt', theirs.certificate),
  }));
  expect(await a.readyz()).toMatch(/^ok; .*cannot forward.*--tls-client-authority/);
  expect(a.log).toContain('cannot forward');
  await expect(append(a, issue(ours, ['server', 'client']))).rejects.toThrow(/alert|socket hang up|ECONNRESET|EPIPE/);
});

it('name the leader and the reason to a user who signs in by certificate', async () => {
  const pair = await startPair((server) => ({
    ...member(server),
    authentication: 'true',
    adminPasswordFile: server.file('password', 'a long password'),
  }));
  const ports = pair.map(({ flags }) => flags['port']).join('|');
  const refusal = new RegExp(`at 127.0.0.1:(${ports}); .*signs in by certificate`);
  // The leader creates the user soon after it is ready.
  await expect.poll(async () => (await appendAtAll(pair)).sort()).toEqual(['ok', expect.stringMatching(refusal)]);
});

it('log the cause when the follower cannot connect to the leader', async () => {
  const { address } = await startLeader(undefined, { tls: fixedTls({ ...testTls, ca: null }) });
  const lines: string[] = [];
  const tls = fixedTls({ ...testTls, ca: Buffer.from(ours.certificate) });
  const connections = new LeaderConnections(tls, systemClock, loggerInto(lines));
  onTestFinished(() => connections.close());
  expect(await connections.reach(address, 30_000)).toBeNull();
  expect(lines.join()).toMatch(/cannot forward calls to the leader.*self-signed certificate/);
});
