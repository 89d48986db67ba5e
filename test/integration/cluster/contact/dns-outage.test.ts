// While lookups fail or hang, clients and members use the last known address of a name, but only
// if it still leads to the same store.
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import { Worker } from 'node:worker_threads';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import type { Issued } from '../../../../src/runtime/certificates/issue-certificate.ts';
import { Endpoints } from '../../../../src/client/connection/endpoints.ts';
import { GraveyarClient } from '../../../../src/client/index.ts';
import type { ClientOptions } from '../../../../src/client/index.ts';
import { LeaderConnections } from '../../../../src/grpc/calls/leader-connections.ts';
import { systemClock } from '../../../../src/lib/clock.ts';
import type { ClusterStatus } from '../../../../src/storage/ports/cluster-admin.ts';
import { silentLogger } from '../../../../src/runtime/telemetry/logger.ts';
import { issue, newAuthority, startLocal } from '../../../support/cluster/local-servers.ts';
import type { Flags, LocalServer } from '../../../support/cluster/local-servers.ts';
import { eventually } from '../../../support/eventually.ts';
import { startService } from '../../../support/grpc/grpc-service.ts';
import { resolveNamesWith } from '../../../support/net/fake-resolver.ts';
import { freePorts } from '../../../support/processes/free-ports.ts';

const OUTAGES = ['fail', 'hang'] as const;
const EVENT = [{ type: 't' }];

/** Resolves every name to `address`, except during an outage. */
function startDns() {
  const dns = { address: '127.0.0.1', answered: new Set<string>(), begin, end };
  let outage: (typeof OUTAGES)[number] | null = null;
  let ended = Promise.withResolvers<undefined>();
  function begin(kind: (typeof OUTAGES)[number]): void {
    [outage, ended] = [kind, Promise.withResolvers<undefined>()];
  }
  function end(): void {
    outage = null;
    ended.resolve(undefined);
  }
  resolveNamesWith(async (name) => {
    if (outage === 'fail') throw Object.assign(new Error('no DNS'), { code: 'EAI_AGAIN' });
    if (outage === 'hang') await ended.promise;
    dns.answered.add(name);
    return [dns.address];
  });
  onTestFinished(end);
  return dns;
}

/** Answers are remembered by the process, so each test has names of its own. */
const newName = (): string => `n${randomUUID().slice(0, 8)}.test`;

/** Returns the flags of a server with a certificate for `host`. */
function certify(server: LocalServer, authority: Issued, host: string): Flags {
  const { certificate, key } = issue(authority, ['server'], [host, '127.0.0.1']);
  return { tlsCertificate: server.file('tls.crt', certificate), tlsKey: server.file('tls.key', key) };
}

/** Resolves once the client has appended, and has learnt the cluster's id. */
async function connected(address: string, options: ClientOptions = {}): Promise<GraveyarClient> {
  const learn = vi.spyOn(Endpoints.prototype, 'learn');
  const client = new GraveyarClient(address, { discover: false, ...options });
  onTestFinished(() => client.close());
  await client.append('s', EVENT);
  await eventually('a listing', () => learn.mock.calls.length > 0).finally(() => learn.mockRestore());
  return client;
}

/** Returns a function that appends with a client that can resolve only its first name. */
function startClient(address: string, outage: string): () => Promise<unknown> {
  const worker = new Worker(new URL('../../../support/net/client-without-dns.ts', import.meta.url), {
    workerData: { address, outage },
  });
  onTestFinished(() => worker.terminate().then(() => undefined));
  return async (): Promise<unknown> => {
    worker.postMessage(randomUUID());
    return (await once(worker, 'message'))[0];
  };
}

it.each(OUTAGES)('appends go on through a change of leader and a restart while lookups %s', async (outage) => {
  const dns = startDns();
  const [domain, ports] = [newName(), await freePorts(3)];
  const initialMembers = ['a', 'b', 'c'].map((name, at) => `${name}=${name}.peers.${domain}:${ports[at]}`).join();
  const start = (name: string) =>
    startLocal({ name, initialMembers, peerHost: '127.0.0.1' }, ({ flags }) => ({
      advertiseClient: `${name}.${domain}:${flags['port']}`,
    }));
  const [a, b, c] = await Promise.all([start('a'), start('b'), start('c')]);
  await Promise.all([a, b, c].map((server) => server.ready()));
  const lead = async (server: LocalServer): Promise<void> => {
    const { cluster } = server.client();
    await cluster.transferLeadership((await cluster.status()).memberId);
  };
  await lead(a);
  const address = `rw.${domain}:${a.flags['port']}`;
  const append = startClient(address, outage);
  expect(await append()).toBe(0);
  await eventually('the client names', () => ['a', 'b', 'c'].every((name) => dns.answered.has(`${name}.${domain}`)));

  dns.begin(outage);
  // The client has never resolved the new leader's name, so the former leader forwards.
  await lead(b);
  expect(await append()).toBe(1);
  // A redirect is the only answer that this client has had.
  expect(await startClient(address, outage)()).toBe(2);
  // The links to and from a restarted member are new connections.
  await c.start({ advertiseClient: `c.${domain}:${c.flags['port']}` });
  await c.ready();
  await lead(c);
  await b.stop();
  expect(await append()).toBe(3);
});

