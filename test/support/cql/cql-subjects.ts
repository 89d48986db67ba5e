/**
 * Stores over the tables of a CQL database, as the subjects of the contract suites.
 */
import type { CqlStore } from '../../../src/storage/cql/node/cql-store.ts';
import { openCqlStore } from '../../../src/storage/cql/node/open-cql-store.ts';
import { createPipeline } from '../../../src/pipeline/create-pipeline.ts';
import type { ComposedPipeline } from '../../../src/pipeline/create-pipeline.ts';
import type { CqlTables } from '../../../src/storage/cql/control-table.ts';
import { subscriptionContractSettings } from '../../contract/subscription.contract.ts';

/** No stall of a busy machine changes the leader, or fails a call. */
const PATIENCE_MILLIS = 200_000;

export interface CqlSubject {
  readonly client: ComposedPipeline;
  readonly clock: null;
  readonly close: () => Promise<void>;
}

/** Opens a node that keeps few pages in memory, so that most reads reach the database. */
export async function openPatientStore(tables: CqlTables, id = 1): Promise<CqlStore> {
  const node = { id, name: `node-${id}`, endpoint: '' };
  const times = { leaseMillis: PATIENCE_MILLIS, answerMillis: PATIENCE_MILLIS, followMillis: 10 };
  return (await openCqlStore(tables, { node, ...times, recentBytes: 2_000 })).store;
}

/**
 * A pipeline that appends at the leader, and reads and subscribes at another node. An append
 * resolves when that node shows it, because the suites also read without consistency.
 */
export async function leaderAndFollower(tables: CqlTables): Promise<CqlSubject> {
  const { signal } = new AbortController();
  const leader = await openPatientStore(tables, 1);
  await leader.grant(signal);
  const follower = await openPatientStore(tables, 2);
  const writing = createPipeline(leader);
  const client = createPipeline(follower, {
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
  return { client, clock: null, close };
}
