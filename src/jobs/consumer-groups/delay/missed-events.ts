/**
 * Counts the events that were removed before a consumer group with a delay or due times got to
 * them. It looks at what the store keeps for the places that the group passes.
 *
 * Invariants: each place is counted once, because the counts are stored with their last place. A
 * reclaimed event has no type, and perhaps no stream. In doubt, it counts only as `possible`.
 */
import { compileFilter, matchesFilter } from '../../../domain/query/compiled-filter.ts';
import type { CompiledFilter } from '../../../domain/query/compiled-filter.ts';
import { streamPrefixOf } from '../../../domain/query/filter.ts';
import { decodeRetention } from '../../../domain/removal/retention.ts';
import { isSystemStream, subjectOf } from '../../../domain/removal/stream-metadata.ts';
import { RecordStub, RemovedRange } from '../../../storage/record/removed-records.ts';
import type { PageItem } from '../../../storage/record/removed-records.ts';
import { eventsOf } from '../../../storage/record/stored-append.ts';
import type { Logger } from '../../../runtime/telemetry/logger.ts';
import { mayHaveMetadata } from '../../may-have-metadata.ts';
import type { GroupCheckpoint, MissedCounts } from '../dispatch/checkpoint.ts';
import { visibilityOf } from '../feed/event-source.ts';
import type { SourceStep } from '../feed/event-source.ts';
import type { GroupDefinition } from '../state/records.ts';
import { eventFrom, LOCAL } from '../../../pipeline/read/stream-reads.ts';
import type { DelayParts } from './store-clock.ts';

const WARNING =
  'events were removed before a consumer group got to them: make sure that retention and deletions keep events until they are due';
const WARNING_PAUSE_MILLIS = 60_000;

type MissedParts = DelayParts & { readonly logger: Logger; readonly nextTurn: () => Promise<void> };
type Counts = { -readonly [Name in keyof MissedCounts]: number };

/** Returns the counts of a new consumer group, which has not missed what was removed long ago. */
export async function noneMissed(
  parts: DelayParts,
  { source, settings: { delayMillis = 0 } }: GroupDefinition,
  signal: AbortSignal,
): Promise<MissedCounts> {
  const first =
    source.kind === 'stream'
      ? await firstKept(parts, source.streamId, signal)
      : await parts.store.positionAtTime(await parts.storeClock.dueUntil(delayMillis));
  return { end: first, certain: 0, possible: 0, unnamed: 0 };
}

/** Returns the revision below which all events of the stream are removed. */
async function firstKept({ store, pipeline }: DelayParts, streamId: string, signal: AbortSignal): Promise<number> {
  const { heads, retentions } = await store.loadForDecision({ streams: new Map([[streamId, []]]) });
  const retention = retentions.get(streamId);
  if (retention === undefined) return 0;
  const end = Math.max(retention.removedBelow, (heads.get(streamId)?.lastRevision ?? -1) + 1);
  return (await eventFrom(pipeline, streamId, 0, signal, LOCAL))?.revision ?? end;
}

export class MissedEvents {
  /** The counts for the next checkpoint. */
  counts: MissedCounts;
  readonly #parts: MissedParts;
  readonly #group: GroupDefinition;
  readonly #filter: CompiledFilter | null;
  readonly #changed: () => void;
  #warnAt = -Infinity;

  /** Continues from a checkpoint. `changed` is called when events were missed. */
  constructor(parts: MissedParts, group: GroupDefinition, { after, missed }: GroupCheckpoint, changed: () => void) {
    const { source } = group;
    this.#parts = parts;
    this.#group = group;
    this.#filter = source.kind === 'all' && source.filter !== null ? compileFilter(source.filter) : null;
    this.#changed = changed;
    this.counts = {
      certain: 0,
      possible: 0,
      unnamed: 0,
      ...missed,
      end: Math.max(missed?.end ?? 0, (after ?? -1) + 1),
    };
  }

