/**
 * Our filled store, with and without its cache.
 */
import { join } from 'node:path';
import { GraveyarClient } from '../../../../src/client/index.ts';
import type { AppendSession } from '../../../../src/client/index.ts';
import { IDLE_MILLIS } from '../../../../src/storage/state/bundles/idle-pass.ts';
import { nth } from '../../../support/nth.ts';
import type { RunningPeer } from '../../../support/processes/peer-process.ts';
import { MAIN, startServerProcess } from '../../../support/processes/server-process.ts';
import type { ServerProcess } from '../../../support/processes/server-process.ts';
import { pause } from '../../../support/within.ts';
import { repeat, upTo } from '../../measure.ts';
import { copyFilled, lateEvents, shopEvents, warmReads } from './data.ts';
import type { ShopEvent } from './data.ts';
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

async function appendAll(session: AppendSession, lists: Iterable<readonly ShopEvent[]>): Promise<void> {
  for (const list of lists) {
    for (const { stream, type, tags, data, metadata } of list) {
      await session.ready();
      void session.append(stream, [{ type, tags, data, metadata }]);
    }
  }
}

const fillShop = fillOurs((session) => appendAll(session, shopEvents()));

/** Leaves the server of a directory idle until it has bundled its streams. */
export async function bundleAll(directory: string): Promise<void> {
  const server = await startServerProcess({ dataDirectory: join(directory, 'data') });
  try {
    const end = await metricOf(server, 'store_applied_events');
    for (let passed = 0; passed < end;) {
      await pause(IDLE_MILLIS);
      passed = await metricOf(server, 'store_bundle_pass_position');
      console.error(`bundling: ${passed} of ${end} events, ${await metricOf(server, 'store_bundle_bytes')} bytes`);
    }
  } finally {
    await server.stop();
  }
}

/**
 * A warm server has the default cache, and has read the working set. The others have next to no
 * cache, because the default one would soon hold half of this store. Only a new one has no bundles.
 */
export async function startOne(directory: string, kind: 'warm' | 'cold' | 'new'): Promise<RunningPeer> {
  await copyFilled(kind === 'new' ? 'graveyar' : 'bundled', directory, async (to) => {
    if (kind === 'new') return fillShop(to);
    await copyFilled('graveyar', to, fillShop);
    await bundleAll(to);
  });
  const flags = kind === 'warm' ? [] : ['--event-cache-size', '64KiB'];
  const server = await startServerProcess({ dataDirectory: join(directory, 'data'), flags });
  using client = new GraveyarClient(server.address);
  const session = client.session();
  await appendAll(session, [lateEvents()]);
  await session.close();
  if (kind === 'warm') await warmUp(server, client);
  return { address: server.address, version: 'graveyar', end: () => server.stop().then(() => undefined) };
}

/** Prints the misses, which stop growing once the cache holds the working set. */
async function warmUp(server: ServerProcess, client: GraveyarClient): Promise<void> {
  for (let pass = 1; pass <= WARM_PASSES; pass++) {
    const reads = [...warmReads()];
    await repeat(16, upTo(reads.length), (n) => read(client, nth(reads, n)));
    const misses = await metricOf(server, 'event_cache_misses_total');
    console.error(`after ${pass} passes over the working set, the cache has had ${misses} misses`);
  }
}

async function metricOf({ metricsUrl }: ServerProcess, name: string): Promise<number> {
  const metrics = await (await fetch(`${metricsUrl}/metrics`)).text();
  return Number(new RegExp(`^graveyar_${name} (\\d+)`, 'm').exec(metrics)?.[1]);
}
