/**
 * Our filled store, with and without its cache.
 */
import { join } from 'node:path';
import { GraveyarClient } from '../../../../src/client/index.ts';
import type { AppendSession } from '../../../../src/client/index.ts';
import { nth } from '../../../support/nth.ts';
import type { RunningPeer } from '../../../support/processes/peer-process.ts';
import { MAIN, startServerProcess } from '../../../support/processes/server-process.ts';
import type { ServerProcess } from '../../../support/processes/server-process.ts';
import { repeat, upTo } from '../../measure.ts';
import { copyFilled, shopEvents, warmReads } from './data.ts';
import { read } from './our-loads.ts';

/** A full cache admits only what is read again. */
const WARM_PASSES = 4;

/** Returns a function that fills a directory with the events that `append` sends. */
export function fillOurs(
  append: (session: AppendSession) => Promise<void>,
  main = MAIN,
): (directory: string) => Promise<void> {
  return async (directory) => {
    const server = await startServerProcess({ dataDirectory: join(directory, 'data'), main });
    using client = new GraveyarClient(server.address, { deadlineMillis: 300_000 });
    try {
      const session = client.session();
      await append(session);
      await session.close();
    } finally {
      await server.stop();
    }
  };
}

const fillShop = fillOurs(async (session) => {
  for (const list of shopEvents()) {
    await session.ready();
    for (const { stream, type, tags, data, metadata } of list) {
      void session.append(stream, [{ type, tags, data, metadata }]);
    }
  }
});

/**
 * A warm server has the default cache, and has read the working set. A cold server has next to
 * no cache, because the default one would soon hold half of this store.
 */
export async function startOne(directory: string, cache: 'warm' | 'cold'): Promise<RunningPeer> {
  await copyFilled('graveyar', directory, fillShop);
  const flags = cache === 'cold' ? ['--event-cache-size', '64KiB'] : [];
  const server = await startServerProcess({ dataDirectory: join(directory, 'data'), flags });
  if (cache === 'warm') await warmUp(server);
  return { address: server.address, version: 'graveyar', end: () => server.stop().then(() => undefined) };
}

/** Prints the misses, which stop growing once the cache holds the working set. */
async function warmUp({ address, metricsUrl }: ServerProcess): Promise<void> {
  using client = new GraveyarClient(address);
  for (let pass = 1; pass <= WARM_PASSES; pass++) {
    const reads = [...warmReads()];
    await repeat(16, upTo(reads.length), (n) => read(client, nth(reads, n)));
    const metrics = await (await fetch(`${metricsUrl}/metrics`)).text();
    const misses = Number(/^graveyar_event_cache_misses_total (\d+)/m.exec(metrics)?.[1]);
    console.error(`after ${pass} passes over the working set, the cache has had ${misses} misses`);
  }
}
