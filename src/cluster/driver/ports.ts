/**
 * What a driver is constructed from, and the events that it reports to its member. Types only.
 */
import type { Clock } from '../../lib/clock.ts';
import type { EventState } from '../../storage/state/event-state.ts';
import type { RaftLogStore } from '../../storage/log/raft-log/raft-log-store.ts';
import type { ClusterObserver } from '../../runtime/telemetry/cluster-observer.ts';
import type { Logger } from '../../runtime/telemetry/logger.ts';
import type { MemberReports } from '../membership/member-report.ts';
import type { PeerRecords } from '../rollback-detection/peer-records.ts';
import type { VotePermission } from '../rollback-detection/vote-permission.ts';
import type { MemberDisk } from '../disk/member-disk.ts';
import type { Configuration } from '../membership/configuration.ts';
import type { Quarantine } from '../quarantine.ts';
import type { Transport } from '../transport.ts';
import type { Failure } from './failure.ts';
import type { DriverSettings } from './settings.ts';

export interface DriverParts {
  /** This member. */
  readonly id: number;
  readonly log: RaftLogStore;
  readonly state: EventState;
  /** As of the state's applied index. */
  readonly configuration: Configuration;
  readonly settings: DriverSettings;
  /** Null: there are no other members. */
  readonly transport: Transport | null;
  /**
   * Records durably that this member belongs to the cluster of a snapshot, before the snapshot
   * takes effect.
   */
  readonly joinCluster: (clusterId: string) => Promise<void>;
  readonly failure: Failure;
  readonly votes: VotePermission;
  readonly records: PeerRecords;
  readonly reports: MemberReports;
  readonly quarantine: Quarantine;
  readonly disk: MemberDisk;
  readonly clock: Clock;
  readonly random: () => number;
  /** Resolves one turn of the event loop later. */
  readonly nextTurn: () => Promise<void>;
  readonly observer: ClusterObserver;
  readonly logger: Logger;
}

/** Notified of changes, in the turn in which they happen. Must not throw. */
export interface DriverListener {
  /** A configuration is in force, and about to be durable in the state. */
  configured(configuration: Configuration): void;
  /** Role, term or leader changed. */
  leaderChanged(): void;
  /** Entries were applied. */
  applied(): void;
  /** A tick has passed. */
  ticked?(): void;
}
