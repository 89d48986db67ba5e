/**
 * What an import has learned about the streams of the other store: how many events each has, and
 * its newest metadata. That store may list events that are deleted but not yet reclaimed, so the
 * metadata must remove them here too.
 */
import type { GraveyarClient } from '../../client/index.ts';
import type { RecordedEvent } from '../../domain/event.ts';
import { LINK_TYPE } from '../../domain/query/derived-stream.ts';
import { TOMBSTONE_TYPE } from '../../domain/query/filter.ts';
import { NO_REVISION } from '../../domain/query/relink.ts';
import type { LinkTarget } from '../../domain/query/relink.ts';
import { isSystemStream, readMetadataRules, subjectOf, SYSTEM_PREFIX } from '../../domain/removal/stream-metadata.ts';
import type { SourceStore } from '../source/source-store.ts';
import { TOMBSTONE_REVISION } from '../from-store/classify-event.ts';
import { portableMetadata } from '../metadata-line.ts';

/** One stream. */
export interface LedgerEntry {
  readonly streamId: string;
  /** Events to import. */
  count: number;
  /** By how much its revisions are lower here, because the other store has dropped events. */
  shift: number;
  /**
   * The revisions that the source has dropped, from <= revision < to, each with the shift before
   * them.
   */
  gaps?: { readonly from: number; readonly to: number; readonly shift: number }[];
  /** `count` when its newest metadata deleted it; 0 if that is not a deletion. */
  deletedBelow: number;
  tombstoned: boolean;
  document: Pick<RecordedEvent, 'id' | 'data'> | null;
}

export class StreamLedger {
  /** Streams that begin with `$`, and may be an application's if the source is a graveyar_db. */
  readonly leftOut = new Set<string>();
  readonly #streams = new Map<string, LedgerEntry>();
  readonly #excluded: ReadonlySet<string>;

  /** `excluded`: streams to leave out, besides those of the system. */
  constructor(excluded: ReadonlySet<string>) {
    this.#excluded = excluded;
  }

  get entries(): readonly LedgerEntry[] {
    return [...this.#streams.values()];
  }

  /**
   * Returns the revision here of an event of the other store. It is not final if the event is still
   * to come. Returns null if the stream has had no event yet.
   */
  placeOf({ streamId, revision }: LinkTarget): { readonly revision: number; readonly isFinal: boolean } | null {
    const gone = { revision: NO_REVISION, isFinal: true };
    if (this.#excluded.has(streamId) || streamId.startsWith(SYSTEM_PREFIX)) return gone;
    const entry = this.#streams.get(streamId);
    if (entry === undefined || entry.count === 0) return null;
    const gap = entry.gaps?.find(({ to }) => revision < to);
    if (gap !== undefined && revision >= gap.from) return gone;
    const here = revision - (gap ?? entry).shift;
    return { revision: here, isFinal: here < entry.count };
  }

  /** Takes the next event. Returns its revision here, or null if it is not to be appended. */
  add({ streamId: stored, id, type, data, revision }: RecordedEvent): number | null {
    const streamId = subjectOf(stored) ?? stored;
    if (this.#excluded.has(streamId)) return null;
    // In KurrentDB, every such stream belongs to the system.
    if (streamId.startsWith(SYSTEM_PREFIX)) {
      const isOfStore = type === LINK_TYPE || (isSystemStream(stored) && type.startsWith(SYSTEM_PREFIX));
      if (!isOfStore) this.leftOut.add(stored);
      return null;
    }
    const entry = this.#streams.get(streamId) ?? {
      streamId,
      count: 0,
      shift: 0,
      deletedBelow: 0,
      tombstoned: false,
      document: null,
    };
    this.#streams.set(streamId, entry);
    if (streamId !== stored) {
      entry.document = { id, data: Uint8Array.from(data) };
      // Only the newest document counts: that store shows events again when `$tb` is lowered.
      entry.deletedBelow = readMetadataRules(data).deletes ? entry.count : 0;
    } else if (type === TOMBSTONE_TYPE && revision >= TOMBSTONE_REVISION) {
      entry.tombstoned = true;
    } else {
      const { count, shift } = entry;
      if (revision > count + shift) (entry.gaps ??= []).push({ from: count + shift, to: revision, shift });
      entry.shift = revision - entry.count;
      return entry.count++;
    }
    return null;
  }
}

/** Whether the next event of the stream gets a lower revision here, as far as can be told. */
export function isRenumbered({ count, shift, tombstoned, document }: LedgerEntry): boolean {
  if (tombstoned) return false;
  if (count > 0 || document === null) return shift !== 0;
  return (readMetadataRules(document.data).truncateBefore ?? 0) > 0;
}

/** Gives the stream its metadata, or deletes it. Idempotent. */
export async function applyEntry(
  client: GraveyarClient,
  source: Pick<SourceStore, 'first'>,
  entry: LedgerEntry,
): Promise<void> {
  const { streamId, count, shift, deletedBelow, tombstoned, document } = entry;
  if (tombstoned) await client.deleteStream(streamId, { tombstone: true });
  if (tombstoned || document === null) return;
  const { truncateBefore, deletes } = readMetadataRules(document.data);
  let first = Math.min(count, deletes ? deletedBelow : Math.max(0, (truncateBefore ?? 0) - shift));
  // What the source still reads must stay. A `$tb` beyond the end does not hide events everywhere.
  const readable = first > 0 && !deletes ? await source.first(streamId) : null;
  if (readable !== null) first = Math.min(first, Math.max(0, readable.revision - shift));
  const metadata = { ...portableMetadata(document.data), ...(first === 0 ? {} : { truncateBefore: first }) };
  await client.setStreamMetadata(streamId, metadata, { id: document.id });
  // A repeated import must not delete what applications have appended since.
  if (count > 0 && deletedBelow === count) await client.deleteStream(streamId, { expectedVersion: count - 1 });
}