  /** Counts what the next step of the source lacks, unless the step is known to be complete. */
  async pass(
    { events, examined }: Omit<SourceStep, 'isLive'>,
    isComplete: boolean,
    signal: AbortSignal,
  ): Promise<void> {
    const { source } = this.#group;
    const before = this.counts;
    const counts = { ...before, end: Math.max(before.end, (examined ?? -1) + 1) };
    const found = new Set(events.map(({ place }) => place).filter((place) => place >= before.end));
    const hasGaps = found.size < counts.end - before.end;
    if (!isComplete && source.kind === 'all' && hasGaps) await this.#countInStore(counts, found, signal);
    if (!isComplete && source.kind === 'stream' && (hasGaps || examined === null)) {
      // No later event shows the gap if the newest events of the stream were removed.
      const kept = Math.min(
        await firstKept(this.#parts, source.streamId, signal),
        examined === null ? Infinity : counts.end,
      );
      counts.certain += Math.max(0, kept - before.end - [...found].filter((place) => place < kept).length);
      counts.end = Math.max(counts.end, kept);
    }
    this.#set(counts);
  }

  /** Counts events that are known to be gone. The places below `end` are then counted. */
  add(count: number, end = 0): void {
    this.#set({ ...this.counts, certain: this.counts.certain + count, end: Math.max(this.counts.end, end) });
  }

  #set(counts: MissedCounts): void {
    const [before, { name }] = [this.counts, this.#group];
    this.counts = counts;
    if (counts.certain + counts.possible === before.certain + before.possible) return;
    this.#changed();
    const now = this.#parts.clock.monotonicMillis();
    if (now < this.#warnAt) return;
    this.#warnAt = now + WARNING_PAUSE_MILLIS;
    this.#parts.logger.warn(WARNING, { group: name, removed: counts.certain, possiblyRemoved: counts.possible });
  }

  async #countInStore(counts: Counts, found: ReadonlySet<number>, signal: AbortSignal): Promise<void> {
    const { store, nextTurn } = this.#parts;
    if (!(await mayHaveMetadata(store, this.#filter?.filter ?? null))) return;
    const visibility = visibilityOf(this.#parts, this.#group);
    for await (const chunk of store.records(this.counts.end)) {
      signal.throwIfAborted();
      const items = chunk.filter(({ firstPosition }) => firstPosition < counts.end);
      const hidden = await visibility?.hidden(() => new Set(items.flatMap((item) => streamOf(item) ?? [])));
      for (const item of items) {
        const streamId = streamOf(item);
        if (streamId === null || (this.#mayRead(streamId) && !hidden?.has(streamId)))
          this.#countItem(counts, item, found);
      }
      if (items.length < chunk.length) return;
      await nextTurn();
    }
  }

  #mayRead(streamId: string): boolean {
    const filter = this.#filter;
    if (isSystemStream(streamId)) return false;
    return filter?.scope === 'stream' ? filter.test(streamId) : streamId.startsWith(streamPrefixOf(filter?.filter));
  }

  #countItem(counts: Counts, item: PageItem, found: ReadonlySet<number>): void {
    const filter = this.#filter;
    const from = Math.max(item.firstPosition, this.counts.end);
    const end = Math.min(item.firstPosition + item.count, counts.end);
    // A stream loses its oldest events first.
    if (found.has(from) || item.createdAt < (this.#group.startsAt ?? 0)) return;
    if (item instanceof RemovedRange) {
      counts.unnamed += end - from;
    } else if (item instanceof RecordStub) {
      counts[filter === null || filter.scope === 'stream' ? 'certain' : 'possible'] += end - from;
      // The earlier appends of a deleted stream leave only their positions.
      if (!item.hasIds) suspect(counts, item.firstRevision);
    } else if (item.isSystem) {
      // The appends of a tombstoned stream leave only their positions.
      const { state, removedBelow } = decodeRetention(item.event(item.count - 1).metadata);
      if (state === 'tombstoned') suspect(counts, removedBelow);
    } else {
      const absent = eventsOf(item).filter(
        ({ position }) => position >= from && position < end && !found.has(position),
      );
      counts.certain += absent.filter((event) => filter === null || matchesFilter(filter, event)).length;
    }
  }
}

/**
 * Counts up to `events` events as possibly missed, but no more than there are positions without a
 * known stream.
 */
function suspect(counts: Counts, events: number): void {
  const count = Math.min(events, counts.unnamed);
  counts.possible += count;
  counts.unnamed -= count;
}

/** Returns the stream whose events or metadata the item has, or null if that is unknown. */
function streamOf(item: PageItem): string | null {
  if (item instanceof RemovedRange) return null;
  return item instanceof RecordStub ? item.streamId : (subjectOf(item.streamId) ?? item.streamId);
}
