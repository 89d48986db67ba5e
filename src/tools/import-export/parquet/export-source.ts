/**
 * What a Parquet export needs from a store or from an archive.
 */
import type { RecordedEvent } from '../../../domain/event.ts';
import type { NoticeData } from '../../../domain/removal/removal-notice.ts';
import type { StoreIdentity } from '../../../domain/store-identity.ts';
import { ownCopy } from '../../../lib/own-copy.ts';
import type { ExportedStreams } from '../expired-events.ts';
import type { ExportBatches } from './parquet-file.ts';

export interface ExportSource {
  readonly store: StoreIdentity;
  /** Changes when events have lost their content, although `removals` does not say so. */
  readonly edition?: string | undefined;
  /** The number of events when the source was opened. */
  readonly end: number;
  /** Says whether the user may read a stream. It is null if the user may read all streams. */
  readonly mayRead: ((streamId: string) => Promise<boolean>) | null;
  /** Says whether the source is that store, or was restored from it at `position` or later. */
  continues(store: StoreIdentity, position: number): Promise<boolean>;
  /** Returns the newest event below a position, if the source knows it. */
  newestBelow(position: number): Promise<{ position: number; createdAt: number } | null>;
  /** Yields the deletions, truncations and erasures from a position on. */
  removals(from: number): AsyncIterable<NoticeData>;
  /** Returns what has expired among the exported events. An archive cannot tell that. */
  expired?(exported: ExportedStreams): Promise<readonly NoticeData[]>;
  /** Yields the selected events with from <= position < to. All removals below `end` apply. */
  events(from: number, to: number): ExportBatches;
}

/** Copies the payloads, because a view would keep the events that were not selected in memory. */
export function detached(event: RecordedEvent): RecordedEvent {
  return { ...event, data: ownCopy(event.data), metadata: ownCopy(event.metadata) };
}
