/**
 * The three members of a soak, with TLS, users, a full audit, webhooks and an encrypted archive.
 * Retentions are short and caches small, so that they are full after the warm-up.
 */
import { once } from 'node:events';
import { readFileSync, writeFileSync } from 'node:fs';
import type { IncomingMessage } from 'node:http';
import { get } from 'node:https';
import { text } from 'node:stream/consumers';
import { credentials, Metadata } from '@grpc/grpc-js';
import type { GraveyarClient } from '../../../src/client/index.ts';
import { defined } from '../../../src/lib/assert.ts';
import { OperationsClient } from '../../../src/wire/gen/bigint/kurrent/v1/operations.ts';
import { startCluster } from '../../support/processes/cluster-processes.ts';
import type { ClusterNode, ClusterProcesses } from '../../support/processes/cluster-processes.ts';
import type { ServerProcess } from '../../support/processes/server-process.ts';
import { runCli } from '../../support/run-cli.ts';
import { webhookFlags } from '../../support/webhooks/webhook-life.ts';
import { ROOT } from '../../tooling/source-tree.ts';

/** The deadline of each call and wait. It is long, because a soak does not judge speed. */
export const WAIT_MILLIS = 180_000;
export const ADMIN = { username: 'admin', password: 'the-password-of-the-soak' };
const AUTHORIZATION = `Basic ${btoa(`${ADMIN.username}:${ADMIN.password}`)}`;

export interface SoakCluster {
  readonly members: ClusterProcesses;
  /** A client of the administrator. */
  readonly client: GraveyarClient;
  readonly archive: string;
  readonly caFile: string;
}

/** Starts the members, with all their files below `directory`. */
export async function startSoakCluster(directory: string): Promise<SoakCluster> {
  const { code } = await runCli(ROOT, ['certs', 'create', `${directory}/certs`]);
  if (code !== 0) throw new Error(`"certs create" ended with code ${code}`);
  const [archive, tls] = [`${directory}/archive`, `${directory}/certs/node-1`];
  const caFile = `${tls}/ca.crt`;
  writeFileSync(`${archive}.key`, 'a1'.repeat(32));
  const members = await startCluster(directory, 3, {
    // On Node 26, KurrentDB's client cannot use TLS with an IP address.
    host: 'localhost',
    flags: [
      ...['--tls-certificate', `${tls}/tls.crt`, '--tls-key', `${tls}/tls.key`, '--tls-authority', caFile],
      ...['--peer-tls-certificate', `${tls}/tls.crt`, '--peer-tls-key', `${tls}/tls.key`],
      ...['--peer-tls-authority', caFile, '--authentication', '--audit', 'everything', '--audit-retention', '1s'],
      ...['--archive-to', archive, '--archive-key-file', `${archive}.key`, '--archive-keep', '10s'],
      ...['--memory-limit', '1GiB', '--event-cache-size', '1MiB', ...webhookFlags(directory)],
      // A busy machine must not cause elections.
      ...['--election-timeout', '10s', '--heartbeat-interval', '250ms'],
    ],
    environment: {
      GRAVEYAR_ADMIN_PASSWORD: ADMIN.password,
      NODE_OPTIONS: `--import=${import.meta.resolve('./heap-probe.ts')}`,
    },
    client: { tls: { caFile }, credentials: ADMIN, deadlineMillis: WAIT_MILLIS },
  });
  return { members, client: members.client(), archive, caFile };
}

/** Returns the process of a member, which must run. */
export function processOf(node: ClusterNode): ServerProcess {
  return defined(node.process ?? undefined, `the process of ${node.name}`);
}

/** Gets a path from the HTTP port of a member, on a new connection. Rejects unless it succeeds. */
export async function httpGet({ caFile }: SoakCluster, node: ClusterNode, path: string): Promise<string> {
  const request = get(processOf(node).metricsUrl.replace('http:', 'https:') + path, {
    ca: readFileSync(caFile),
    agent: false,
    headers: { authorization: AUTHORIZATION },
    signal: AbortSignal.timeout(WAIT_MILLIS),
  });
  const [response] = (await once(request, 'response')) as [IncomingMessage];
  const body = await text(response);
  if (response.statusCode !== 200) throw new Error(`${node.name} answered ${path} with ${body}`);
  return body;
}

/** Asks a member for a full pass, which also frees what would otherwise wait for a later one. */
export async function requestReclaim({ caFile }: SoakCluster, node: ClusterNode): Promise<void> {
  const tls = credentials.createSsl(readFileSync(caFile));
  const options = { 'grpc.ssl_target_name_override': 'localhost', 'grpc.enable_http_proxy': 0 };
  const client = new OperationsClient(node.address, tls, options);
  const headers = Metadata.fromHttp2Headers({ authorization: AUTHORIZATION });
  await new Promise((resolve, reject) => {
    const deadline = Date.now() + WAIT_MILLIS;
    client.startScavenge({}, headers, { deadline }, (error) => (error === null ? resolve(null) : reject(error)));
  }).finally(() => client.close());
}
