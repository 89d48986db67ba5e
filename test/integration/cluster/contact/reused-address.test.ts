// The address of a discovered member may later belong to another store, as on a shared network.
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { Endpoints } from '../../../../src/client/connection/endpoints.ts';
import { GraveyarClient } from '../../../../src/client/index.ts';
import { LocalServer, startPair } from '../../../support/cluster/local-servers.ts';

const addressOf = ({ flags }: LocalServer): string => `127.0.0.1:${flags['port']}`;

it('does not fail over to another store at the address of a discovered member', async () => {
  const [a, b] = await startPair();
  const learn = vi.spyOn(Endpoints.prototype, 'learn');
  onTestFinished(() => learn.mockRestore());
  using client = new GraveyarClient(addressOf(a));
  await client.append('s', [{ type: 'first' }]);
  await expect.poll(() => learn.mock.lastCall?.[0]).toContain(addressOf(b));
  await Promise.all([a.stop(), b.stop()]);

  const flags = { port: b.flags['port'] ?? '', metricsPort: '0', workers: '0', gracePeriod: '200ms' };
  const other = new LocalServer({ ...flags, dataDirectory: join(b.directory, 'other') }, b.directory);
  onTestFinished(() => other.stop());
  await other.start();
  using otherClient = new GraveyarClient(addressOf(other));
  await otherClient.append('s', [{ type: 'foreign' }]);

  const append = () => client.append('s', [{ type: 'lost' }], { deadlineMillis: 500 }).then(() => 'stored', String);
  await expect.poll(append).toMatch(/stored|belongs to another cluster/);
  expect(await otherClient.readStream('s').toArray()).toMatchObject([{ type: 'foreign' }]);
});
