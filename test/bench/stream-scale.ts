/**
 * `npm run bench -- stream-scale`: whether a load, an append and a restart cost more in a store of
 * many streams. Fills the event state directly, then measures it in a new process: pipeline and
 * RocksDB within the memory plan, without gRPC and log. Prints one JSON line, with the ratios of
 * the last size to the first. `--directory` keeps the stores for the next run.
 *
 * npm run bench -- stream-scale [--streams 1000000,10000000] [--events 2] [--operations 50000]
 *   [--memory-mib 1024] [--directory PATH]
 */
import { execFileSync } from 'node:child_process';
import { randomBytes, randomUUID } from 'node:crypto';
import { existsSync, mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import type { ProposedEvent } from '../../src/domain/event.ts';
import { assert, defined } from '../../src/lib/assert.ts';
import { systemClock } from '../../src/lib/clock.ts';
import { ByteBudget } from '../../src/lib/flow/byte-budget.ts';
import { MiB } from '../../src/lib/sizes.ts';
import { createPipeline } from '../../src/pipeline/create-pipeline.ts';
import { planMemory } from '../../src/server/resources/memory-plan.ts';
import { meterReads } from '../../src/storage/metered-store.ts';
import { encodeGroup } from '../../src/storage/record/group.ts';
import { openState } from '../../src/storage/rocks/open-state.ts';
import { EventState } from '../../src/storage/state/event-state.ts';
import { ANY } from '../support/events.ts';
import { MemoryStore } from '../support/store/memory-store.ts';
import { repeat, upTo } from './measure.ts';
import { SERVER_MEMORY_MIB } from './server-memory.ts';

const { values } = parseArgs({
  options: {
    streams: { type: 'string', default: '1000000,10000000' },
    events: { type: 'string', default: '2' },
    operations: { type: 'string', default: '50000' },
    'memory-mib': { type: 'string', default: String(SERVER_MEMORY_MIB) },
    directory: { type: 'string' },
    /** The store that this process measures. */
    measure: { type: 'string' },
  },
});
const events = Number(values.events);
const operations = Number(values.operations);
const memory = planMemory(Number(values['memory-mib']) * MiB);
const GROUP_APPENDS = 2048;
const HOT_STREAMS = 1000;
const DATA = randomBytes(200);
const NOTHING = new Uint8Array(0);
const { signal } = new AbortController();

type Costs = Readonly<Record<string, number>>;

/** Neighbours in time are not neighbours in the order of ids. */
function streamIdOf(stream: number): string {
  return `order-${(Math.imul(stream, 0x9e37_79b1) >>> 0).toString(16)}`;
}

function newEvent(): ProposedEvent {
  return { id: randomUUID(), type: 'changed', data: DATA, contentType: '', metadata: NOTHING, tags: [] };
}

async function open(path: string, writeBufferSize: number): Promise<EventState> {
  const engine = await openState(path, { maxOpenFiles: memory.tables, writeBufferSize });
  return EventState.open(engine, path, undefined, { idFilterBytes: memory.idFilters });
}

/** Appends to every stream in turn, so that the events of a stream lie far apart. */
async function fill(path: string, streams: number): Promise<void> {
  const state = await open(path, 128 * MiB);
  const createdAt = systemClock.nowMicros();
  let applied: Promise<unknown> = Promise.resolve();
  for (let from = 0, index = 1; from < streams * events; from += GROUP_APPENDS, index += 1) {
    const appends = Array.from({ length: Math.min(GROUP_APPENDS, streams * events - from) }, (_, i) => {
      const [streamNumber, firstRevision] = [(from + i) % streams, Math.floor((from + i) / streams)];
      const streamId = streamIdOf(streamNumber);
      return { streamId, streamNumber, firstRevision, firstPosition: from + i, createdAt, events: [newEvent()] };
    });
    const group = encodeGroup(appends);
    await applied;
    applied = state.apply([{ index, term: 1, group }]);
  }
  await applied;
  await state.flush();
  await untilCompacted(state);
  await state.close();
}

async function untilCompacted(state: EventState): Promise<void> {
  do await setTimeout(200);
  while ((await state.gauges()).get('rocksdb_running_compactions') !== 0);
}

/** Processor time for each operation in microseconds, after a warm-up of the same length. */
async function costOf(inFlight: number, count: number, operation: () => Promise<unknown>): Promise<number> {
  await repeat(inFlight, upTo(count), operation);
  const before = process.cpuUsage();
  await repeat(inFlight, upTo(count), operation);
  const { user, system } = process.cpuUsage(before);
  return Math.round((user + system) / count);
}

async function measure(path: string, streams: number): Promise<Costs> {
  const began = performance.now();
  const state = await open(path, memory.writeBuffer);
  const restartMillis = Math.round(performance.now() - began);
  await untilCompacted(state);
  const store = MemoryStore.over(state);
  store.cacheEvents(new ByteBudget('hot-streams', memory.eventCache));
  const pipeline = createPipeline(store, {
    storeReads: meterReads(store, new ByteBudget('responses', memory.responses), systemClock),
  });
  const anyOf = (count: number): string => streamIdOf(Math.floor(Math.random() * count));
  const read = {
    direction: 'forwards',
    fromRevision: null,
    limit: null,
    consistency: { kind: 'linearizable' },
  } as const;
  const load = async (among: number): Promise<void> => {
    const loaded = await pipeline.loadStream({ streamId: anyOf(among), ...read }, signal);
    assert((loaded?.batch?.count ?? 0) >= events, 'a load has the events of its stream');
  };
  const append = (): Promise<unknown> => {
    const part = { streamId: anyOf(streams), events: [newEvent()], expectedVersion: ANY };
    return pipeline.append({ streams: [part], condition: null }, signal);
  };
  const costs = {
    restartMillis,
    loadMicros: await costOf(64, operations, () => load(streams)),
    singleLoadMicros: await costOf(1, operations / 10, () => load(streams)),
    hotLoadMicros: await costOf(64, operations, () => load(Math.min(streams, HOT_STREAMS))),
    appendMicros: await costOf(64, operations, append),
    peakResidentMiB: Math.round(process.resourceUsage().maxRSS / 1024),
    tablesMiB: Math.round(((await state.gauges()).get('rocksdb_live_sst_bytes') ?? 0) / MiB),
  };
  await pipeline.stop();
  await store.close();
  return costs;
}

async function compare(directory: string): Promise<void> {
  const sizes: Costs[] = [];
  for (const streams of values.streams.split(',')) {
    const path = join(directory, `${streams}x${events}`);
    if (!existsSync(path)) await fill(path, Number(streams));
    const args = [import.meta.filename, ...process.argv.slice(2), '--streams', streams, '--measure', path];
    const costs = JSON.parse(execFileSync(process.execPath, args, { encoding: 'utf8' })) as Costs;
    sizes.push({ streams: Number(streams), ...costs });
    console.error(sizes.at(-1));
  }
  const [first, last] = [defined(sizes[0], 'a size'), defined(sizes.at(-1), 'a size')];
  const ratios = Object.entries(last).map(
    ([name, value]) => [name, Number((value / (first[name] ?? NaN)).toFixed(2))] as const,
  );
  console.log(JSON.stringify({ sizes, ratios: Object.fromEntries(ratios) }));
}

if (values.measure !== undefined) {
  console.log(JSON.stringify(await measure(values.measure, Number(values.streams))));
} else {
  const directory = values.directory ?? mkdtempSync(join(tmpdir(), 'stream-scale-'));
  mkdirSync(directory, { recursive: true });
  try {
    await compare(directory);
  } finally {
    if (values.directory === undefined) rmSync(directory, { recursive: true });
  }
}
