/**
 * The store port: what the pipeline needs from storage, independent of the engine. Implementations:
 * a Raft log with the state in RocksDB (`src/cluster`), and a CQL database
 * (`src/storage/cql/server`). Neither this file nor the layers above it may assume RocksDB or Raft.
 *
 * The pipeline always works in the same way. It loads the facts for a decision, decides (a pure
 * function) and commits the decided group. After a commit that ends with `lost-race`, it loads and
 * decides again.
 */
import type { StoreError } from '../../domain/errors.ts';
import type { ByteBudget } from '../../lib/flow/byte-budget.ts';
import type { EncodedGroup } from '../record/group.ts';
import type { StoreReads } from './store-reads.ts';

/**
 * `lost-race`: nothing of the group became durable, because this leader was deposed or another
 * writer was faster. The decision must be repeated.
 */
export type CommitOutcome = 'committed' | 'lost-race';

/** Where decisions continue: the values for the first append of the next group. */
export interface StoreTail {
  /**
   * Position of the next event. Equals the number of events decided so far, including groups in
   * flight.
   */
  readonly nextPosition: number;
  /** `createdAt` of the last append; 0 in an empty store. Microseconds since the epoch. */
  readonly lastCreatedAt: number;
}

/** The right to decide until the epoch ends, and where decisions continue. */
export interface DecisionGrant extends StoreTail {
  /**
   * Identifies the period in which only this store decides, as far as it knows. Increases with each
   * such period.
   */
  readonly epoch: number;
  /** Aborted when the epoch has ended. A store has it if waits for its state can outlast that. */
  readonly ended?: AbortSignal;
}

export interface Store extends StoreReads {
  /**
   * Requests the right to decide. Nothing may be in flight. Resolves once the grant's tail includes
   * everything that any member ever acknowledged. Rejects with NOT_LEADER if another member
   * decides, or if no deciding member is known after a bounded wait; with NOT_SERVING if the store
   * is closed; and with the signal's reason if it is aborted.
   */
  grant(signal: AbortSignal): Promise<DecisionGrant>;

  /**
   * Proves that the epoch had not ended when this was called (`committed`). Decisions made in it
   * from applied state, without a group to commit, are then as valid as committed ones.
   * `lost-race`: the epoch had ended, or this cannot be determined. Rejects like {@link commit}.
   */
  confirm(epoch: number): Promise<CommitOutcome>;

  /**
   * The error for appends that need this feature level (`src/domain/feature-level.ts`) while a
   * member cannot apply them. Null: all members can.
   */
  refusalAtLevel(level: number): StoreError | null;

  /**
   * Why an append of `bytes` must not be committed now, because disks are full. Null: it may be.
   * `maintenance` means deletions, metadata and other system events, which may use space that is
   * reserved for them.
   */
  refuseAppend(bytes: number, kind: 'events' | 'maintenance'): StoreError | null;

  /**
   * Returns why another erasure must not be committed now: too many are not carried out yet.
   * Returns null if it may be committed. With `share`, only that part of the limit may be used.
   */
  refuseErasure(share?: number): StoreError<'OVERLOADED'> | null;

  /**
   * Atomically commits a group that was decided in `epoch`. May be called again before earlier
   * calls have settled; groups take effect in the order of the calls. Resolves once the group is
   * durable (on a majority, with replicas). The group becomes visible (`appliedEnd`) soon after
   * that, possibly after the promise resolved. The store owns the group's bytes from the call on.
   *
   * Resolves with `lost-race` also if the epoch ended before anything was done. Rejects with
   * OUTCOME_UNKNOWN if the epoch ended or the store stopped during the commit; with OVERLOADED if
   * too much is uncommitted (nothing was done); and with STORAGE_IO if a write failed. That error
   * is final: all later calls fail too.
   *
   * After any result other than `committed`, no later group of the epoch becomes durable until
   * `grant()` was called again with nothing in flight, because those groups were decided on top of
   * one that does not exist.
   */
  commit(group: EncodedGroup, epoch: number): Promise<CommitOutcome>;

  /** Keeps events that are read often in memory from now on, within a budget of their own. */
  cacheEvents(budget: ByteBudget): CacheCounts;

  /** Keeps the data that loads fetch within a budget of its own from now on. */
  limitLoads(budget: ByteBudget): void;

  /** Values for metrics, by name, for example RocksDB sizes in bytes. */
  gauges(): Promise<ReadonlyMap<string, number>>;

  /**
   * Rejects when the store failed permanently (a write or sync failed); the process must then end.
   * Never resolves.
   */
  readonly failed: Promise<never>;

  /**
   * Finishes the commits in flight, makes the state durable and releases all resources. Idempotent.
   */
  close(): Promise<void>;
}

/** How many records or pages reads have found in the cache of events, and how many they fetched. */
export interface CacheCounts {
  readonly hits: number;
  readonly misses: number;
}
