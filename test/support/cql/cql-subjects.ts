/**
 * Stores over the tables of a CQL database, as the subjects of the contract suites.
 */
import type { CqlStore } from '../../../src/storage/cql/server/cql-store.ts';
import { openCqlStore } from '../../../src/storage/cql/server/open-cql-store.ts';
import type { CqlStoreOptions } from '../../../src/storage/cql/server/open-cql-store.ts';
import { systemClock } from '../../../src/lib/clock.ts';
import type { Clock } from '../../../src/lib/clock.ts';
import { createPipeline } from '../../../src/pipeline/create-pipeline.ts';
import type { ComposedPipeline } from '../../../src/pipeline/create-pipeline.ts';
import type { CqlTables } from '../../../src/storage/cql/control-table.ts';
import { subscriptionContractSettings } from '../../contract/subscription.contract.ts';
import type { LifeSubject } from '../../contract/stream-life.contract.ts';
import { eventually } from '../eventually.ts';
import { ManualClock } from '../manual-clock.ts';

/** No stall of a busy machine changes the leader, or fails a call. */
const PATIENCE_MILLIS = 200_000;

/** Erasing and reclaiming begin at once, and passes follow each other. */
export const EAGER = { lookMillis: 10, removal: { checkMillis: 5, everythingMillis: 0 } } as const;

type NodeOptions = Omit<CqlStoreOptions, 'node'>;

export interface CqlSubject {
  readonly leader: CqlStore;
  readonly client: ComposedPipeline;
  readonly clock: null;
  readonly close: () => Promise<void>;
}

/** Opens a node that keeps few pages in memory, so that most reads reach the database. */
export async function openPatientStore(tables: CqlTables, id = 1, options: NodeOptions = {}): Promise<CqlStore> {
  const node = { id, name: `node-${id}`, endpoint: '' };
  const times = { leaseMillis: PATIENCE_MILLIS, answerMillis: PATIENCE_MILLIS, followMillis: 10 };
  return (await openCqlStore(tables, { node, ...times, recentBytes: 2_000, ...options })).store;
}

/**
 * A pipeline that appends at the leader, and reads and subscribes at another node. An append
 * resolves when that node shows it, because the suites also read without consistency.
 */
export async function leaderAndFollower(tables: CqlTables, options: NodeOptions = {}): Promise<CqlSubject> {
  const { signal } = new AbortController();
  const leader = await openPatientStore(tables, 1, options);
  await leader.grant(signal);
  const follower = await openPatientStore(tables, 2, options);
  const { clock = systemClock } = options;
  const writing = createPipeline(leader, { clock });
  const client = createPipeline(follower, {
    clock,
    read: { consistencyWaitMillis: PATIENCE_MILLIS },
    subscribe: { settings: subscriptionContractSettings },
  });
  client.append = async (...call) => {
    const results = await writing.append(...call);
    await follower.awaitLinearizable(signal);
    return results;
  };
  const close = async (): Promise<void> => {
    await Promise.all([client.stop(), writing.stop()]);
    await follower.close();
    await leader.close();
  };
  return { leader, client, clock: null, close };
}

/** Like {@link leaderAndFollower}, with a time of day that the suite sets. Timers are real. */
export async function livingStore(tables: CqlTables, removal: 'hides' | 'reclaims'): Promise<LifeSubject> {
  const manual = new ManualClock();
  const clock: Clock = { ...systemClock, nowMicros: () => manual.micros };
  const { leader, client, close } = await leaderAndFollower(tables, { clock, ...(removal === 'hides' ? {} : EAGER) });
  return { client, clock: manual, close, ...(removal === 'hides' ? {} : { reclaim: () => untilRemoved(leader) }) };
}

/** Resolves when an {@link EAGER} leader has erased and reclaimed all that it can now. */
export async function untilRemoved(leader: CqlStore): Promise<void> {
  const gauge = async (name: string): Promise<number> => (await leader.gauges()).get(`reclaim_${name}`) ?? NaN;
  await leader.awaitLinearizable(AbortSignal.timeout(PATIENCE_MILLIS));
  await eventually('the erasures', async () => (await gauge('erasures_pending')) === 0);
  // Without any metadata, there is no pass.
  if ((await leader.listStreams('$$', null, 1)).length === 0) return;
  // The current pass may have begun too early.
  const passes = await gauge('passes_total');
  await eventually('a whole pass', async () => (await gauge('passes_total')) >= passes + 2);
}
