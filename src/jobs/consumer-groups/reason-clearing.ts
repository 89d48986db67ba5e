/**
 * Erases the reasons of parked events whose content is gone, because a handler's error may quote
 * the event. It is a job, so it also reaches earlier erasures, and events that are parked later.
 *
 * Invariant: nothing tells whether a removed event was erased too, or which event an unparked entry
 * meant. So a pass takes those reasons as well. It keeps no state but its erasures.
 */
import { GROUP_STREAMS, groupStreams, isParkedStream } from '../../domain/consumer-group.ts';
import { WIDER_ERASURE_LEVEL } from '../../domain/feature-level.ts';
import { limits } from '../../domain/limits.ts';
import { isErasableReason } from '../../domain/removal/erased-part.ts';
import { erasureEvent, ERASURES_STREAM, mergeRanges } from '../../domain/removal/erasure.ts';
import type { RevisionRange } from '../../domain/removal/erasure.ts';
import { isSystemStream, metadataStreamOf, subjectOf } from '../../domain/removal/stream-metadata.ts';
import { dropOldest } from '../../lib/collections/drop-oldest.ts';
import { delay } from '../../lib/clock.ts';
import { uuidOfName } from '../../lib/text/uuid-of-name.ts';
import type { StreamPage } from '../../pipeline/event-pipeline.ts';
import { lastEvent, LINEARIZABLE, streamEvents } from '../../pipeline/read/stream-reads.ts';
import type { Store } from '../../storage/ports/store.ts';
import { affectedBy } from '../../storage/record/stored-append.ts';
import type { StoredAppend } from '../../storage/record/stored-append.ts';
import { messageEvent } from '../../storage/record/wire-events.ts';
import { keepTrying } from '../../runtime/telemetry/keep-trying.ts';
import type { JobInstance } from '../leader-job.ts';
import type { GroupParts } from './group-runner.ts';
import { withContents } from './parked-page.ts';
import { readParked } from './state/parked-events.ts';
import type { StoredParkedEvent } from './state/parked-events.ts';
import type { GroupDefinition } from './state/records.ts';

export interface ClearingParts extends Omit<GroupParts, 'store'> {
  readonly store: GroupParts['store'] & Pick<Store, 'refusalAtLevel'>;
  readonly definitions: () => Promise<readonly GroupDefinition[]>;
}

/** How far an erasure has reached the reasons. */
export interface ReasonsReach {
  readonly isPending: boolean;
  /** The erasures up to this position have the reasons too. */
  readonly position: number;
  /** Whether an older member keeps the reasons from being erased. */
  readonly isOutdated: boolean;
}

const RETRY_MILLIS = 1_000;
const REACHES_MAX = 1_000;
const REASON = 'the reasons of parked events whose content is gone';

export class ReasonClearing implements JobInstance {
  readonly #parts: ClearingParts;
  readonly #signal: AbortSignal;
  readonly #stopListening: () => void;
  /** For each stream of parked events: the first revision that no pass has examined. */
  readonly #examined = new Map<string, number>();
  /** The streams that have got entries since their last pass. */
  readonly #grown = new Set<string>();
  readonly #reaches = new Map<number, number>();
  /** The position of the first erasure that no finished pass covers, and that of the next pass. */
  #dueFrom = 0;
  #nextFrom = 0;
  /** The newest erasure at the end of the last pass that has met parked events. */
  #lastErasure = 0;
  #isRunning = false;

  constructor(parts: ClearingParts, signal: AbortSignal) {
    this.#parts = parts;
    this.#signal = signal;
    this.#stopListening = parts.store.onApplied((appends) => this.#note(appends));
    void this.#run();
  }

