/**
 * Our filled store, with caches of several sizes.
 */
import { join } from 'node:path';
import { GraveyarClient } from '../../../../src/client/index.ts';
import type { RunningPeer } from '../../../support/processes/peer-process.ts';
import { startServerProcess } from '../../../support/processes/server-process.ts';
import { copyFilled, shopEvents, size } from './data.ts';

/** The records of an order, with its share of the accounts and refunds. */
const KIB_PER_ORDER = 20;

async function fill(directory: string): Promise<void> {
  const server = await startServerProcess({ dataDirectory: join(directory, 'data') });
  using client = new GraveyarClient(server.address);
  try {
    const session = client.session();
    for (const list of shopEvents()) {
      await session.ready();
      for (const { stream, type, tags, data, metadata } of list) {
        void session.append(stream, [{ type, tags, data, metadata }]);
      }
    }
    await session.close();
  } finally {
    await server.stop();
  }
}

/** The cache holds all events, a tenth of them, or next to none. */
export async function startOne(directory: string, cache: 'all' | 'tenth' | 'none'): Promise<RunningPeer> {
  await copyFilled('graveyar', directory, fill);
  const flags = ['--memory-limit', '8GiB'];
  const kib = cache === 'tenth' ? (size.streams * KIB_PER_ORDER) / 10 : 64;
  if (cache !== 'all') flags.push('--event-cache-size', `${kib}KiB`);
  const server = await startServerProcess({ dataDirectory: join(directory, 'data'), flags });
  if (cache === 'all') await readOrders(server.address);
  return { address: server.address, version: 'graveyar', end: () => server.stop().then(() => undefined) };
}

async function readOrders(address: string): Promise<void> {
  using client = new GraveyarClient(address);
  for (let order = 0; order < size.streams; order++) await client.readStream(`order-${order}`).toArray();
}
