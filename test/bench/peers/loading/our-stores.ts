/**
 * Our filled stores: one server, one with TLS and tokens, and three members.
 */
import { execFile } from 'node:child_process';
import { rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { promisify } from 'node:util';
import { GraveyarClient } from '../../../../src/client/index.ts';
import type { ClientOptions } from '../../../../src/client/index.ts';
import { eventually } from '../../../support/eventually.ts';
import { ClusterNode, ClusterProcesses } from '../../../support/processes/cluster-processes.ts';
import { freePorts } from '../../../support/processes/free-ports.ts';
import { graveyarArguments, startServerProcess } from '../../../support/processes/server-process.ts';
import { testTls } from '../../../support/test-certificate.ts';
import type { RunningPeer } from '../../../support/processes/peer-process.ts';
import { PAYLOAD } from '../prepared-requests.ts';
import { copyFilled, writeAll } from './data.ts';

const PASSWORD = 'correct horse';
const optionsByAddress = new Map<string, ClientOptions>();

/** A client with the credentials that the server needs. */
export function clientOf(address: string): GraveyarClient {
  return new GraveyarClient(address, optionsByAddress.get(address));
}

async function fill(directory: string): Promise<void> {
  const server = await startServerProcess({ dataDirectory: join(directory, 'data') });
  using client = clientOf(server.address);
  const part = (streamId: string) => ({ streamId, events: [{ type: 'bench', data: PAYLOAD, tags: [streamId] }] });
  await writeAll(100, 32, (streams) => client.transaction(streams.map(part), { deadlineMillis: 600_000 })).finally(() =>
    server.stop(),
  );
}

export async function startOne(directory: string, flags: readonly string[] = []): Promise<RunningPeer> {
  await copyFilled('graveyar', directory, fill);
  const server = await startServerProcess({ dataDirectory: join(directory, 'data'), flags });
  return { address: server.address, version: 'graveyar', end: () => server.stop().then(() => undefined) };
}

/** The caller is no administrator, so each stream's ACL is looked up. */
export async function startSecured(directory: string): Promise<RunningPeer> {
  const file = (name: string, content: string | Buffer): string => {
    writeFileSync(join(directory, name), content);
    return join(directory, name);
  };
  const tlsFlags = ['--tls-certificate', file('tls.crt', testTls.cert), '--tls-key', file('tls.key', testTls.key)];
  const peer = await startOne(directory, [
    ...tlsFlags,
    '--authentication',
    '--admin-password-file',
    file('admin', PASSWORD),
  ]);
  const tls = { ca: testTls.cert };
  using admin = new GraveyarClient(peer.address, { tls, credentials: { username: 'admin', password: PASSWORD } });
  await eventually('the user', () =>
    admin.access.setUser('ann', { roles: ['writer'] }).then(
      () => true,
      () => false,
    ),
  );
  optionsByAddress.set(peer.address, { tls, credentials: { token: (await admin.access.createToken('ann')).secret } });
  return peer;
}

/** Two members join the first one, and get its events. */
export async function startThree(directory: string): Promise<RunningPeer> {
  await copyFilled('graveyar', directory, fill);
  const [filled, own] = [join(directory, 'data'), join(directory, 'node-1')];
  await promisify(execFile)(
    process.execPath,
    graveyarArguments('cluster', 'fork', filled, '--into', own, '--name', 'node-1'),
  );
  rmSync(filled, { recursive: true });
  const [port = 0, peerPort = 0] = await freePorts(2);
  const first = new ClusterNode('node-1', [port, peerPort], own, () => []);
  const cluster = new ClusterProcesses(directory, [first]);
  try {
    await first.start();
    const { cluster: admin } = cluster.client();
    for (const name of ['node-2', 'node-3']) {
      await (await cluster.joining(name)).start();
      const promote = async (): Promise<boolean> => {
        const member = (await admin.members()).find((one) => one.name === name);
        return (
          member !== undefined &&
          (await admin.promote(member.id).then(
            () => true,
            () => false,
          ))
        );
      };
      await eventually(`${name} to catch up`, promote, 1_800_000);
    }
    return { address: (await cluster.leader()).address, version: 'graveyar, 3 members', end: () => cluster.stop() };
  } catch (error) {
    await cluster.stop();
    throw error;
  }
}
