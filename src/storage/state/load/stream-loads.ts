/**
 * Loads a short part of a stream in three steps: head and retention, stream index, pages.
 * Memory answers what it can. Contract: `Store.loadStream`.
 *
 * Invariant: the head and the retention of a load are taken at the same moment, and decide what it
 * shows, whether its records come from memory or from the engine.
 */
import type { StreamHead } from '../../../domain/append.ts';
import { streamTombstoned } from '../../../domain/errors.ts';
import { streamExists } from '../../../domain/removal/retention.ts';
import type { Retention } from '../../../domain/removal/retention.ts';
import { subjectOf, SYSTEM_PREFIX } from '../../../domain/removal/stream-metadata.ts';
import { defined } from '../../../lib/assert.ts';
import { LOAD_BYTES_MAX, LOAD_EVENTS_MAX, LONG_LOAD_BYTES_MAX, LONG_LOAD_EVENTS_MAX } from '../../ports/store-reads.ts';
import type { EncodedEvents, StreamLoad, StreamPart } from '../../ports/store-reads.ts';
import { recordsIn } from '../../record/removed-records.ts';
import type { KeyValueReader } from '../../key-value/key-value.ts';
import type { Erasures } from '../erasures.ts';
import type { RecentHeads } from '../recent-heads.ts';
import type { Retentions } from '../retentions.ts';
import { readHeads } from '../state-view.ts';
import type { FoundStream, Revisions, StateView } from '../state-view.ts';
import type { RecordLoader } from './load-records.ts';

/** What a state keeps in memory. It updates all of it with each write, in the same turn. */
export interface StateMemory {
  readonly heads: RecentHeads;
  readonly retentions: Retentions;
  readonly erasures: Erasures;
}

export interface LoadParts extends StateMemory {
  /** Concurrent lookups through this reader share a multi-get. */
  readonly reader: KeyValueReader;
  readonly view: () => StateView;
  readonly loader: (stream: FoundStream, mayEvict: boolean) => RecordLoader;
  readonly untilVisible: (position: number) => Promise<void>;
  /** The first revision that the retention keeps now. */
  readonly firstKept: (retention: Retention, lastRevision: number) => number;
}

const MISSING: StreamPart = { lastRevision: -1, appends: [] };

export class StreamLoads {
  readonly #parts: LoadParts;

  constructor(parts: LoadParts) {
    this.#parts = parts;
  }

  load(load: StreamLoad): Promise<StreamPart | null> {
    return load.streamId.startsWith(SYSTEM_PREFIX) ? this.#loadNewest(load) : this.#load(load);
  }

  /**
   * Loads the newest event of a system stream. Other reads of system streams are streamed, because
   * metadata and inherited events have rules of their own. The rules for inherited events only show
   * more events, so they do not matter if the newest event is visible.
   */
  async #loadNewest(load: StreamLoad): Promise<StreamPart | null> {
    const { streamId, direction, fromRevision, limit } = load;
    if (subjectOf(streamId) !== null || direction !== 'backwards' || fromRevision !== null || limit !== 1) return null;
    const part = await this.#load(load);
    return part?.appends.length === 1 ? part : null;
  }

  async #load(load: StreamLoad): Promise<StreamPart | null> {
    const { streamId } = load;
    const { heads, retentions } = this.#parts;
    let head: StreamHead | null | undefined = heads.get(streamId);
    let retention = retentions.known(streamId);
    if (head === undefined || retention === undefined) {
      const found = await this.#lookUp(streamId);
      head = heads.get(streamId) ?? found.head;
      retention = retentions.known(streamId) ?? found.retention;
    }
    if (retention.state === 'tombstoned') throw streamTombstoned(streamId);
    if (head === null || !streamExists(retention, head.lastRevision)) return MISSING;
    const { lastRevision } = head;
    const wanted = revisionsOf(load, this.#parts.firstKept(retention, lastRevision), head);
    if (wanted.first > wanted.last) return { lastRevision, appends: [] };
    const stream = { streamId, head };
    const loader = this.#parts.loader(stream, wanted.first === 0 || wanted.last === lastRevision);
    const encoding = this.#encoded(load, loader, stream, wanted, retention);
    const events = encoding && (await encoding);
    return events === null ? this.#appends(load, loader, stream, wanted) : { lastRevision, appends: [], events };
  }

  /** Returns the events without an object for each record, if bundles allow that. */
  #encoded(
    { streamId, direction, encoded }: StreamLoad,
    loader: RecordLoader,
    stream: FoundStream,
    wanted: Revisions,
    retention: Retention,
  ): Promise<EncodedEvents | null> | null {
    const [eventsMax, bytesMax] =
      encoded === 'long' ? [LONG_LOAD_EVENTS_MAX, LONG_LOAD_BYTES_MAX] : [LOAD_EVENTS_MAX, LOAD_BYTES_MAX];
    if (encoded === undefined || direction !== 'forwards' || wanted.last - wanted.first >= eventsMax) return null;
    // Only records can be left out by their time.
    if (loader.bundles === null || retention.maxAge !== null || retention.removedBefore > 0) return null;
    const { retentions, erasures } = this.#parts;
    const erased = erasures.forRead();
    const areShown = (): boolean => retentions.known(streamId) === retention && erased.of(streamId) === null;
    return areShown() ? loader.encoded(stream, wanted, bytesMax, areShown) : null;
  }

  async #appends(
    { direction }: StreamLoad,
    loader: RecordLoader,
    stream: FoundStream,
    wanted: Revisions,
  ): Promise<StreamPart | null> {
    if (wanted.last - wanted.first >= LOAD_EVENTS_MAX) return null;
    const { head } = stream;
    const { lastRevision } = head;
    const view = this.#parts.view();
    const items = await loader.ofStream(stream, wanted, LOAD_BYTES_MAX);
    if (items === null) return null;
    const appends = await view.visible(recordsIn(items), head);
    loader.bundles?.offer(appends);
    if (direction === 'backwards') return { lastRevision, appends: appends.toReversed() };
    // Events that turn out to be removed do not count towards the limit.
    const fallsShort = wanted.last < lastRevision && (appends[0]?.firstRevision ?? Infinity) > wanted.first;
    return fallsShort ? null : { lastRevision, appends };
  }

  /**
   * Reads both the head and the retention, even if one is known: on CQL, the database may be ahead
   * of memory.
   */
  async #lookUp(streamId: string): Promise<{ readonly head: StreamHead | null; readonly retention: Retention }> {
    const { heads, retentions, reader, untilVisible } = this.#parts;
    const { generation } = heads;
    const [[head = null], [retention]] = await Promise.all([
      readHeads(reader, [streamId]),
      retentions.of([streamId], reader),
    ]);
    if (head !== null) {
      await untilVisible(head.lastPosition);
      heads.learn(streamId, head, generation);
    }
    return { head, retention: defined(retention, 'a retention') };
  }
}

/**
 * Returns the revisions to load. `kept` is the first revision that is not removed. `first` exceeds
 * `last` if there is nothing to load.
 */
function revisionsOf({ direction, fromRevision, limit }: StreamLoad, kept: number, head: StreamHead): Revisions {
  const more = (limit ?? Infinity) - 1;
  if (direction === 'forwards') {
    const first = Math.max(kept, fromRevision ?? 0);
    return { first, last: Math.min(head.lastRevision, first + more) };
  }
  const last = Math.min(head.lastRevision, fromRevision ?? Infinity);
  return { first: Math.max(kept, last - more), last };
}
