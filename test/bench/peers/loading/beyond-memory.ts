/**
 * Stores with ten times as much data as their servers have memory. Each server runs in a cgroup,
 * which also limits the system's file cache. No load writes to these stores, so they run in place.
 */
import { randomInt } from 'node:crypto';
import { join } from 'node:path';
import { MiB } from '../../../../src/lib/sizes.ts';
import { memoryGroup } from '../../../stress/abuse/memory-group.ts';
import { evictFiles } from '../../../support/disk/slow-volume.ts';
import type { RunningPeer } from '../../../support/processes/peer-process.ts';
import { startPostgres } from '../../../support/processes/postgres.ts';
import { startServerProcess } from '../../../support/processes/server-process.ts';
import { SERVER_MEMORY_MIB } from '../../server-memory.ts';
import { keepFilled, ORDER_EVENTS, shopEvent } from './data.ts';
import type { ShopRead } from './data.ts';
import { bundleAll, fillOurs } from './our-stores.ts';
import { fillPostgres } from './their-loads.ts';

/** Large events fill a store in minutes. Two of this size fill a page of PostgreSQL. */
const DATA_BYTES = 3_900;
const STREAMS = Math.ceil((10 * SERVER_MEMORY_MIB * MiB) / DATA_BYTES / ORDER_EVENTS);

/**
 * Returns a list of the shop's events. Each is new, so that it compresses no better than they do.
 */
function largeData(): string {
  const list = JSON.stringify(Array.from({ length: DATA_BYTES / 260 }, () => shopEvent('', 0, '').data));
  return list.padEnd(DATA_BYTES);
}

/**
 * Plain storage saves PostgreSQL a lookup for each event. It compresses nothing, so its events can
 * have the same data. The settings follow its usual advice.
 */
const STATEMENTS = [
  'alter table events alter data set storage plain',
  `insert into events (stream, revision, type, data) select 'order-' || n % ${STREAMS}, n / ${STREAMS}, 'noted', '${largeData()}'
    from generate_series(0, ${STREAMS * ORDER_EVENTS - 1}) n`,
  `alter system set shared_buffers = '${SERVER_MEMORY_MIB / 4}MB'`,
  `alter system set effective_cache_size = '${(3 * SERVER_MEMORY_MIB) / 4}MB'`,
  'alter system set effective_io_concurrency = 200',
];

/** Every stream of the store is equally likely. */
export const anyStream = (): ShopRead => ({ stream: `order-${randomInt(STREAMS)}`, count: ORDER_EVENTS });

/** Rejects if this process may not create a cgroup. */
export function startOurs(): Promise<RunningPeer> {
  const fill = fillOurs(async (session) => {
    for (let n = 0; n < STREAMS * ORDER_EVENTS; n++) {
      await session.ready();
      void session.append(`order-${n % STREAMS}`, [{ type: 'noted', data: Buffer.from(largeData()) }]);
    }
  });
  const fillAndBundle = (directory: string): Promise<void> => fill(directory).then(() => bundleAll(directory));
  return startLimited('graveyar', fillAndBundle, async (directory, wrapper) => {
    const server = await startServerProcess({ dataDirectory: join(directory, 'data'), wrapper });
    return { address: server.address, version: 'graveyar', end: () => server.stop().then(() => undefined) };
  });
}

/** Rejects if this process may not create a cgroup. */
export function startTheirs(): Promise<RunningPeer> {
  const fill = fillPostgres(async (pool) => {
    for (const statement of STATEMENTS) await pool.query(statement);
  });
  return startLimited('postgres', fill, (directory, wrapper) =>
    startPostgres(directory, undefined, undefined, wrapper),
  );
}

async function startLimited(
  system: string,
  fill: (directory: string) => Promise<void>,
  start: (directory: string, wrapper: readonly string[]) => Promise<RunningPeer>,
): Promise<RunningPeer> {
  await using starting = new AsyncDisposableStack();
  const { wrapper } = memoryGroup({ defer: (release) => starting.defer(() => void release()) }, SERVER_MEMORY_MIB);
  if (wrapper.length === 0) throw new Error('cannot create a cgroup to limit the file cache: run this as root');
  const directory = await keepFilled(`beyond-${system}-${STREAMS}`, fill);
  // A cached page counts for the cgroup that has read it first, so it would be free memory here.
  evictFiles(directory);
  const peer = await start(directory, wrapper);
  starting.defer(peer.end);
  const started = starting.move();
  return { ...peer, end: () => started.disposeAsync() };
}
