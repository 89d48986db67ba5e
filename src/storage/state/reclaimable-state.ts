/**
 * The event state as reclaiming sees it. Reclaiming writes to the engine beside `apply`. That is
 * safe, because `apply` only adds pages, and reclaiming only changes what exists and is removed for
 * good: neither changes what the other reads.
 */
import type { EventIdIndex } from './event-id-index/event-id-index.ts';
import type { KeyValue } from '../key-value/key-value.ts';
import type { Erasures } from './erasures.ts';
import type { Retentions } from './retentions.ts';
import type { StateView, TagKeys } from './state-view.ts';

export interface ReclaimableState {
  readonly keyValue: KeyValue;
  readonly retentions: Retentions;
  readonly erasures: Erasures;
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
