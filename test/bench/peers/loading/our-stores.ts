/**
 * Our filled store, with and without its cache.
 */
import { join } from 'node:path';
import { GraveyarClient } from '../../../../src/client/index.ts';
import type { AppendSession } from '../../../../src/client/index.ts';
import type { RunningPeer } from '../../../support/processes/peer-process.ts';
import { startServerProcess } from '../../../support/processes/server-process.ts';
import { copyFilled, shopEvents, warmReads } from './data.ts';
import { read } from './our-loads.ts';

/** Returns a function that fills a directory with the events that `append` sends. */
export function fillOurs(append: (session: AppendSession) => Promise<void>): (directory: string) => Promise<void> {
  return async (directory) => {
    const server = await startServerProcess({ dataDirectory: join(directory, 'data') });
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
 * A warm server has the default cache, and has read the working set once. A cold server has next to
 * no cache, because the default one would soon hold half of this store.
 */
export async function startOne(directory: string, cache: 'warm' | 'cold'): Promise<RunningPeer> {
  await copyFilled('graveyar', directory, fillShop);
  const flags = cache === 'cold' ? ['--event-cache-size', '64KiB'] : [];
  const server = await startServerProcess({ dataDirectory: join(directory, 'data'), flags });
  using client = new GraveyarClient(server.address);
  if (cache === 'warm') for (const wanted of warmReads()) await read(client, wanted);
  return { address: server.address, version: 'graveyar', end: () => server.stop().then(() => undefined) };
}
