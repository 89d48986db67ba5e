// The authority and all certificates of three members and their clients are replaced while clients
// append: no append fails.
import { copyFileSync, mkdirSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { afterEach, beforeEach, expect, it } from 'vitest';
import { GraveyarClient } from '../../../../src/client/index.ts';
import { systemClock } from '../../../../src/lib/clock.ts';
import type { Clock } from '../../../../src/lib/clock.ts';
import { RELOAD_MILLIS } from '../../../../src/runtime/net/tls/tls-files.ts';
import { eventually } from '../../../support/eventually.ts';
import { startCluster } from '../../../support/processes/cluster-processes.ts';
import type { ClusterNode, ClusterProcesses } from '../../../support/processes/cluster-processes.ts';
import '../../../support/processes/fast-rotation.ts';
import { runGraveyar } from '../../../support/processes/server-process.ts';
import { temporaryDirectory } from '../../../support/temporary-directory.ts';
import type { TemporaryDirectory } from '../../../support/temporary-directory.ts';

const FAST_ROTATION = new URL('../../../support/processes/fast-rotation.ts', import.meta.url).href;
/** Each member has one for clients and one for members. */
const PORTS = 2;
const MEMBERS = ['node-1', 'node-2', 'node-3'];

let directory: TemporaryDirectory;
let cluster: ClusterProcesses;
const at = (...parts: readonly string[]): string => join(directory.path, ...parts);

/** Creates an authority, and certificates for all members and a client. */
async function create(name: string, ...flags: readonly string[]): Promise<void> {
  const members = MEMBERS.flatMap((member) => ['--member', member]);
  const created = await runGraveyar(['certs', 'create', at(name), ...members, ...flags]);
  expect([created.code, created.stderr]).toEqual([0, '']);
}

/** Copies the files of a member or a client over those that it uses, as people do. */
function install(from: string, name: string): void {
  mkdirSync(at('used', name), { recursive: true });
  for (const file of readdirSync(at(from, name))) copyFileSync(at(from, name, file), at('used', name, file));
}

/** Reads TLS files a hundred times as often, because the rotation is fast too. */
const clock: Clock = {
  ...systemClock,
  setTimer: (millis, callback) => systemClock.setTimer(millis === RELOAD_MILLIS ? millis / 100 : millis, callback),
};

beforeEach(async () => {
  directory = await temporaryDirectory();
  await create('old');
  for (const name of [...MEMBERS, 'admin']) install('old', name);
  cluster = await startCluster(at('data'), MEMBERS.length, {
    flags: (name) => ['--tls-directory', at('used', name)],
    environment: { NODE_OPTIONS: `--import=${FAST_ROTATION}` },
    client: { tls: filesIn(at('used', 'admin')), clock },
  });
}, 300_000);

afterEach(async () => {
  await cluster.stop();
  await directory.remove();
}, 60_000);

function filesIn(path: string): { caFile: string; certFile: string; keyFile: string } {
  return { caFile: join(path, 'ca.crt'), certFile: join(path, 'tls.crt'), keyFile: join(path, 'tls.key') };
}

/** Appends until `stop`: with one client that stays connected, and with a new one each time. */
function appendAllTheTime(): { readonly counts: [number, number]; readonly stop: () => Promise<void> } {
  const counts: [number, number] = [0, 0];
  let isStopped = false;
  const lasting = cluster.client();
  const append = async (which: 0 | 1, work: () => Promise<unknown>): Promise<void> => {
    while (!isStopped) {
      await work();
      counts[which]++;
    }
  };
  const running = Promise.all([
    append(0, () => lasting.append('lasting', [{ type: 't' }])),
    append(1, async () => {
      const addresses = cluster.nodes.map(({ address }) => address);
      const client = new GraveyarClient(addresses, { tls: filesIn(at('used', 'admin')), clock });
      await client.append('new', [{ type: 't' }]).finally(() => client.close());
    }),
  ]);
  running.catch(() => undefined);
  return {
    counts,
    stop: async () => {
      isStopped = true;
      await running;
    },
  };
}

/** Waits until the members have logged this for each port. */
async function logged(message: string, nodes = cluster.nodes): Promise<void> {
  const count = ({ process }: ClusterNode): number =>
    process?.log.filter((line) => line.message === message).length ?? 0;
  await eventually(message, () => nodes.every((node) => count(node) === PORTS), 60_000);
}

it('a member keeps its certificate when the others would reject the new one', { timeout: 200_000 }, async () => {
  const [node] = cluster.nodes;
  for (const file of ['tls.crt', 'tls.key']) copyFileSync(at('old', 'admin', file), at('used', 'node-1', file));
  node?.process?.kill('SIGHUP');
  for (const others of ['clients', 'other members']) {
    const reason = `${others} would reject it: its extended key usage lacks serverAuth`;
    const isLogged = (): boolean => node?.process?.log.some((line) => String(line['reason']).includes(reason)) ?? false;
    await eventually(reason, isLogged);
  }
  await cluster.client({}, node === undefined ? [] : [node]).append('s', [{ type: 't' }]);
});

it('all certificates and their authority can be replaced under load', { timeout: 400_000 }, async () => {
  const appending = appendAllTheTime();
  await eventually('the first appends', () => appending.counts.every((count) => count > 0));
  await create('new', '--trust', at('old'));
  for (const name of [...MEMBERS, 'admin']) install('new', name);
  for (const { process } of cluster.nodes) process?.kill('SIGHUP');
  await logged('reloaded the trusted TLS authorities');
  // A member that restarts now presents its new certificate at once.
  const [first, last] = [cluster.nodes[0], cluster.nodes[2]];
  await first?.stop();
  await first?.start();
  await logged('reloaded the TLS certificate', cluster.nodes.slice(1));
  await last?.stop();
  await last?.start();

  // Now only the new authority is trusted.
  for (const name of [...MEMBERS, 'admin']) copyFileSync(at('new', 'ca.crt'), at('used', name, 'ca.crt'));
  const addresses = cluster.nodes.map(({ address }) => address);
  const isRefused = async (): Promise<boolean> => {
    const tls = { ...filesIn(at('old', 'admin')), caFile: at('new', 'ca.crt') };
    const stranger = new GraveyarClient(addresses, { tls, connectMillis: 1 });
    const refusals = await stranger.append('s', [{ type: 't' }]).then(
      () => false,
      () => true,
    );
    stranger.close();
    return refusals;
  };
  await eventually('the end of the old authority', isRefused, 120_000);
  const before = [...appending.counts];
  await eventually('further appends', () => appending.counts.every((count, at) => count > (before[at] ?? 0)));
  await appending.stop();

  const client = cluster.client();
  for (const [which, stream] of ['lasting', 'new'].entries()) {
    expect(await client.readStream(stream).toArray()).toHaveLength(appending.counts[which] ?? -1);
  }
});
