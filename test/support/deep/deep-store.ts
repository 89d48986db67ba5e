/**
 * Builds deep stores: data directories that have the structure of a large store, but few events.
 * They have several [levels](levels.ts) of tables, and several runs in each index. Any server can
 * open them with its usual settings. It has filters only for the event ids that it has looked up.
 */
import { ok } from 'node:assert';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { GraveyarClient } from '../../../src/client/index.ts';
import type { NewEvent } from '../../../src/client/index.ts';
import { openReplicatedStore } from '../../../src/cluster/open-replicated-store.ts';
import { KiB, MiB } from '../../../src/lib/sizes.ts';
import { readManifest } from '../../../src/storage/indexes/index-store.ts';
import { localIndexStore } from '../../../src/storage/indexes/local-index-store.ts';
import { openState } from '../../../src/storage/rocks/open-state.ts';
import { encodeProgress, NOTHING_INDEXED } from '../../../src/storage/state/event-id-index/index-shape.ts';
import type { IndexShape } from '../../../src/storage/state/event-id-index/index-shape.ts';
import { liveRuns } from '../../../src/storage/state/event-id-index/live-runs.ts';
import { metaKeys } from '../../../src/storage/state/keys.ts';
import { readMeta } from '../../../src/storage/state/state-meta.ts';
import { LocalServer } from '../cluster/local-servers.ts';
import type { Flags } from '../cluster/local-servers.ts';
import { eventually } from '../eventually.ts';
import { freePorts } from '../processes/free-ports.ts';
import { deepen } from './levels.ts';

/** A store of size 1 has this many appends. Their events fill two runs of each index. */
export const APPENDS = 1400;
export const APPEND_EVENTS = 25;
/** The appends go to this many streams in turn. A larger store continues with new streams. */
export const STREAMS = 350;
const APPENDS_AT_ONCE = 50;
/** A state keeps the shape of its event id index. These runs have 1,024 events. */
const ID_SHAPE: IndexShape = { runBits: 10, bucketBits: 2, mergeBits: 2 };

export interface DeepStoreOptions {
  /** Multiplies the events, streams and tables. Default: 1. */
  readonly size?: number;
  /** Writes the oldest events of the store. */
  readonly before?: (client: GraveyarClient) => Promise<unknown>;
  /** Writes the newest events of the store. */
  readonly after?: (client: GraveyarClient) => Promise<unknown>;
}

/** Returns the arguments of the append with this number. They are the same in every deep store. */
export function deepAppend(number: number): [streamId: string, events: NewEvent[]] {
  const stream = Math.floor(number / APPENDS) * STREAMS + (number % STREAMS);
  const events = Array.from({ length: APPEND_EVENTS }, (_, i) => ({
    id: `00000000-0000-4000-8000-${String(number * APPEND_EVENTS + i).padStart(12, '0')}`,
    type: i === 0 ? 'order-placed' : 'item-added',
    data: { customer: `c${stream}`, item: i },
    tags: [`customer:${stream}`],
  }));
  return [`order-${stream}`, events];
}

/** Makes the appends from <= number < to. */
export async function appendOrders(client: GraveyarClient, from: number, to: number): Promise<void> {
  for (let first = from; first < to; first += APPENDS_AT_ONCE) {
    const length = Math.min(APPENDS_AT_ONCE, to - first);
    await Promise.all(Array.from({ length }, (_, i) => client.append(...deepAppend(first + i))));
  }
}

/** A stop cuts the log. This gives a running server of {@link serverOn} several segments again. */
export async function fillLog(client: GraveyarClient, dataDirectory: string): Promise<void> {
  await appendFiller(client, 3);
  let segments = await readdir(join(dataDirectory, 'log'));
  // A running server cuts its log too, at a random size, which may lie within the filler.
  for (let more = 0; more < 3 && segments.length < 3; more += 1) {
    await appendFiller(client, 1);
    segments = await readdir(join(dataDirectory, 'log'));
  }
  ok(segments.length >= 3, `the log of ${dataDirectory} has only ${segments.join(', ')}`);
}

