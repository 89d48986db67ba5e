/**
 * Real servers for the SDKs of other languages: alone or as a cluster, open or with TLS and the
 * user `admin:changeit`.
 */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { credentials } from '@grpc/grpc-js';
import { defined } from '../../../src/lib/assert.ts';
import { GossipClient, MemberInfo_VNodeState } from '../../../src/wire/gen/bigint/kurrent/v1/gossip.ts';
import { eventually } from '../../support/eventually.ts';
import { freePorts } from '../../support/processes/free-ports.ts';
import { cleanEnvironment, startServerProcess } from '../../support/processes/server-process.ts';
import type { ServerProcess } from '../../support/processes/server-process.ts';

/** Paths of PEM files. */
export type TlsFiles = Readonly<Record<'certificate' | 'key' | 'authority', string>>;

/** Starts a member on each port, which advertises `hostOf` its index. Waits until all are ready. */
export async function startMembers(
  directory: string,
  ports: readonly number[],
  tls: TlsFiles | null,
  hostOf: (at: number) => string = () => 'localhost',
): Promise<ServerProcess[]> {
  const peers = (await freePorts(ports.length)).map((port, at) => `m${at}=127.0.0.1:${port}`).join(',');
  const secured =
    tls === null ? [] : ['--authentication', ...Object.entries(tls).flatMap(([name, path]) => [`--tls-${name}`, path])];
  const env = cleanEnvironment(tls === null ? {} : { GRAVEYAR_ADMIN_PASSWORD: 'changeit' });
  const start = async (port: number, at: number): Promise<ServerProcess> => {
    const member = ['--name', `m${at}`, '--initial-members', peers, '--advertise-client', `${hostOf(at)}:${port}`];
    // A busy machine must not cause elections.
    const flags = [
      '--port',
      String(port),
      ...secured,
      ...(ports.length > 1 ? [...member, '--election-timeout', '3s'] : []),
    ];
    const server = await startServerProcess({ dataDirectory: join(directory, String(port)), flags, spawn: { env } });
    await eventually('a ready member', () => server.log.some(({ message }) => message === 'ready'), 120_000);
    return server;
  };
  return Promise.all(ports.map(start));
}

/** The port of the leader, according to the gossip at `port`. */
export async function leaderPort(port: number, tls: TlsFiles | null): Promise<number> {
  const security = tls === null ? credentials.createInsecure() : credentials.createSsl(readFileSync(tls.authority));
  const client = new GossipClient(`localhost:${port}`, security);
  const found = await new Promise<number | undefined>((resolve) => {
    client.read({}, (error, info) => {
      const members = error === null ? info.members : [];
      resolve(members.find(({ state }) => state === MemberInfo_VNodeState.Leader)?.httpEndPoint?.port);
    });
  });
  client.close();
  return defined(found, 'a leader in the gossip');
}

/** Kills the servers. */
export async function killAll(servers: readonly ServerProcess[]): Promise<void> {
  for (const server of servers) server.kill('SIGKILL');
  await Promise.all(servers.map(({ exited }) => exited));
}
