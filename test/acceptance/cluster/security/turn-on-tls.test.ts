// A cluster without TLS and authentication gets both, while clients append: no append fails.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import type { GraveyarClient } from '../../../../src/client/index.ts';
import { startCluster } from '../../../support/processes/cluster-processes.ts';
import type { ClusterProcesses } from '../../../support/processes/cluster-processes.ts';
import { runGraveyar } from '../../../support/processes/server-process.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import type { TemporaryDirectory } from '../../../support/temporary-directory.ts';

const MEMBERS = ['node-1', 'node-2', 'node-3'];
const PASSWORD = 'correct horse';

let directory: TemporaryDirectory;
let cluster: ClusterProcesses;
/** The flags with which members start from now on. */
let flags: readonly string[] = [];
const at = (...parts: readonly string[]): string => join(directory.path, ...parts);

beforeEach(async () => {
  directory = await temporaryDirectory();
  const members = MEMBERS.flatMap((member) => ['--member', member]);
  const created = await runGraveyar(['certs', 'create', at('certs'), ...members]);
  expect([created.code, created.stderr]).toEqual([0, '']);
  writeFileSync(at('password'), PASSWORD);
  flags = [];
  cluster = await startCluster(at('data'), MEMBERS.length, {
    flags: (name) => flags.map((flag) => flag.replace('NAME', name)),
  });
}, 300_000);

afterEach(async () => {
  await cluster.stop();
  await directory.remove();
}, 60_000);

/** Restarts the members one by one with these flags, the leader last. */
async function restartWith(...next: readonly string[]): Promise<void> {
  flags = next;
  const leader = await cluster.leader();
  for (const node of [...cluster.nodes.filter((one) => one !== leader), leader]) {
    await node.stop();
    await node.start();
    await cluster.leader((members) => members.every(({ healthy }) => healthy === true));
  }
}

/** Appends with this client until `stop`, which returns the number of appends. */
function appendWith(client: GraveyarClient): { readonly stop: () => Promise<number> } {
  let isStopped = false;
  const run = async (): Promise<number> => {
    let count = 0;
    for (; !isStopped; count++) await client.append('orders', [{ type: 'placed' }]);
    return count;
  };
  const running = run();
  // The test awaits it later.
  running.catch(() => undefined);
  const stop = (): Promise<number> => {
    isStopped = true;
    return running;
  };
  return { stop };
}

it('works in two rolling restarts', async () => {
  const plain = appendWith(cluster.client());
  const secured = ['--tls-directory', at('certs', 'NAME'), '--admin-password-file', at('password')];
  await restartWith(...secured, '--tls-optional');

  // Both kinds of clients are served now.
  const files = { caFile: 'ca.crt', certFile: 'tls.crt', keyFile: 'tls.key' };
  const tls = Object.fromEntries(Object.entries(files).map(([key, file]) => [key, at('certs', 'admin', file)]));
  const client = { tls, credentials: { username: 'admin', password: PASSWORD } };
  cluster.clientOptions = client;
  const authenticated = appendWith(cluster.client());
  expect(await plain.stop()).toBeGreaterThan(0);

  await restartWith(...secured, '--authentication');
  expect(await authenticated.stop()).toBeGreaterThan(0);
  const outsider = cluster.client({ tls, credentials: { username: 'admin', password: 'wrong horse' } });
  await expect(outsider.append('orders', [{ type: 'placed' }])).rejects.toThrow('the password is wrong');
}, 300_000);
