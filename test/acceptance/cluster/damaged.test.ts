// Real members with damaged files: they stay up in quarantine, and one command heals them.
import { readdir, readFile, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { afterEach, beforeEach, describe, expect, it } from 'vitest';
import { nth } from '../../support/nth.ts';
import { startCluster } from '../../support/processes/cluster-processes.ts';
import type { ClusterProcesses } from '../../support/processes/cluster-processes.ts';
import { freePorts } from '../../support/processes/free-ports.ts';
import { runGraveyar } from '../../support/processes/server-process.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import type { TemporaryDirectory } from '../../support/temporary-directory.ts';

let cluster: ClusterProcesses;
let directory: TemporaryDirectory;

beforeEach(async () => {
  directory = await temporaryDirectory();
}, 120_000);

afterEach(async () => {
  await cluster.stop();
  await directory.remove();
}, 120_000);

/**
 * Flips bits throughout every file in `path` whose name matches, so that any read of it finds one.
 */
async function flipBits(path: string, pattern: RegExp): Promise<void> {
  const names = (await readdir(path)).filter((name) => pattern.test(name));
  expect(names.length).toBeGreaterThan(0);
  for (const name of names) {
    const bytes = await readFile(join(path, name));
    const step = Math.min(512, Math.floor(bytes.length / 2));
    for (let at = step; at < bytes.length; at += step) bytes.writeUInt8(bytes.readUInt8(at) ^ 1, at);
    await writeFile(join(path, name), bytes);
  }
}

describe('a member whose state cannot be opened', { timeout: 300_000 }, () => {
  it('stays up, says so everywhere, and is healed by one command', async () => {
    cluster = await startCluster(directory.path);
    const client = cluster.client();
    for (let n = 0; n < 3; n += 1) await client.append('s', [{ type: 't' }]);
    const node = await cluster.leader();
    await node.stop();
    await flipBits(join(node.dataDirectory, 'state'), /^MANIFEST-/);
    await node.start();

    const leader = await cluster.leader((members) => members.some(({ quarantine }) => quarantine === 'unreadable'));
    const url = node.process?.metricsUrl ?? '';
    const ready = await fetch(`${url}/readyz`);
    expect([ready.status, await ready.text()]).toEqual([503, expect.stringContaining('quarantined: unreadable')]);
    expect(await (await fetch(`${url}/metrics`)).text()).toContain('graveyar_quarantined{kind="unreadable"} 1');
    expect(node.process?.log.filter(({ level }) => level === 'error')).toEqual([
      expect.objectContaining({ kind: 'unreadable', advice: expect.stringContaining('cluster rejoin') as string }),
    ]);
    await client.append('s', [{ type: 't' }]);

    const healed = await runGraveyar(['cluster', 'rejoin', node.name, '--address', leader.address]);
    expect(healed.stdout, healed.stderr).toMatch(/^node-\d has rejoined with new data/);
    await cluster.leader((members) => members.length === 3 && members.every(({ healthy }) => healthy === true));
    expect(await cluster.client({ discover: false }, [node]).readStream('s').toArray()).toHaveLength(4);
  });

  it('is healed by one command with authentication, although it cannot read its users', async () => {
    const credentials = { username: 'admin', password: 'correct horse' };
    const file = join(directory.path, 'password');
    await writeFile(file, credentials.password);
    const flags = ['--authentication', '--admin-password-file', file];
    cluster = await startCluster(directory.path, 3, { flags, client: { credentials } });
    const client = cluster.client();
    await client.append('s', [{ type: 't' }]);
    const node = await cluster.leader();
    const before = await client.cluster.members();
    await expect(client.cluster.heal(before[0]?.id ?? 0)).rejects.toThrow('no quarantined member with this id');
    await node.stop();
    await flipBits(join(node.dataDirectory, 'state'), /^MANIFEST-/);
    await node.start();
    const leader = await cluster.leader(
      (members) =>
        members.filter(({ healthy }) => healthy === true).length === 2 &&
        members.some(({ quarantine }) => quarantine !== null),
    );

    const env = { GRAVEYAR_USERNAME: credentials.username, GRAVEYAR_PASSWORD: credentials.password };
    const healed = await runGraveyar(['cluster', 'rejoin', node.name, '--address', leader.address], {
      env,
      timeoutMillis: 200_000,
    });
    expect(healed.stdout, healed.stderr).toMatch(/^node-\d has rejoined with new data/);
    await cluster.leader(
      (members) => members.length === 3 && members.every(({ healthy, role }) => healthy === true && role !== 'learner'),
    );
    expect(await cluster.client({ discover: false }, [node]).readStream('s').toArray()).toHaveLength(1);
    const audited = { method: 'graveyar.v1.Cluster/Heal', user: 'admin', outcome: 'ok' };
    expect(cluster.nodes.flatMap((one) => one.process?.log ?? [])).toContainEqual(expect.objectContaining(audited));
  });

  it('heals itself with --heal rejoin', async () => {
    cluster = await startCluster(directory.path, 3, { flags: ['--heal', 'rejoin'] });
    const client = cluster.client();
    for (let n = 0; n < 3; n += 1) await client.append('s', [{ type: 't' }]);
    const node = await cluster.leader();
    const before = (await client.cluster.members()).map(({ id }) => id);
    await node.stop();
    await flipBits(join(node.dataDirectory, 'state'), /^MANIFEST-/);
    await node.start();
    const leader = await cluster.leader((members) => {
      const isNew = members.some(({ id }) => !before.includes(id));
      return (
        isNew && members.length === 3 && members.every(({ healthy, role }) => healthy === true && role !== 'learner')
      );
    });
    expect(leader).not.toBe(node);
    expect(await cluster.client({ discover: false }, [node]).readStream('s').toArray()).toHaveLength(3);
    const metrics = await (await fetch(`${leader.process?.metricsUrl ?? ''}/metrics`)).text();
    expect(metrics).toContain('graveyar_repairs_total{step="completed"} 1');
  });
});

it('a member whose compaction meets damage frees its ports for the restart, and can be stopped', async () => {
  const ports = await freePorts(3);
  const flags = (name: string): string[] => ['--metrics-port', String(ports[Number(name.at(-1)) - 1])];
  cluster = await startCluster(directory.path, 3, { flags });
  const [client, node] = [cluster.client(), nth(cluster.nodes, 0)];
  for (const person of ['person-1', 'person-2']) await client.append(person, [{ type: 'named', data: 'Ann' }]);
  for (let n = 0; n < 20; n += 1) await client.append('scans', [{ type: 'scanned', data: Buffer.alloc(20_000, 65) }]);
  // Each erasure ends with a compaction. The second one needs all of the table, which no read does.
  await client.untilErased(await client.eraseStream('person-2', { reason: 'request 1' }));
  const state = join(node.dataDirectory, 'state');
  for (const name of (await readdir(state)).filter((one) => one.endsWith('.sst'))) {
    const bytes = await readFile(join(state, name));
    if (bytes.length > 400_000) await writeFile(join(state, name), bytes.fill(66, 200_000, 200_001), { flag: 'r+' });
  }
  await client.eraseStream('person-1', { reason: 'request 2' });

  const hasFailed = async (): Promise<boolean> => {
    // After a failed compaction, the next write fails too.
    await client.append('scans', [{ type: 'scanned' }]);
    return node.process?.log.some(({ message }) => message === 'stopped') ?? false;
  };
  await expect.poll(hasFailed, { timeout: 60_000 }).toBe(true);
  await cluster.leader((members) => members.some(({ quarantine }) => quarantine === 'unreadable'));
  await node.stop();
}, 300_000);
