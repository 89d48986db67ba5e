/**
 * Opens a store over the tables of a CQL database, and assembles its parts.
 */
import { randomUUID } from 'node:crypto';
import { StoreError } from '../../../domain/errors.ts';
import { DEFAULT_ERASURE_BYTES_MAX } from '../../../domain/removal/erasure-limit.ts';
import { assert, defined } from '../../../lib/assert.ts';
import type { Clock } from '../../../lib/clock.ts';
import { systemClock } from '../../../lib/clock.ts';
import { randomFraction } from '../../../lib/random.ts';
import type { CqlTables, NodeRecord } from '../control-table.ts';
import { copyNoteIn } from '../copy-claim.ts';
import { CqlReader } from '../cql-reader.ts';
import { FollowedState } from '../followed-state.ts';
import { newestTail } from '../log/buckets.ts';
import { LogPages } from '../log/log-pages.ts';
import { readProgress } from '../progress.ts';
import type { RemovalSettings } from '../removal/remover.ts';
import { askWithin } from '../until-answered.ts';
import type { IndexShape } from '../../state/event-id-index/index-shape.ts';
import { silentLogger } from '../../../runtime/telemetry/logger.ts';
import type { Logger } from '../../../runtime/telemetry/logger.ts';
import { CqlStore } from './cql-store.ts';
import { Election } from './election.ts';
import { refuseOldServers } from './old-servers.ts';

const RECENT_BYTES = 4 * 1024 * 1024;

export interface CqlStoreOptions {
  readonly node: Omit<NodeRecord, 'beat' | 'shown' | 'level'>;
  readonly clock?: Clock;
  /** Returns numbers from 0 up to, but not including, 1. */
  readonly random?: () => number;
  readonly logger?: Logger;
  readonly idFilterBytes?: number | undefined;
  /** Memory for the newest pages of the log. */
  readonly recentBytes?: number;
  /** See `TermParts`. */
  readonly idShape?: IndexShape;
  /** A leader that shows no sign of life for so long is replaced. */
  readonly leaseMillis?: number;
  /** How long the database may take to answer. */
  readonly answerMillis?: number;
  /** Between two looks at the log by a node that does not lead. */
  readonly followMillis?: number;
  /**
   * The time between two heartbeats, which also say what the node shows. The default is a quarter
   * of the lease.
   */
  readonly lookMillis?: number;
  readonly removal?: RemovalSettings;
  /** See `CqlStoreParts`. */
  readonly erasureBytesMax?: number;
  /** Closes the connection to the database. */
  readonly disconnect?: () => Promise<void>;
}

/** The parts of a store that others use. */
export interface OpenedCqlStore {
  readonly store: CqlStore;
  readonly election: Election;
}

/**
 * Opens the store, and creates it if the tables are empty. Rejects with NOT_SERVING when the
 * database does not answer, and like `refuseOldServers`. The caller closes the connection then.
 */
export async function openCqlStore(tables: CqlTables, options: CqlStoreOptions): Promise<OpenedCqlStore> {
  const { clock = systemClock, random = randomFraction, logger = silentLogger, leaseMillis = 4000 } = options;
  const { answerMillis = 10_000, followMillis = 50, disconnect = () => Promise.resolve() } = options;
  assert(options.node.id > 0, 'a node has an id above 0');
  const retries = { clock, random };
  const closed = new AbortController();
  const ask = askWithin(retries, closed.signal, answerMillis);
  const fresh = { clusterId: randomUUID(), lineage: randomUUID(), epoch: 0, claim: '', leader: 0 };
  const created = await ask(() => tables.control.create(fresh));
  // Reading again is safe: a repeated attempt may have found the record of the first one.
  const record = created.applied ? fresh : defined(await ask(() => tables.control.read()), 'the record of the store');
  if (copyNoteIn(record) !== null) {
    const advice = 'complete it by running the same "graveyar copy" or "graveyar backup restore" again';
    const details = { path: 'the keyspace', advice };
    throw new StoreError('IDENTITY_CONFLICT', `the keyspace is an incomplete copy: ${details.advice}`, details);
  }
  await refuseOldServers(() => ask(() => tables.control.nodes()), clock, leaseMillis);
  const pages = new LogPages(tables.log, ask, options.recentBytes ?? RECENT_BYTES);
  const reader = new CqlReader({ pages, table: tables.state, ask });
  const logEnd = async (known: number): Promise<number> => (await ask(() => newestTail(tables.log, known)))?.next ?? 0;
  const progress = await ask(() => readProgress(tables.state));
  const followed = await FollowedState.open({ pages, table: tables.state, ask, clock, logEnd }, progress);
  const { node } = options;
  const election = new Election(
    { control: tables.control, retries, node, leaseMillis, shown: () => followed.end },
    record,
  );
  const store = new CqlStore({
    tables,
    pages,
    reader,
    retries,
    clock,
    followed,
    election,
    ask,
    logger,
    idFilterBytes: options.idFilterBytes,
    idShape: options.idShape,
    answerMillis,
    idleMillis: 1000,
    followMillis,
    lookMillis: options.lookMillis ?? leaseMillis / 4,
    leaseMillis,
    name: node.name,
    removal: options.removal ?? {},
    erasureBytesMax: options.erasureBytesMax ?? DEFAULT_ERASURE_BYTES_MAX,
    leaderWaitMillis: 2 * leaseMillis,
    disconnect: async () => {
      closed.abort(new StoreError('NOT_SERVING', 'the store is closed', { reason: 'the store is closed' }));
      await disconnect();
    },
  });
  return { store, election };
}