  /** The position must be applied. */
  reachOf(asked: number): ReasonsReach {
    const isOutdated = this.#isOutdated;
    if (isOutdated || this.#dueFrom <= asked) return { isPending: !isOutdated, position: asked, isOutdated };
    // The position must stand still, or a wait would never end while others go on erasing.
    const position = this.#reaches.getOrInsert(asked, Math.max(asked, this.#lastErasure));
    dropOldest(this.#reaches, REACHES_MAX);
    return { isPending: false, position, isOutdated };
  }

  drain(): Promise<void> {
    return Promise.resolve();
  }

  end(): void {
    this.#stopListening();
  }

  get #isOutdated(): boolean {
    return this.#parts.store.refusalAtLevel(WIDER_ERASURE_LEVEL) !== null;
  }

  #note(appends: readonly StoredAppend[]): void {
    for (const append of appends) {
      if (!append.isSystem) continue;
      if (isParkedStream(append.streamId)) this.#grown.add(append.streamId);
      if (append.streamId !== ERASURES_STREAM || affectedBy(append).every(isSystemStream)) continue;
      this.#nextFrom = Math.min(this.#nextFrom, append.firstPosition);
      this.#dueFrom = Math.min(this.#dueFrom, append.firstPosition);
    }
    if (this.#nextFrom < Infinity || this.#grown.size > 0) void this.#run();
  }

  /** Never rejects. */
  async #run(): Promise<void> {
    if (this.#isRunning) return;
    this.#isRunning = true;
    const { clock, logger } = this.#parts;
    const signal = this.#signal;
    const task = { task: 'erase the reasons of parked events', clock, logger, signal, pauseMillis: RETRY_MILLIS };
    while (!signal.aborted && (this.#dueFrom < Infinity || this.#grown.size > 0)) {
      await keepTrying({ ...task, isExpected: () => true }, async () => {
        while (this.#isOutdated) await delay(clock, RETRY_MILLIS, signal);
        const began = clock.monotonicMillis();
        // The erasures that arrive in the pause share the next pass.
        if (await this.#pass()) await delay(clock, clock.monotonicMillis() - began, signal);
      });
    }
    this.#isRunning = false;
  }

  /** Examines all parked events after an erasure, else the new ones. Returns whether any exist. */
  async #pass(): Promise<boolean> {
    const { pipeline } = this.#parts;
    const isWhole = this.#dueFrom < Infinity;
    const grown = [...this.#grown];
    this.#grown.clear();
    this.#nextFrom = Infinity;
    try {
      const hasErasures = (await lastEvent(pipeline, ERASURES_STREAM, this.#signal)) !== null;
      const streamIds = !hasErasures ? [] : isWhole ? await this.#parkedStreams() : grown;
      if (isWhole) this.#examined.clear();
      const definitions = streamIds.length === 0 ? [] : await this.#parts.definitions();
      const byStream = new Map(definitions.map((one) => [groupStreams(one.name).parked, one]));
      for (const streamId of streamIds) await this.#clear(streamId, byStream.get(streamId));
      const newest = streamIds.length === 0 ? null : await lastEvent(pipeline, ERASURES_STREAM, this.#signal);
      this.#lastErasure = newest?.position ?? this.#lastErasure;
      this.#dueFrom = this.#nextFrom;
      return streamIds.length > 0;
    } catch (error) {
      for (const streamId of grown) this.#grown.add(streamId);
      throw error;
    }
  }

  /** Only its metadata shows the stream of a deleted consumer group. */
  async #parkedStreams(): Promise<string[]> {
    const found = new Set<string>();
    for (const prefix of [GROUP_STREAMS, metadataStreamOf(GROUP_STREAMS)]) {
      let after: string | null = null;
      do {
        const listing = { prefix, after, limit: limits.pageSize, consistency: LINEARIZABLE };
        const page: StreamPage = await this.#parts.pipeline.listStreams(listing, this.#signal);
        for (const { streamId } of page.streams) found.add(subjectOf(streamId) ?? streamId);
        after = page.next;
      } while (after !== null);
    }
    return [...found].filter(isParkedStream);
  }

  async #clear(streamId: string, definition: GroupDefinition | undefined): Promise<void> {
    const { pipeline } = this.#parts;
    const from = this.#examined.get(streamId) ?? 0;
    let next = from;
    const entries: StoredParkedEvent[] = [];
    for await (const event of streamEvents(pipeline, streamId, this.#signal, from)) {
      next = event.revision + 1;
      const parked = readParked(event);
      if (parked !== null && isErasableReason(parked.reason)) entries.push({ ...parked, key: '', reason: '' });
    }
    const gone = definition === undefined ? entries : await this.#withoutContent(definition, entries);
    for (let at = 0; at < gone.length; at += limits.erasureRanges) {
      const some = gone.slice(at, at + limits.erasureRanges);
      await this.#erase(streamId, mergeRanges(some.map(({ id }) => [id, id])));
    }
    // This is read last, so that it covers the entries that were unparked during the pass.
    const removedBelow = (await pipeline.metadata(streamId, LINEARIZABLE, this.#signal))?.removedBelow ?? 0;
    if (removedBelow > from) await this.#erase(streamId, [[0, removedBelow - 1]]);
    this.#examined.set(streamId, Math.max(next, removedBelow));
  }

  async #withoutContent(definition: GroupDefinition, entries: StoredParkedEvent[]): Promise<StoredParkedEvent[]> {
    // An event that the consumer group would skip today still has its content.
    const { aclNames: _, ...unlimited } = { ...definition, startsAt: 0 };
    const gone: StoredParkedEvent[] = [];
    for await (const { parked, content } of withContents(this.#parts, unlimited, [entries], this.#signal)) {
      const event = content && messageEvent(content);
      if (event === null || event.erased === true || event.erasedFields !== undefined) gone.push(parked);
    }
    return gone;
  }

  /** The id is derived from the ranges, so no pass and no leader erases the same ones again. */
  async #erase(streamId: string, ranges: readonly RevisionRange[]): Promise<void> {
    const events = [erasureEvent(uuidOfName(JSON.stringify(['reasons', streamId, ranges])), { requestedBy: '' })];
    const erasure = { streamId, ranges, reason: REASON };
    const part = { streamId: ERASURES_STREAM, events, expectedVersion: { kind: 'any' }, erasure } as const;
    await this.#parts.pipeline.append({ streams: [part], condition: null, level: WIDER_ERASURE_LEVEL }, this.#signal);
  }
}
