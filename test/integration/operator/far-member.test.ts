// With its default settings, the operator reaches a member at a round trip of 400 ms.
import { once } from 'node:events';
import { writeFileSync } from 'node:fs';
import { connect, createServer } from 'node:net';
import type { AddressInfo, Socket } from 'node:net';
import { expect, it, onTestFinished } from 'vitest';
import { MemberPool } from '../../../operator/observe/members/member-pool.ts';
import { queryMembers } from '../../../operator/observe/members/query-members.ts';
import { loadOperatorSettings } from '../../../operator/settings.ts';
import { startServerProcess } from '../../support/processes/server-process.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { testTls } from '../../support/test-certificate.ts';

/** This includes 100 ms of jitter. */
const ROUND_TRIP_MILLIS = 500;

function forward(from: Socket, to: Socket): void {
  from.on('data', (chunk) => setTimeout(() => to.write(chunk), ROUND_TRIP_MILLIS / 2));
  from.on('error', () => to.destroy()).on('close', () => to.destroy());
}

/** Returns the address of a proxy that delays all bytes. */
async function farFrom(address: string): Promise<string> {
  const proxy = createServer((client) => {
    const member = connect(Number(address.split(':')[1]), '127.0.0.1');
    forward(member, client);
    forward(client.pause(), member);
    // On loopback, the handshake of TCP takes no time.
    setTimeout(() => client.resume(), ROUND_TRIP_MILLIS);
  });
  await once(proxy.listen(0, '127.0.0.1'), 'listening');
  onTestFinished(() => void proxy.close());
  return `127.0.0.1:${(proxy.address() as AddressInfo).port}`;
}

it('the first query, which opens a connection with TLS, gets its answer in time', async () => {
  const { path, remove } = await temporaryDirectory();
  writeFileSync(`${path}/cert`, testTls.cert);
  writeFileSync(`${path}/key`, testTls.key);
  const flags = ['--tls-certificate', `${path}/cert`, '--tls-key', `${path}/key`];
  const server = await startServerProcess({ dataDirectory: `${path}/data`, flags });
  onTestFinished(() => server.stop().then(remove));
  const { memberTimeout } = loadOperatorSettings({}, {});
  const pool = new MemberPool(memberTimeout);
  onTestFinished(() => pool.close());
  const ask = async (address: string, deadlineMillis: number): Promise<unknown> => {
    const tls = { tls: { ca: testTls.cert }, token: null, version: '1' };
    const targets = new Map([['node-1', { podUid: address, address, serverName: 'localhost', tls }]]);
    const limits = { signal: new AbortController().signal, deadlineMillis };
    return (await queryMembers(pool, 'shop/store', targets, limits)).get('node-1');
  };
  // This query bears the costs of cold code, which are high on a busy machine.
  expect(await ask(server.address, 60_000)).toMatchObject({ kind: 'member' });
  expect(await ask(await farFrom(server.address), memberTimeout)).toMatchObject({ kind: 'member' });
});
