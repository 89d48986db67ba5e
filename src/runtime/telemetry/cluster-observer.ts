/**
 * The port through which a cluster member reports its work. Metrics and tests implement it.
 * Implementations must return at once and must not throw.
 */

export interface ClusterObserver {
  /**
   * The role, term or leader of this member has changed. `leaderId` is 0 when no leader is known.
   */
  roleChanged(role: 'leader' | 'follower' | 'candidate' | 'learner', term: number, leaderId: number): void;
  /** This member has started an election. */
  electionStarted(term: number): void;
  /** A write to the Raft log became durable, `millis` after it was submitted. */
  logSynced(millis: number, entries: number): void;
  /** Committed entries were applied, `millis` after the Raft core returned them. */
  applied(entries: number, millis: number): void;
  /** A snapshot transfer has completed or failed. */
  snapshotTransferred(direction: 'sent' | 'received', outcome: 'completed' | 'failed', events: number): void;
  /**
   * The disk of the Raft log has not responded for `millis`. This member therefore stays out of
   * elections, or gives up leadership.
   */
  diskStalled(millis: number): void;
  /** The free space of this member's disk, and whether that is too little for new events. */
  diskMeasured(freeBytes: number, isFull: boolean): void;
  /** A message or a snapshot of another member was rejected. `kind` is the kind of reason. */
  messageRefused(kind: string): void;
  /** This member is quarantined and must not serve. `kind` is the kind of reason. */
  quarantined(kind: string): void;
  /** A read found corrupt data, or failed. */
  damageFound(): void;
  /** This leader has permitted or completed the automatic repair of a member. */
  healed(step: 'permitted' | 'completed'): void;
  /** A connection on the peer port was refused. `kind` is the kind of reason. */
  connectionRefused(kind: string): void;
}

/** Ignores all reports. */
export const SILENT_CLUSTER: ClusterObserver = {
  roleChanged: () => undefined,
  electionStarted: () => undefined,
  logSynced: () => undefined,
  applied: () => undefined,
  snapshotTransferred: () => undefined,
  diskStalled: () => undefined,
  diskMeasured: () => undefined,
  messageRefused: () => undefined,
  quarantined: () => undefined,
  damageFound: () => undefined,
  healed: () => undefined,
  connectionRefused: () => undefined,
};