/** Appends this many MiB of pages to the stream `filler`. */
export async function appendFiller(client: GraveyarClient, mebibytes: number): Promise<void> {
  const event = { type: 'filler', data: new Uint8Array(16 * KiB) };
  for (let i = 0; i < mebibytes; i += 1) {
    await Promise.all(Array.from({ length: MiB / event.data.length }, () => client.append('filler', [event])));
  }
}

/** Waits until the member that answers has built its indexes. */
export function untilIndexed(client: GraveyarClient): Promise<void> {
  return eventually('the indexes', async () => {
    const { indexes } = await client.indexes.list();
    return indexes.every(({ state }) => state === 'ready' || state === 'off');
  });
}

/** Creates a server in this process, with small log segments, and a client. Starts nothing. */
export async function serverOn(dataDirectory: string, flags: Flags = {}): Promise<[LocalServer, GraveyarClient]> {
  const [port, metricsPort] = await freePorts(2);
  const ports = { port: String(port), metricsHost: '127.0.0.1', metricsPort: String(metricsPort) };
  const sizes = { memoryLimit: '1GiB', segmentSize: '1MiB', reclaimRate: '64GiB', workers: '0', gracePeriod: '200ms' };
  const server = new LocalServer({ dataDirectory, ...ports, ...sizes, ...flags }, dataDirectory);
  return [server, new GraveyarClient(`127.0.0.1:${port}`)];
}

/**
 * Creates the data directory of a single server, with the index `customer` on that field of the
 * data. Throws unless the store is deep. `copyWithLinks` gives each test a copy of its own.
 */
export async function buildDeepStore(dataDirectory: string, options: DeepStoreOptions = {}): Promise<void> {
  const { size = 1, before, after } = options;
  await createWithSmallIdRuns(dataDirectory);
  const [server, client] = await serverOn(dataDirectory, { diskReserve: '0' });
  try {
    await server.start();
    await client.indexes.create('customer', { data: 'customer' });
    await before?.(client);
    for (let run = 0; run < 2 * size; run += 1) await appendRun(client, run);
    await after?.(client);
    await untilIndexed(client);
  } finally {
    client.close();
    await server.stop();
  }
  await deepen(dataDirectory, 16 * size);
  await assertRuns(dataDirectory);
}

/**
 * Appends enough orders for a run of the index `customer`, and waits until it is stored. Without
 * that wait, a builder that lags takes later orders into this run, and leaves too few for the next.
 */
async function appendRun(client: GraveyarClient, run: number): Promise<void> {
  const storedBytes = async (): Promise<number> =>
    (await client.indexes.list()).indexes.find(({ name }) => name === 'customer')?.bytes ?? 0;
  const before = await storedBytes();
  await appendOrders(client, (run * APPENDS) / 2, ((run + 1) * APPENDS) / 2);
  await eventually(`run ${run} of the index`, async () => (await storedBytes()) > before);
}

/** Creates the data directory of a single server without events. */
async function createWithSmallIdRuns(dataDirectory: string): Promise<void> {
  await (await openReplicatedStore(dataDirectory, { segmentBytes: MiB })).close();
  const state = await openState(join(dataDirectory, 'state'));
  const progress = encodeProgress(ID_SHAPE, NOTHING_INDEXED);
  await state.write((batch) => batch.put(metaKeys.eventIds, progress)).finally(() => state.close());
}

async function assertRuns(dataDirectory: string): Promise<void> {
  const state = await openState(join(dataDirectory, 'state'), { readOnly: true });
  const reads = Promise.all([readMeta(state, dataDirectory), readManifest(localIndexStore(state))]);
  const [meta, manifest] = await reads.finally(() => state.close());
  const counts = {
    idRuns: meta === null ? 0 : liveRuns(meta.eventIds.shape, meta.eventIds.progress).length,
    indexRuns: manifest?.indexes.find(({ definition }) => definition.name === 'customer')?.runs.length ?? 0,
  };
  ok(Math.min(...Object.values(counts)) >= 2, `${dataDirectory} is not deep: ${JSON.stringify(counts)}`);
}
