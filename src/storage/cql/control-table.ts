/**
 * The port to the two small tables by which the nodes of a store find each other and their leader.
 * Types only.
 */
import type { LogTable, Swapped } from './log/log-table.ts';
import type { StateTable } from './state-table.ts';

/** What all nodes agree on. Only conditional writes change it. */
export interface StoreRecord {
  readonly clusterId: string;
  /** Identifies the history of events. */
  readonly lineage: string;
  /** Increases with each leader. No two leaders have the same. */
  readonly epoch: number;
  /** Names the attempt that began the epoch. */
  readonly claim: string;
  /** The node that leads; 0: none wants to. */
  readonly leader: number;
}

export type LeaderClaim = Pick<StoreRecord, 'epoch' | 'claim' | 'leader'>;

/** What a node tells about itself. It disappears some time after the node has ended. */
export interface NodeRecord {
  /** Random for each start of a process. */
  readonly id: number;
  readonly name: string;
  /** `host:port` for clients; empty if it has none. */
  readonly endpoint: string;
  /** Increases while the node lives. */
  readonly beat: number;
  /** The number of events that the node shows. */
  readonly shown: number;
  /** The node's feature level. */
  readonly level: number;
}

/** All calls reject with a `CqlFailure` when the database gave no answer. */
export interface ControlTable {
  /** Null: the store does not exist. */
  read(): Promise<StoreRecord | null>;

  /** Creates the store unless it exists. */
  create(record: StoreRecord): Promise<Swapped<StoreRecord>>;

  /** Replaces the leader if the epoch is still the expected one. */
  claim(expected: number, claim: LeaderClaim): Promise<Swapped<Pick<StoreRecord, 'epoch'>>>;

  /** Replaces the node's own record. */
  beat(node: NodeRecord): Promise<void>;

  /** The nodes that were alive lately. */
  nodes(): Promise<readonly NodeRecord[]>;

  /**
   * Makes servers that cannot follow a rewritten log refuse to start on a keyspace of schema 2. For
   * `indexes` or erased `fields`, it makes those without that feature refuse any keyspace.
   */
  excludeOlder(reason?: 'indexes' | 'fields'): Promise<void>;
}

/** All tables of a store. */
export interface CqlTables {
  readonly log: LogTable;
  readonly state: StateTable;
  readonly control: ControlTable;
  /** Adapts later reads to the keyspace's replication. New replicas can look like lost data. */
  readonly followReplication?: () => Promise<unknown>;
}
