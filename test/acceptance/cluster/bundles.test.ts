// Bundles on real servers: who reads them, what removes them, and what `check` says about them.
import { cpSync, linkSync, readdirSync, readFileSync, statSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { GraveyarClient } from '../../../src/client/index.ts';
import { appendApart, bundlesWith, EVENTS, newSecret, untilBundled } from '../../support/client/bundled-streams.ts';
import { filesWith } from '../../support/files-with.ts';
import { nth } from '../../support/nth.ts';
import { startCluster } from '../../support/processes/cluster-processes.ts';
import { startServerProcess } from '../../support/processes/server-process.ts';
import { runCli } from '../../support/run-cli.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { ROOT } from '../../tooling/source-tree.ts';

async function start(dataDirectory: string, ...more: string[]) {
  const server = await startServerProcess({ dataDirectory, flags: ['--event-cache-size', '64KiB', ...more] });
  const client = new GraveyarClient(server.address);
  onTestFinished(async () => {
    client.close();
    await server.stop();
  });
  const bundleReads = async (): Promise<number> => {
    const metrics = await (await fetch(`${server.metricsUrl}/metrics`)).text();
    return Number(/^graveyar_store_bundle_reads_total (\d+)/m.exec(metrics)?.[1]);
  };
  return { server, client, bundleReads };
}

/** Returns the directory of a stopped server that has bundled these streams. */
async function bundledStore(secrets: Record<string, string>) {
  const directory = await temporaryDirectory();
  onTestFinished(directory.remove);
  const data = join(directory.path, 'data');
  const { server, client } = await start(data);
  await appendApart(client, secrets);
  await untilBundled(client, data, secrets);
  const events = await client.readStream('a').toArray();
  await server.stop();
  return { data, events };
}

it('outlast a stop, and go after a crash or when they are turned off', async () => {
  const secrets = { a: newSecret(), b: newSecret() };
  const { data, events } = await bundledStore(secrets);
  cpSync(data, `${data}-off`, { recursive: true });
  const second = await start(data);
  expect([await second.client.readStream('a').toArray(), await second.bundleReads()]).toEqual([events, 1]);
  const page = await fetch(`${second.server.metricsUrl}/api/v1/streams/b/events?direction=backwards`);
  expect([(await page.text()).includes(secrets.b), await second.bundleReads()]).toEqual([true, 2]);
  second.server.kill('SIGKILL');
  await second.server.exited;

  // An idle server soon writes new bundles, so the old file is known by its link.
  linkSync(join(data, 'bundles', nth(readdirSync(join(data, 'bundles')), 0)), `${data}-link`);
  await start(data);
  expect(statSync(`${data}-link`).nlink).toBe(1);
  const off = await start(`${data}-off`, '--bundles', 'off');
  expect(await off.client.readStream('a').toArray()).toEqual(events);
  await off.server.stop();
  expect(readdirSync(`${data}-off/bundles`)).toEqual([]);
});

it('are compared by check, and a damaged one costs only a warning', async () => {
  const { data, events } = await bundledStore({ a: newSecret(), b: newSecret() });
  expect(await runCli(ROOT, ['check', data])).toMatchObject({ code: 0 });
  const path = join(data, 'bundles', nth(readdirSync(join(data, 'bundles')).sort(), 0));
  writeFileSync(path, readFileSync(path).fill(0, 40, 50));
  const { code, stdout } = await runCli(ROOT, ['check', data, '--json']);
  expect(code).not.toBe(0);
  expect(JSON.parse(stdout)).toMatchObject({
    problemCount: 1,
    problems: [{ where: 'bundles', message: expect.stringContaining(`delete ${data}/bundles`) as string }],
  });

  const { server, client } = await start(data);
  expect(await client.readStream('a').toArray()).toEqual(events);
  await server.stop();
  expect(server.log.filter(({ message }) => message.includes('bundles'))).toMatchObject([{ level: 'warn' }]);
  expect(await runCli(ROOT, ['check', data])).toMatchObject({ code: 0 });
});

it('lose erased events and fields on every member before the erasure is done', async () => {
  const directory = await temporaryDirectory();
  const cluster = await startCluster(directory.path, 3);
  onTestFinished(() => cluster.stop().then(directory.remove));
  const client = cluster.client({ deadlineMillis: 120_000 });
  const secrets = { whole: newSecret(), fields: newSecret(), deleted: newSecret(), kept: newSecret() };
  await appendApart(client, secrets);
  const readers = cluster.nodes.map((node) => cluster.client({ discover: false }, [node]));
  for (const [i, node] of cluster.nodes.entries()) await untilBundled(nth(readers, i), node.dataDirectory, secrets);
  const restarted = nth(cluster.nodes, 0);
  await restarted.stop();

  await client.eraseEvents('whole', 'all', { reason: 'asked' });
  await client.eraseEvents('fields', 'all', { reason: 'asked', fields: { data: ['secret'] } });
  await client.deleteStream('deleted');
  const position = await client.eraseEvents('deleted', 'all', { reason: 'asked' });
  await restarted.start();
  await client.untilErased(position);
  for (const [i, { dataDirectory }] of cluster.nodes.entries()) {
    const shown = await Array.fromAsync(nth(readers, i).readStream('fields'), (event) => event.json());
    expect(shown).toMatchObject(Array.from({ length: EVENTS }, (_, n) => ({ n, secret: null })));
    expect(await filesWith(dataDirectory, [secrets.whole, secrets.fields, secrets.deleted])).toEqual([]);
    expect(await bundlesWith(dataDirectory, secrets.kept)).toHaveLength(1);
  }
}, 300_000);
