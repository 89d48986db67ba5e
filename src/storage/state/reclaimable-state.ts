/**
 * The event state as reclaiming sees it. Reclaiming writes to the engine beside `apply`. That is
 * safe, because `apply` only adds pages, and reclaiming only changes what exists and is removed for
 * good: neither changes what the other reads.
 */
import type { Bundles } from './bundles/bundles.ts';
import type { EventIdIndex } from './event-id-index/event-id-index.ts';
import type { KeyValue } from '../key-value/key-value.ts';
import type { Erasures } from './erasures.ts';
import type { Garbage } from './garbage.ts';
import type { Retentions } from './retentions.ts';
import type { StateView, TagKeys } from './state-view.ts';

/** What an engine that spreads the state over partitions asks of a pass. */
export interface Partitioning {
  /** A step handles at most this many pages. */
  readonly pagesMax: number;
  /** Whether the later page may become part of the removed range at the earlier position. */
  readonly mayJoin: (earlier: number, later: number) => Promise<boolean>;
}

export interface ReclaimableState {
  /** If this is set, a tombstoned stream keeps its head and the stub of its last record. */
  readonly partitioning?: Partitioning;
  readonly keyValue: KeyValue;
  readonly bundles?: Bundles | null;
  readonly retentions: Retentions;
  readonly erasures: Erasures;
  readonly garbage: Garbage;
  readonly tagKeys: TagKeys;
  readonly eventIds: Pick<EventIdIndex, 'runs' | 'shrink'>;
  view(): StateView;
  /** When the newest applied event was created. Microseconds since the epoch. */
  lastCreatedAt(): number;
  /** See `AppliedReader`. */
  readonly untilVisible: (position: number) => Promise<void>;
  /** See `EventState`. */
  readonly consistentFrom: () => number;
  readonly isConsistent: () => boolean;
}
