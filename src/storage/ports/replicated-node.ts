/**
 * A running member of a cluster, as the rest of its process sees it. A single node is a cluster of
 * one. Types only.
 */
import type { ServerClock } from '../../lib/checked-clock.ts';
import type { Overrun } from './backups.ts';
import type { ClusterAdmin } from './cluster-admin.ts';
import type { Store } from './store.ts';

/** Durable storage, outside the event log, for the last time at which the clock was trusted. */
export interface ClockNote {
  /** Resolves with null if nothing was written yet. */
  read(): Promise<string | null>;
  write(text: string): Promise<void>;
}

/**
 * A durable queue of messages to the leader, outside the event log. Messages outlive their sender
 * and any leader.
 */
export interface Mailbox {
  /** Resolves when the text is durable. Rejects if too many wait. Post one text at a time. */
  post(text: string): Promise<void>;
  /**
   * Passes on the waiting texts, those of each sender in order. A text is removed when `receive`
   * has resolved, so it may arrive again.
   */
  collect(receive: (text: string) => Promise<void>): Promise<void>;
}

export interface ReplicatedNode {
  readonly store: Store;
  readonly admin: ClusterAdmin;
  /** The clock for everything that is dated or expires. */
  readonly clock: ServerClock;
  /** Set by an engine without a data directory, which would otherwise hold the note. */
  readonly clockNote?: ClockNote;
  /** Set by an engine without a port for members, which would otherwise carry the audit entries. */
  readonly auditMailbox?: Mailbox;
  /** The size up to which the store commits groups efficiently. Default: that of the pipeline. */
  readonly groupBytesMax?: number;
  /**
   * Resolves when this member was told to discard its data. The process should then close the
   * member and open it again.
   */
  readonly discarded: Promise<void>;
  /**
   * Set if this member writes nothing because its disk had no space for a start. Resolves when
   * there is space, or the member was closed. The process should then close it and open it again.
   */
  readonly writable?: Promise<void> | undefined;
  /**
   * What the member has reclaimed before it was archived. The field is absent if the member never
   * reclaims.
   */
  readonly overrun?: Overrun | null;
  /** Resolves when this member was removed from its cluster. The process should then end. */
  readonly removed: Promise<void>;
  /** Explains why no leader is known, and what to do. A member that always leads lacks it. */
  whyNoLeader?(): string;
  /**
   * Transfers leadership to another member if this one leads. Takes at most `millis`, and never
   * rejects. Call it before `close`.
   */
  transferLeadership(millis: number): Promise<void>;
  /** Closes the store and everything below it, as `store.close()` does. */
  close(): Promise<void>;
}
