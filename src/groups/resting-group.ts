/**
 * What is known of a consumer group without consumers: its checkpoint, and the first event that
 * waits. Each event of the store is examined once for it, when its status is requested.
 */
import { groupStreams } from '../domain/consumer-group.ts';
import type { Clock } from '../lib/clock.ts';
import type { Checkpoint } from './dispatch/checkpoint.ts';
import { checkpointAt } from './dispatch/checkpoint.ts';
import type { SourceEvent } from './dispatch/entry.ts';
import { EventSource } from './event-source.ts';
import type { SourcePipeline } from './event-source.ts';
import { readCheckpoint } from './state/checkpoint-event.ts';
import type { GroupDefinition } from './state/records.ts';
import { isNotFound, lastEvent, LOCAL } from './state/stream-reads.ts';

export class RestingGroup {
  readonly checkpoint: Checkpoint;
  /** The first event after the checkpoint that waits for a consumer; null: none was found yet. */
  first: Pick<SourceEvent, 'place' | 'createdAt'> | null = null;
  /** No event up to this place waits. Null: unknown. */
  examined: number | null;
  /** When the first open event of the checkpoint was created; null: there is none. */
  #openCreatedAt: number | null = null;
  readonly #source: EventSource;
  readonly #clock: Clock;
  readonly #signal: AbortSignal;
  #looking: Promise<void> | null = null;
  /** The number of positions in the store when it was looked at last. */
  #end = -1;
  /** When that was. Milliseconds of the monotonic clock. */
  lookedAt = -Infinity;

  private constructor(source: EventSource, clock: Clock, checkpoint: Checkpoint, signal: AbortSignal) {
    this.#signal = signal;
    this.#source = source;
    this.#clock = clock;
    this.checkpoint = checkpoint;
    this.examined = checkpoint.after;
  }

  /** When the oldest event that waits was created; null: none was found yet. */
  get oldestCreatedAt(): number | null {
    return this.#openCreatedAt ?? this.first?.createdAt ?? null;
  }

  /**
   * Reads the checkpoint, and its first open event. `hasRun`: under the current leader. `signal`
   * also ends later scans.
   */
  static async open(
    { pipeline, clock }: { readonly pipeline: SourcePipeline; readonly clock: Clock },
    definition: GroupDefinition,
    hasRun: boolean,
    signal: AbortSignal,
  ): Promise<RestingGroup> {
    // This member has applied the checkpoints of earlier leaders. Its own ones, including the first
    // of a new consumer group, are acknowledged before they are applied.
    const { checkpoint: streamId } = groupStreams(definition.name);
    const local = hasRun ? null : await lastEvent(pipeline, streamId, signal, LOCAL);
    const last = local ?? (await lastEvent(pipeline, streamId, signal));
    const checkpoint = last === null ? null : readCheckpoint(last.data, definition.settings);
    const events = new EventSource(pipeline, definition);
    const resting = new RestingGroup(events, clock, checkpoint ?? checkpointAt(null), signal);
    const [open] = resting.checkpoint.open;
    const found = open === undefined ? [] : (await events.load([open.place], signal)).events;
    const created = [...found, ...resting.checkpoint.postponed].map(({ createdAt }) => createdAt);
    if (created.length > 0) resting.#openCreatedAt = Math.min(...created);
    return resting;
  }

  /**
   * Scans for the first pending event, and stops once it is `late`, because a selective filter may
   * match nothing in millions of events. The next call resumes the scan. `end` is the number of
   * positions in the store. Concurrent callers share one scan.
   */
  look(end: number, late: number): Promise<void> {
    return (this.#looking ??= this.#look(end, late, this.#signal).finally(() => {
      this.#looking = null;
    }));
  }

  async #look(end: number, late: number, signal: AbortSignal): Promise<void> {
    if (this.first === null && end === this.#end) return;
    this.lookedAt = this.#clock.monotonicMillis();
    if (this.first !== null) {
      const { place } = this.first;
      if ((await this.#source.load([place], signal)).events.length > 0) return;
      // It was removed meanwhile.
      this.first = null;
      this.examined = place;
    }
    try {
      await this.#findFirst(end, late, signal);
    } catch (error) {
      // Nothing waits in a tombstoned stream.
      if (!isNotFound(error)) throw error;
    }
  }

  async #findFirst(end: number, late: number, signal: AbortSignal): Promise<void> {
    for await (const { events, examined, isLive } of this.#source.follow(this.examined, signal)) {
      const [first] = events;
      if (first !== undefined) {
        this.first = { place: first.place, createdAt: first.createdAt };
        return;
      }
      this.examined = examined ?? this.examined;
      if (isLive === true) this.#end = end;
      if (isLive === true || this.#clock.monotonicMillis() > late) return;
    }
  }
}
