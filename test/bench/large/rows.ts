/**
 * The tasks that the large store is measured with, in an order in which each finds what it needs.
 * A task rejects if it fails. One that can take long ends with its signal, and says how far it got.
 */
import { randomInt, randomUUID } from 'node:crypto';
import { globSync, statSync, writeFileSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { setTimeout as sleep } from 'node:timers/promises';
import { KurrentDBClient } from '@kurrent/kurrentdb-client';
import type { GraveyarClient } from '../../../src/client/index.ts';
import { nth } from '../../support/nth.ts';
import type { ServerProcess } from '../../support/processes/server-process.ts';
import { repeat, upTo } from '../measure.ts';
import type { LargeStore } from './large-store.ts';
import { appendNumber, disputes, order, person } from './workload.ts';

interface Scene {
  readonly store: LargeStore;
  readonly signal: AbortSignal;
}

export interface Row {
  /** Resolves with what the row reports besides the usage. */
  readonly run: (scene: Scene) => Promise<object>;
  /** Stops the server before a task that needs no server. Such a task has no writer. */
  readonly stopsWith?: NodeJS.Signals;
}

const POLL_MILLIS = 500;
const RETRIES = 300;
const ERASED_ORDER = 8_988;
/** One append in 144 begins about 1 % of the streams. */
const DELETION_STEP = 144;
const NEWEST = 'events?direction=backwards&limit=50';
const PAGE_CALLS = [
  'cluster',
  'groups',
  'indexes',
  'history',
  'streams?pageSize=100',
  'streams?prefix=refund-',
  NEWEST,
  `${NEWEST}&type=disputed`,
  `${NEWEST}&streamPrefix=refund-`,
  `${NEWEST}&streamPrefix=order-a`,
  `events?tag=${person(40)}`,
  `events?correlationId=${randomUUID()}`,
  `streams/ledger-main/${NEWEST}`,
];

export const ROWS: Readonly<Record<string, Row>> = {
  writer: { run: () => sleep(30_000, {}) },
  restart: { stopsWith: 'SIGKILL', run: ({ store }) => store.open().then(() => ({})) },
  'new-streams': appends(5_000, 1, () => `note-${randomUUID()}`),
  'old-streams': appends(5_000, 1, (store) => oldOrder(store, 0.25)),
  'new-batches': appends(2_000, 50, () => `note-${randomUUID()}`),
  // After a start, lookups build the filters of event ids.
  'first-batches': appends(6_000, 50, (store) => oldOrder(store, 0.25)),
  'old-batches': appends(2_000, 50, (store) => oldOrder(store, 0.25)),
  retries: { run: retry },
  page: { run: callPage },
  views: { run: readViews },
  streams: { run: listStreams },
  types: { run: (scene) => online(scene, 'types') },
  count: { run: (scene) => online(scene, 'read', '--all', '--count') },
  'type-group': group({ filter: { kind: 'query', query: { items: [{ types: ['disputed'] }] } } }),
  'prefix-group': group({ filter: { kind: 'type-prefix', prefix: 'disp' } }),
  backup: { run: backUp },
  verify: { run: (scene) => offline(scene, 'backup', 'verify', '--from', 'archive') },
  drill: { run: (scene) => online(scene, 'backup', 'drill', '--from', 'archive', '--scratch', '.') },
  export: { run: (scene) => online(scene, 'export', 'exported').finally(() => remove(scene.store, 'exported')) },
  query: { run: query },
  member: { run: addMember },
  cp: { stopsWith: 'SIGTERM', run: copyFiles },
  copy: makeStore('copy', '--from', 'server', '--to'),
  fork: makeStore('cluster', 'fork', 'server', '--into'),
  check: { stopsWith: 'SIGTERM', run: (scene) => offline(scene, 'check', 'server') },
  restore: makeStore('backup', 'restore', '--from', 'archive', '--into'),
  index: { run: createIndex },
  erase: { run: erase },
  'delete-one': deletion((store) => [oldOrder(store, 0.01)]),
  'delete-many': deletion(({ filled }) =>
    Array.from({ length: filled.appends / DELETION_STEP }, (_, n) => order(n * DELETION_STEP)),
  ),
  undo: { run: undoDeletion },
};

/** The row that appends the workload until the store has `goal` events of it. */
export function fill(goal: number): Row {
  const run = async ({ store }: Scene): Promise<object> => {
    const { filled, client } = store;
    const goesOn = (): boolean => filled.events < goal;
    await repeat(48, goesOn, () => {
      const { stream, events } = appendNumber(filled.appends++);
      filled.events += events.length;
      return client.append(stream, events);
    });
    store.saveFilled();
    return {};
  };
  return { run };
}

function appends(count: number, length: number, stream: (store: LargeStore) => string): Row {
  const run = async ({ store }: Scene): Promise<object> => {
    const events = Array.from({ length }, () => ({ type: 'noted' }));
    await repeat(16, upTo(count), () => store.client.append(stream(store), events));
    return { appended: count * length, coverage: (await gauges(store.server))('event_id_filter_coverage_ratio') };
  };
  return { run };
}

async function retry({ store }: Scene): Promise<object> {
  let recognized = 0;
  while (recognized < RETRIES) {
    const stream = oldOrder(store, 1);
    for (const { id, type } of await store.client.readStream(stream, { limit: 1 }).toArray()) {
      const { duplicate } = await store.client.append(stream, [{ id, type }]);
      if (!duplicate) throw new Error(`the retry of ${id} in ${stream} was not recognized`);
      recognized++;
    }
  }
  return { recognized };
}

async function callPage({ store }: Scene): Promise<object> {
  for (const path of PAGE_CALLS) await get(store.server, `api/v1/${path}`);
  return { calls: PAGE_CALLS.length };
}

async function readViews({ store }: Scene): Promise<object> {
  const client = KurrentDBClient.connectionString(`kurrentdb://${store.server.address}?tls=false`);
  const options = { direction: 'backwards', fromRevision: 'end', maxCount: 500, resolveLinkTos: true } as const;
  const counts: Record<string, number> = {};
  for (const view of ['$ce-order', '$ce-refund', '$et-disputed']) {
    counts[view] = (await Array.fromAsync(client.readStream(view, options))).length;
  }
  await client.dispose();
  return counts;
}

async function listStreams({ store, signal }: Scene): Promise<object> {
  let streams = 0;
  for await (const _ of store.client.listStreams()) {
    if (signal.aborted) break;
    streams++;
  }
  return { streams };
}

function group(settings: Parameters<GraveyarClient['groups']['create']>[1]): Row {
  const run = async ({ store: { client, filled }, signal }: Scene): Promise<object> => {
    const name = `rare-${randomUUID()}`;
    await client.groups.create(name, settings);
    const { lagEvents, lagIsUpperBound } = await client.groups.get(name);
    let delivered = 0;
    const consumer = client.consume(name, () => {
      delivered++;
    });
    await until(signal, () => delivered >= disputes(filled.appends));
    await consumer.stop();
    await client.groups.delete(name);
    return { lagEvents, lagIsUpperBound, delivered };
  };
  return { run };
}

async function backUp(scene: Scene): Promise<object> {
  await remove(scene.store, 'archive');
  const said = await online(scene, 'backup', 'create', '--to', scene.store.path('archive'));
  return { ...said, archiveMB: megabytes(scene.store, 'archive') };
}

/** The member is killed half-way. It is done when its built-in indexes have caught up too. */
async function addMember({ store, signal }: Scene): Promise<object> {
  const { cluster } = store.client;
  const { port } = store.options;
  writeFileSync(store.path('token'), (await cluster.invite()).token, { mode: 0o600 });
  const flags = ['--name', 'second', '--join', `127.0.0.1:${port + 1}`, '--join-token-file', store.path('token')];
  let member = await store.serve('member', port + 2, flags);
  let received = 0;
  const has = async (events: number): Promise<boolean> =>
    (received = (await gauges(member))('applied_events')) >= events;
  try {
    await until(signal, () => has(store.filled.events / 2));
    member.kill('SIGKILL');
    await member.exited;
    member = await store.serve('member', port + 2, flags);
    const end = (await gauges(store.server))('applied_events');
    await until(signal, async () => (await has(end)) && (await fetch(`${member.metricsUrl}/readyz`)).ok);
    await until(signal, async () => {
      const { indexes } = JSON.parse(await get(member, 'api/v1/indexes')) as { indexes: { end?: string }[] };
      return indexes.every((index) => Number(index.end) >= end);
    });
    return { received };
  } finally {
    await member.stop();
    await remove(store, 'member');
    for (const { id, role } of await cluster.members()) if (role === 'learner') await cluster.remove(id);
  }
}

async function copyFiles({ store, signal }: Scene): Promise<object> {
  await store.run(['cp', '-a', '--reflink=never', 'server', 'copied'], signal);
  await store.run(['find', 'copied', '-type', 'f', '-exec', 'sync', '{}', '+'], signal);
  const storeMB = megabytes(store, 'copied');
  await remove(store, 'copied');
  return { storeMB };
}

/** Runs a command whose last argument is a new data directory. */
function makeStore(...words: string[]): Row {
  return {
    stopsWith: 'SIGTERM',
    run: (scene) => offline(scene, ...words, 'made').finally(() => remove(scene.store, 'made')),
  };
}

function query(scene: Scene): Promise<object> {
  const script = 'fromAll().when({ $init: () => ({ count: 0 }), $any: ({ count }) => ({ count: count + 1 }) });';
  writeFileSync(scene.store.path('count.js'), script);
  return online(scene, 'query', 'count.js');
}

async function createIndex(scene: Scene): Promise<object> {
  const said = await online(scene, 'indexes', 'create', 'sku', '--data', 'sku', '--wait');
  await scene.store.client.indexes.drop('sku');
  return said;
}

function erase(scene: Scene): Promise<object> {
  const tag = person(scene.store.filled.appends > ERASED_ORDER ? ERASED_ORDER : 4);
  return online(scene, 'erase', '--tag', tag, '--reason', 'request', '--wait', '--yes');
}

/** Ends when the server has nothing left to reclaim. */
function deletion(choose: (store: LargeStore) => readonly string[]): Row {
  const run = async ({ store, signal }: Scene): Promise<object> => {
    const before = (await gauges(store.server))('reclaim_removed_events_total');
    const streams = choose(store);
    await repeat(32, upTo(streams.length), (n) => store.client.deleteStream(nth(streams, n)));
    const deletedAt = performance.now();
    let removed = 0;
    await until(signal, async () => {
      const gauge = await gauges(store.server);
      removed = gauge('reclaim_removed_events_total') - before;
      // The lag is rounded down.
      const hasCaughtUp = gauge('reclaim_lag_seconds') + 1 < (performance.now() - deletedAt) / 1000;
      return hasCaughtUp && gauge('reclaim_running') === 0;
    });
    return { streams: streams.length, removed };
  };
  return { run };
}

async function undoDeletion(scene: Scene): Promise<object> {
  const { store, signal } = scene;
  const stream = oldOrder(store, 0.1);
  const length = async (): Promise<number> => (await store.client.readStream(stream).toArray()).length;
  const deleted = await length();
  await store.client.deleteStream(stream);
  const words = [process.execPath, store.options.main, 'backup', 'extract', stream, '--from', store.path('archive')];
  writeFileSync(store.path('old.ndjson'), (await store.run(words, signal)).stdout);
  await online(scene, 'import', 'old.ndjson');
  return { deleted, back: await length() };
}

/** A random order from the oldest `share` of the store, which `delete-many` leaves alone. */
function oldOrder(store: LargeStore, share: number): string {
  const n = randomInt(Math.ceil(store.filled.appends * share)) & ~3;
  return order(n % DELETION_STEP === 0 ? n + 4 : n);
}

/** Runs a command, and reports its progress half-way and its last words. */
async function offline({ store, signal }: Scene, ...words: string[]): Promise<object> {
  const { stdout, stderr } = await store.run([process.execPath, store.options.main, ...words], signal);
  const progress = stderr.trim().split('\n');
  return { said: [progress[progress.length >> 1], progress.at(-1), stdout.trim().split('\n').at(-1)] };
}

function online(scene: Scene, ...words: string[]): Promise<object> {
  return offline(scene, ...words, '--address', scene.store.server.address);
}

async function get(server: ServerProcess, path: string): Promise<string> {
  const answer = await fetch(`${server.metricsUrl}/${path}`);
  if (!answer.ok) throw new Error(`${path} answered ${answer.status}: ${await answer.text()}`);
  return answer.text();
}

async function gauges(server: ServerProcess): Promise<(name: string) => number> {
  const metrics = await get(server, 'metrics');
  return (name) => Number(new RegExp(`^graveyar_store_${name} (.*)`, 'm').exec(metrics)?.[1]);
}

/** Asks seldom, because each question counts as the server's usage. */
async function until(signal: AbortSignal, condition: () => boolean | Promise<boolean>): Promise<void> {
  while (!signal.aborted && !(await condition())) await sleep(POLL_MILLIS);
}

function megabytes(store: LargeStore, name: string): number {
  return globSync(`${store.path(name)}/**`).reduce((sum, path) => sum + statSync(path).blocks * 512, 0) / 1e6;
}

function remove(store: LargeStore, name: string): Promise<void> {
  return rm(store.path(name), { recursive: true, force: true });
}
