// The size of the cache of events follows the settings, and its metrics follow the reads.
import { expect, it, onTestFinished } from 'vitest';
import { GraveyarClient } from '../../../src/client/index.ts';
import { startServerProcess } from '../../support/processes/server-process.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

it('takes the largest size that its refusal names, and counts hits and misses', async () => {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  const start = (size: string) =>
    startServerProcess({ dataDirectory: path, flags: ['--memory-limit', '1GiB', '--event-cache-size', size] });
  await expect(start('257MiB')).rejects.toThrow(/--event-cache-size: 257MiB .* at most 256MiB/);
  const server = await start('256MiB');
  onTestFinished(() => server.stop().then(() => undefined));
  using client = new GraveyarClient(server.address);
  await client.append('s', [{ type: 't' }]);
  for (let n = 0; n < 3; n++) await client.readStream('s').toArray();
  const metrics = await (await fetch(`${server.metricsUrl}/metrics`)).text();
  expect(metrics).toContain(`memory_limit_bytes{account="hot-streams"} ${256 * 2 ** 20}\n`);
  expect(metrics).toMatch(/event_cache_hits_total 2\n.*event_cache_misses_total 1\n/s);
});
