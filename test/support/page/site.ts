/**
 * Members that serve the web page on fixed ports, so that a restarted one is found again.
 */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { GraveyarClient } from '../../../src/client/index.ts';
import { eventually } from '../eventually.ts';
import { startCluster } from '../processes/cluster-processes.ts';
import type { ClusterNode, ClusterProcesses } from '../processes/cluster-processes.ts';
import { freePorts } from '../processes/free-ports.ts';
import { temporaryDirectory } from '../temporary-directory.ts';
import { testTls } from '../test-certificate.ts';

/** Of every user. It is not ASCII, and has the colon that separates it from the name. */
export const PASSWORD = 'correct: hörse';

export interface Site {
  readonly cluster: ClusterProcesses;
  /** With the rights of an administrator. */
  readonly client: GraveyarClient;
  /** With TLS and authentication. */
  readonly hasLogin: boolean;
  /** What the page's commands need besides their flags. */
  readonly environment: Readonly<Record<string, string>>;
  urlOf(node: ClusterNode): string;
  stop(): Promise<void>;
}

/** Starts the members, and waits until the administrator can call them. */
export async function startSite(
  members: number,
  hasLogin: boolean,
  archives = false,
  flags: readonly string[] = [],
): Promise<Site> {
  const directory = await temporaryDirectory();
  const file = (name: string, content: string | Buffer): string => {
    writeFileSync(join(directory.path, name), content);
    return join(directory.path, name);
  };
  const certificate = file('tls.crt', testTls.cert);
  const secured = [
    ...['--tls-certificate', certificate, '--tls-authority', certificate, '--tls-key', file('tls.key', testTls.key)],
    ...['--authentication', '--admin-password-file', file('admin.txt', PASSWORD), '--audit-retention', '1d'],
  ];
  const archived = archives ? ['--archive-to', join(directory.path, 'archive')] : [];
  const ports = await freePorts(members);
  const portOf = (name: string): string => String(ports[Number(name.slice('node-'.length)) - 1]);
  const cluster = await startCluster(directory.path, members, {
    flags: (name) => ['--metrics-port', portOf(name), ...(hasLogin ? secured : []), ...archived, ...flags],
    client: hasLogin ? { tls: { ca: testTls.cert }, credentials: { username: 'admin', password: PASSWORD } } : {},
  });
  const client = cluster.client();
  await eventually('the members', async () => (await client.cluster.members()).every(({ healthy }) => healthy));
  return {
    cluster,
    client,
    hasLogin,
    environment: hasLogin ? { GRAVEYAR_CLIENT_TLS_CA: certificate, GRAVEYAR_PASSWORD: PASSWORD } : {},
    urlOf: ({ name }) => `${hasLogin ? 'https' : 'http'}://127.0.0.1:${portOf(name)}/`,
    stop: () => cluster.stop().then(directory.remove),
  };
}
