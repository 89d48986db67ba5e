// StartScavenge reclaims what a maximum count has removed, which otherwise waits for an hour.
import { Client, credentials, Metadata } from '@grpc/grpc-js';
import { expect, it, onTestFinished } from 'vitest';
import { loggerInto, startPair } from '../../support/cluster/local-servers.ts';
import { memoryTables } from '../../support/cql/memory-tables.ts';
import { RemovingNode } from '../../support/cql/removing-nodes.ts';
import { eventually } from '../../support/eventually.ts';
import { sdk } from '../../support/grpc/elected-servers.ts';
import { compatibleService } from '../../support/kurrent/compatible-service.ts';
import { callMethod } from '../../support/kurrent/sample-calls.ts';
import { freePorts } from '../../support/processes/free-ports.ts';

function scavenge(address: string) {
  const client = new Client(address, credentials.createInsecure());
  onTestFinished(() => client.close());
  return callMethod(client, 'Operations/StartScavenge', [Buffer.alloc(0)], new Metadata());
}

async function expectPass(address: string, log: () => string): Promise<void> {
  const client = sdk({}, { address });
  const append = (length: number) => Array.fromAsync({ length }, () => client.append('s', [{ type: 't' }]));
  await append(2);
  await client.setStreamMetadata('s', { maxCount: 1 });
  await eventually('the pass for the metadata', () => log().includes('"removedEvents":1'));
  await append(3);
  // The member that is asked must have applied the appends.
  await client.readStream('s').toArray();
  expect(await scavenge(address)).toMatchObject({ code: 0 });
  await eventually('the requested pass', () => log().includes('"removedEvents":3'));
}

it('a member reclaims its own disk, or says that it is paused', async () => {
  const [a, b] = await startPair(({ flags }) => ({ reclaimRate: flags['name'] === 'a' ? '32MiB' : '0' }));
  await expectPass(`127.0.0.1:${a.flags['port']}`, () => a.log);
  expect((await scavenge(`127.0.0.1:${b.flags['port']}`)).details).toContain('--reclaim-rate is 0');
});

it('a follower on a CQL database asks its leader', async () => {
  const tables = memoryTables();
  const lines: string[] = [];
  const options = { logger: loggerInto(lines), removal: { checkMillis: 5 } };
  const ports = await freePorts(2);
  for (const port of ports) {
    const { pipeline, admin } = await RemovingNode.open(tables, `127.0.0.1:${port}`, options);
    await compatibleService({ port, pipeline, cluster: { admin, forwardTls: null } });
  }
  await expectPass(`127.0.0.1:${ports[1]}`, () => lines.join());
});
