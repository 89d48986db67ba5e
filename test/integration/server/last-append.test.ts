// No account counts an append that is done, so no part of the server may keep its bytes.
import { expect, it, onTestFinished } from 'vitest';
import { GraveyarClient } from '../../../src/client/index.ts';
import { MiB } from '../../../src/lib/sizes.ts';
import { startServerProcess } from '../../support/processes/server-process.ts';
import { temporaryDirectory } from '../../support/temporary-directory.ts';

const COLLECTS_OFTEN = 'NODE_OPTIONS=--expose-gc --import=data:text/javascript,setInterval(gc,500).unref()';

it('a server with little memory keeps no copy of its last large event', async () => {
  const { path, remove } = await temporaryDirectory();
  onTestFinished(remove);
  const flags = ['--memory-limit', '256MiB'];
  const server = await startServerProcess({ dataDirectory: path, flags, wrapper: ['env', COLLECTS_OFTEN] });
  onTestFinished(() => server.stop().then(() => undefined));
  const buffersMiB = async () => {
    const metrics = await (await fetch(`${server.metricsUrl}/metrics`)).text();
    return Number(/^nodejs_external_memory_bytes (\d+)/mu.exec(metrics)?.[1]) / MiB;
  };
  using client = new GraveyarClient(server.address, { deadlineMillis: 60_000 });
  await client.append('s', [{ type: 'small' }]);
  const before = await buffersMiB();
  await client.append('s', [{ type: 'large', data: Buffer.alloc(15 * MiB), contentType: 'application/octet-stream' }]);
  await expect.poll(buffersMiB).toBeLessThan(before + 8);
});
