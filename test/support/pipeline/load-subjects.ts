/**
 * Stores for runs of loads: one node that reclaims, a Raft cluster, and nodes over a CQL database.
 * All are in memory, and have a cache of events that is too small for a run.
 */
import { defined } from '../../../src/lib/assert.ts';
import { ByteBudget } from '../../../src/lib/flow/byte-budget.ts';
import { createPipeline } from '../../../src/pipeline/create-pipeline.ts';
import type { ComposedPipeline, PipelineOptions } from '../../../src/pipeline/create-pipeline.ts';
import type { Store } from '../../../src/storage/ports/store.ts';
import { MemoryKeyValue } from '../../../src/storage/key-value/memory-key-value.ts';
import { EventState } from '../../../src/storage/state/event-state.ts';
import { StreamRuns } from '../../../src/storage/state/stream-runs/stream-runs.ts';
import { MemoryCluster } from '../cluster/memory-cluster.ts';
import { EAGER, openPatientStore } from '../cql/cql-subjects.ts';
import { memoryTables } from '../cql/memory-tables.ts';
import { TINY_RUNS } from '../indexes/indexed-node.ts';
import { ManualClock } from '../manual-clock.ts';
import { MemoryStore } from '../store/memory-store.ts';
import { reclaimerOf } from '../store/state-twins.ts';

export interface LoadSubject {
  /** Null: the time of the machine. */
  readonly clock: ManualClock | null;
  readonly leader: () => Promise<ComposedPipeline>;
  readonly readers: () => readonly ComposedPipeline[];
  /** Replaces the leader, or reclaims space. */
  readonly disturb: () => Promise<void>;
  readonly close: () => Promise<void>;
}

const { signal } = new AbortController();
const CACHE_BYTES = 64 * 1024;

function pipelineOf(store: Store, cacheBytes: number, options: PipelineOptions = {}): ComposedPipeline {
  store.cacheEvents(new ByteBudget('hot-streams', cacheBytes));
  return createPipeline(store, { read: { consistencyWaitMillis: 200_000 }, ...options });
}

/** Its stream index is packed after a few writes. */
export async function reclaimingNode(cacheBytes = CACHE_BYTES): Promise<LoadSubject> {
  const clock = new ManualClock();
  const limits = { bytes: 4096, streams: 100, writes: 8, packEntries: 32 };
  const keyValue = await StreamRuns.open(new MemoryKeyValue(), 'memory', limits);
  const state = await EventState.open(keyValue, undefined, undefined, { clock });
  const store = MemoryStore.over(state);
  const pipeline = pipelineOf(store, cacheBytes, { clock });
  const reclaimer = reclaimerOf(state, clock);
  return {
    clock,
    leader: () => Promise.resolve(pipeline),
    readers: () => [pipeline],
    disturb: () => reclaimer.erase(signal).then(() => reclaimer.pass('full', signal)),
    close: () => pipeline.stop().then(() => store.close()),
  };
}

/**
 * With `lags`, the crashed leader stays away until the next disturbance, and then needs a snapshot.
 */
export async function raftMembers(cacheBytes = CACHE_BYTES, lags = false): Promise<LoadSubject> {
  const eager = { runShape: TINY_RUNS, reclaim: { checkMillis: 5 }, trimBytes: 1, keepEntries: 1, keepBytes: 1 };
  const cluster = await MemoryCluster.start(['a', 'b', 'c'], lags ? eager : {});
  let away: string | null = null;
  const pipelines = new Map([...cluster.members].map(([name, { node }]) => [name, pipelineOf(node.store, cacheBytes)]));
  return {
    clock: null,
    leader: async () => defined(pipelines.get((await cluster.leader()).name), 'the leader'),
    readers: () => [...pipelines.values()],
    disturb: async () => {
      if (away === null) {
        away = (await cluster.leader()).name;
        await pipelines.get(away)?.stop();
        pipelines.delete(away);
        await cluster.crash(away);
        await cluster.leader();
        if (lags) return;
      }
      const { store } = (await cluster.open(away)).node;
      pipelines.set(away, pipelineOf(store, cacheBytes));
      away = null;
      if (lags) await store.waitForApplied((await cluster.leader()).node.store.appliedEnd, signal);
    },
    close: async () => {
      for (const pipeline of pipelines.values()) await pipeline.stop();
      await cluster.stop();
    },
  };
}

/** A new node replaces the leader; the follower keeps its memory. */
export async function cqlNodes(cacheBytes = CACHE_BYTES): Promise<LoadSubject> {
  const tables = memoryTables();
  let ids = 0;
  const open = async (): Promise<{ readonly store: Store; readonly pipeline: ComposedPipeline }> => {
    const store = await openPatientStore(tables, ++ids, {
      ...EAGER,
      removal: { ...EAGER.removal, runShape: TINY_RUNS },
    });
    return { store, pipeline: pipelineOf(store, cacheBytes) };
  };
  let leader = await open();
  await leader.store.grant(signal);
  const follower = await open();
  const stop = ({ pipeline, store }: typeof leader): Promise<void> => pipeline.stop().then(() => store.close());
  return {
    clock: null,
    leader: () => Promise.resolve(leader.pipeline),
    readers: () => [leader.pipeline, follower.pipeline],
    disturb: async () => {
      await stop(leader);
      leader = await open();
      await leader.store.grant(signal);
    },
    close: () => stop(follower).then(() => stop(leader)),
  };
}
