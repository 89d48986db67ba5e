// Thousands of consumer groups that start at once leave room for the reads of applications.
import { expect, it, onTestFinished } from 'vitest';
import { GraveyarClient } from '../../../src/client/index.ts';
import { KiB } from '../../../src/lib/sizes.ts';
import { forEachConcurrently } from '../../../src/lib/flow/for-each-concurrently.ts';
import { eventually } from '../../support/eventually.ts';
import { startServerProcess } from '../../support/processes/server-process.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const GROUPS = Array.from({ length: 2000 }, (_, at) => `group-${at}`);
const EVENTS = 40;

it('no read is refused while 2,000 consumer groups start', { timeout: 180_000 }, async () => {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  const start = async () => {
    const server = await startServerProcess({ dataDirectory: path, flags: ['--memory-limit=1GiB'] });
    const stop = async (): Promise<void> => {
      server.kill('SIGKILL');
      await server.exited;
    };
    const client = (): GraveyarClient => {
      const made = new GraveyarClient(server.address);
      onTestFinished(() => made.close());
      return made;
    };
    onTestFinished(stop);
    return { metricsUrl: server.metricsUrl, stop, client };
  };
  const first = await start();
  const setUp = first.client();
  for (let n = 0; n < EVENTS; n += 1) await setUp.append('orders', [{ type: 'placed', data: Buffer.alloc(4 * KiB) }]);
  await forEachConcurrently(GROUPS, (name) => setUp.groups.create(name));
  await first.stop();
  const server = await start();

  const clients = Array.from({ length: 4 }, () => server.client());
  const stop = new AbortController();
  const started = new Set<string>();
  const workers = GROUPS.map((name, at) =>
    clients[at % clients.length]?.consume(name, () => void started.add(name), { signal: stop.signal }),
  );
  const refusals = async (): Promise<string[]> => {
    const metrics = await (await fetch(`${server.metricsUrl}/metrics`)).text();
    return metrics.split('\n').filter((line) => /ReadAll.*(OVERLOADED|RESOURCE_EXHAUSTED)/.test(line));
  };
  const reader = server.client();
  const isStarted = async (): Promise<boolean> => {
    expect(await reader.readAll().toArray()).toHaveLength(EVENTS);
    return started.size === GROUPS.length;
  };
  await eventually('all consumer groups', isStarted, 120_000).finally(() => stop.abort());
  await Promise.all(workers.map(async (worker) => worker?.finished));
  expect(await refusals()).toEqual([]);
});
