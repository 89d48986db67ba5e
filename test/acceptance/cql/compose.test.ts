// Our services in the manual's Compose file for ScyllaDB, as processes on the database of the test.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { parse } from 'yaml';
import { GraveyarClient } from '../../../src/client/index.ts';
import { printHostPort } from '../../../src/runtime/net/host-port.ts';
import { TestDatabase } from '../../support/cql/test-database.ts';
import { freePorts } from '../../support/processes/free-ports.ts';
import { cleanEnvironment, runGraveyar, startServerProcess } from '../../support/processes/server-process.ts';
import { ROOT } from '../../tooling/source-tree.ts';

type Services = Record<'init' | 'store', { command: string[]; environment: Record<string, string> }>;

/** The image sets these variables for all commands. */
const OF_IMAGE = { GRAVEYAR_HOST: '::', GRAVEYAR_METRICS_HOST: '::' };

const database = new TestDatabase();

it('the services of scylla.yaml create a store, and find it at their next start', async () => {
  const text = readFileSync(join(ROOT, 'docs/operating/compose/scylla.yaml'), 'utf8')
    .replace('database:9042', JSON.stringify(printHostPort(database.address)))
    .replace('datacenter1', database.datacenter)
    .replace(/(?<=KEYSPACE: ).*/, (await database.unusedKeyspace()).name);
  const { init, store } = (parse(text, { merge: true }) as { services: Services }).services;
  const [verb, ...flags] = store.command;
  expect(verb).toBe('serve');
  for (const lastRevision of [0, 1]) {
    const env = { ...OF_IMAGE, ...init.environment };
    const { code, stderr } = await runGraveyar(init.command, { env, timeoutMillis: 200_000 });
    // TEST_CQL may name an old ScyllaDB.
    expect([code, stderr.replaceAll(/.* runs ScyllaDB .* not supported.*\n/g, '')]).toEqual([0, '']);
    const server = await startServerProcess({
      dataDirectory: 'unused',
      flags: [...flags, '--port', String(await freePorts(1))],
      spawn: { env: cleanEnvironment(store.environment) },
    });
    onTestFinished(() => server.kill('SIGKILL'));
    using client = new GraveyarClient(server.address, { deadlineMillis: 60_000 });
    expect(await client.append('orders-1', [{ type: 'placed' }])).toMatchObject({ lastRevision });
    await server.stop();
  }
});
