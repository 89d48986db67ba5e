// The services of the manual's Compose files, as processes. Each gets its own loopback address in
// place of its name in the Compose network.
import { randomInt } from 'node:crypto';
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { get } from 'node:http';
import type { IncomingMessage } from 'node:http';
import { join } from 'node:path';
import { expect, it, onTestFinished } from 'vitest';
import { parse } from 'yaml';
import { GraveyarClient } from '../../../src/client/index.ts';
import { cleanEnvironment, startServerProcess } from '../../support/processes/server-process.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';
import { ROOT } from '../../tooling/source-tree.ts';

interface Service {
  command: string[];
  environment?: Record<string, string>;
}

it.each([
  ['one.yaml', 1],
  ['three.yaml', 3],
])('the services of %s form one store', async (file, members) => {
  const directory = await temporaryDirectory();
  onTestFinished(directory.remove);
  const network = `127.${randomInt(100, 200)}.${randomInt(256)}`;
  const text = readFileSync(join(ROOT, 'docs/operating/compose', file), 'utf8');
  const { services } = parse(text.replace(/node-(\d):4002/g, `${network}.$1:4002`), { merge: true }) as {
    services: Record<string, Service>;
  };
  const start = async ({ command: [verb, ...flags], environment }: Service, at: number): Promise<string> => {
    expect(verb).toBe('serve');
    const server = await startServerProcess({
      dataDirectory: join(directory.path, String(at)),
      flags: [...flags, '--host', `${network}.${at + 1}`, '--port', '4000'],
      spawn: { env: cleanEnvironment(environment) },
    });
    onTestFinished(async () => {
      await server.stop();
    });
    if (members === 1) {
      // Members of a cluster know their names from the list, in which this test has replaced them.
      const request = get(new URL('/api/v1/streams', server.metricsUrl), { headers: { host: 'store:4001' } });
      const [response] = (await once(request, 'response')) as [IncomingMessage];
      expect(response.resume().statusCode).toBe(200);
    }
    return server.address;
  };
  for (const [revision, address] of (await Promise.all(Object.values(services).map(start))).entries()) {
    using client = new GraveyarClient(address, { discover: false, deadlineMillis: 60_000 });
    expect(await client.append('orders-1', [{ type: 'placed' }])).toMatchObject({ lastRevision: revision });
    expect(await client.cluster.members()).toHaveLength(members);
  }
});