describe('a client', () => {
  it.each(OUTAGES)('reconnects to the last known address while lookups %s', async (outage) => {
    const dns = startDns();
    const server = await startLocal({});
    const client = await connected(`${newName()}:${server.flags['port']}`);
    dns.begin(outage);
    await server.start();
    expect(await client.append('s', EVENT)).toMatchObject({ lastRevision: 1 });
  });

  it.each([
    ['no TLS', 'hang'],
    ['its own certificate', 'fail'],
    ['the same certificate', 'hang'],
  ] as const)('sends nothing to another store there that has %s, and follows the name later', async (kind, outage) => {
    const [dns, name, authority] = [startDns(), newName(), newAuthority('ours')];
    const tls =
      (host: string) =>
      (server: LocalServer): Flags =>
        kind === 'no TLS' ? {} : certify(server, authority, host);
    const options = kind === 'no TLS' ? {} : { tls: { ca: Buffer.from(authority.certificate) } };
    const ours = await startLocal({}, tls(name));
    const port = ours.flags['port'] ?? '';
    const client = await connected(`${name}:${port}`, { ...options, discover: kind !== 'no TLS' });
    dns.begin(outage);
    await ours.stop();
    const other = await startLocal({ port }, tls(kind === 'the same certificate' ? name : 'other.test'));
    await expect(client.append('s', EVENT, { deadlineMillis: 2_000 })).rejects.toThrow('cannot reach');

    await ours.start({ ...tls(name)(ours), host: '127.0.0.2' });
    dns.address = '127.0.0.2';
    dns.end();
    expect(await client.append('s', EVENT)).toMatchObject({ lastRevision: 1 });
    expect(await other.client(options).readAll().toArray()).toEqual([]);
  });
});

it('a client with TLS needs no cluster id', async () => {
  const [dns, name, authority] = [startDns(), newName(), newAuthority('ours')];
  const server = await startLocal({}, (own) => certify(own, authority, name));
  using client = new GraveyarClient(`${name}:${server.flags['port']}`, {
    discover: false,
    tls: { ca: Buffer.from(authority.certificate) },
  });
  await client.append('s', EVENT);
  dns.begin('hang');
  await server.start(certify(server, authority, name));
  expect(await client.append('s', EVENT)).toMatchObject({ lastRevision: 1 });
});

it('a client leaves the last known address when the name leads elsewhere again', async () => {
  const dns = startDns();
  const old = await startLocal({});
  const port = old.flags['port'] ?? '';
  const client = await connected(`${newName()}:${port}`);
  dns.begin('fail');
  await old.start();
  await client.append('s', EVENT);
  await startLocal({ port, host: '127.0.0.2' });
  dns.address = '127.0.0.2';
  dns.end();
  await eventually('the new address', async () => (await client.append('s', EVENT)).lastRevision === 0);
});

it('a client waits for a slow lookup if the server cannot show its cluster', async () => {
  const dns = startDns();
  const service = await startService();
  onTestFinished(() => service.stop());
  const address = `${newName()}:${service.port}`;
  using first = new GraveyarClient(address);
  await first.append('s', EVENT);
  dns.begin('hang');
  using second = new GraveyarClient(address);
  await expect(second.append('s', EVENT, { deadlineMillis: 1_500 })).rejects.toThrow('has not been resolved yet');
  dns.end();
  expect(await second.append('s', EVENT)).toMatchObject({ lastRevision: 1 });
});

it.each([true, false])(
  'a member forwards to the last known address only if its cluster is there (%s)',
  async (isSame) => {
    const [dns, name] = [startDns(), newName()];
    const server = await startLocal({});
    const { clusterId } = await server.client().cluster.status();
    const clientAddress = `${name}:${server.flags['port']}`;
    const status = {
      clusterId: isSame ? clusterId : 'other',
      members: [{ clientAddress }],
    } as unknown as ClusterStatus;
    const connections = new LeaderConnections(null, systemClock, silentLogger);
    onTestFinished(() => connections.close());
    connections.prepareFor({ status: () => status });
    await eventually('the lookup', () => dns.answered.has(name));
    await new Promise(setImmediate);
    dns.begin('fail');
    expect((await connections.reach(clientAddress, 30_000)) !== null).toBe(isSame);
  },
);
