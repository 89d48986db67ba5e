/**
 * Checks that consecutive items can be the history of one store. Release 0.2.0 let a store continue
 * the archive of another with the same name, and only the records show that.
 *
 * In one history, time never goes back, each stream keeps its number and uses each revision once,
 * and every skipped revision has a removed position before it, unless an import has skipped it.
 */
import { crc32 } from 'node:zlib';
import { decodeRetention, KEEP_ALL } from '../domain/removal/retention.ts';
import type { Retention } from '../domain/removal/retention.ts';
import { subjectOf } from '../domain/removal/stream-metadata.ts';
import { endOf } from '../storage/ports/record-source.ts';
import { StoredRecord } from '../storage/record/record.ts';
import { RemovedRange } from '../storage/record/removed-records.ts';
import type { PageItem, RecordStub } from '../storage/record/removed-records.ts';
import type { EventState } from '../storage/state/event-state.ts';
import { retentionsIn } from '../storage/state/retentions.ts';
import { MixedHistories } from './backup-error.ts';

/** The check follows at most this many streams. Each takes about 150 bytes of memory. */
const STREAMS_MAX = 250_000;

interface Followed {
  /** The stream's number, or null if only its deletion has been seen so far. */
  number: number | null;
  nextRevision: number;
  /** Where the stream first lacked a revision since its last retention, and how many it lacks. */
  gap: { readonly revision: number; readonly position: number; count: number } | null;
}

/** A store that has the items before those that are checked. */
export type AppliedState = Pick<EventState, 'tail' | 'loadForDecision'>;

export class Continuity {
  readonly #url: string;
  readonly #streamsMax: number;
  readonly #streams = new Map<string, Followed>();
  #position = 0;
  #time = 0;
  /** The removed or missing positions that no skipped revision accounts for yet. */
  #unclaimed = 0;
  /** Whether any record so far was removed or missing. */
  #hasRemoved = false;
  /**
   * One stream in this many is followed. The number doubles whenever too many streams are followed.
   */
  #sampling = 1;

  constructor(url: string, streamsMax = STREAMS_MAX) {
    this.#url = url;
    this.#streamsMax = streamsMax;
  }

  /** Begins at the end of a store, of whose positions at most `removedMax` are removed. */
  beginBehind(applied: AppliedState, removedMax: number): void {
    ({ nextPosition: this.#position, lastCreatedAt: this.#time } = applied.tail());
    this.#unclaimed = removedMax;
    this.#hasRemoved = removedMax > 0;
  }

  /** Learns from that store how the streams of the next items end, unless they are followed. */
  async recall(applied: AppliedState, items: readonly PageItem[]): Promise<void> {
    const streamIds = items
      .flatMap((item) => (item instanceof RemovedRange ? [] : [item.streamId, subjectOf(item.streamId)]))
      .filter((id): id is string => id !== null && !this.#streams.has(id) && this.#isSampled(id));
    const streams = new Map(streamIds.map((id) => [id, []]));
    const { heads, retentions } = await applied.loadForDecision({ streams });
    for (const streamId of streams.keys()) {
      const stream = this.#followed(streamId);
      if (stream === undefined) continue;
      const { streamNumber = null, lastRevision = -1 } = heads.get(streamId) ?? {};
      const { forgottenBelow, skippedBelow = 0 } = retentions.get(streamId) ?? KEEP_ALL;
      stream.number = streamNumber;
      stream.nextRevision = Math.max(lastRevision + 1, forgottenBelow, skippedBelow);
    }
  }

  /** Takes the next items. Positions may be missing before them. Throws MixedHistories. */
  check(items: readonly PageItem[]): void {
    for (const item of items) {
      this.#unclaimed += Math.max(0, item.firstPosition - this.#position);
      this.#hasRemoved ||= item.firstPosition > this.#position || !(item instanceof StoredRecord);
      this.#position = item.firstPosition;
      if (item instanceof RemovedRange) this.#unclaimed += item.count;
      else this.#checkRecord(item);
      this.#position = endOf(item);
    }
  }

  #checkRecord(record: StoredRecord | RecordStub): void {
    const { streamId, streamNumber, firstRevision, count, createdAt } = record;
    if (createdAt < this.#time) throw this.#mixed(streamId, 'has an event that is older than the one before it');
    this.#time = createdAt;
    const stream = this.#followed(streamId);
    if (stream !== undefined) {
      stream.number ??= streamNumber;
      if (stream.number !== streamNumber) throw this.#mixed(streamId, 'begins a second time');
      if (firstRevision < stream.nextRevision) throw this.#mixed(streamId, `repeats revision ${firstRevision}`);
      this.#skipTo(streamId, stream, firstRevision);
      stream.nextRevision += count;
    }
    if (!(record instanceof StoredRecord && record.isSystem)) return;
    for (const [subject, encoded] of retentionsIn([record])) this.#settle(subject, decodeRetention(encoded));
  }

  #skipTo(streamId: string, stream: Followed, revision: number): void {
    if (revision <= stream.nextRevision) return;
    stream.gap ??= { revision: stream.nextRevision, position: this.#position, count: 0 };
    stream.gap.count += revision - stream.nextRevision;
    if (!this.#hasRemoved) throw this.#mixed(streamId, `lacks its revision ${stream.nextRevision}`);
    stream.nextRevision = revision;
  }

  /** The event of a jump may be removed, so only the next retention tells what a gap was. */
  #settle(streamId: string, { forgottenBelow, skippedBelow }: Retention): void {
    const stream = this.#followed(streamId);
    if (stream === undefined) return;
    if (skippedBelow === undefined) {
      this.#skipTo(streamId, stream, forgottenBelow);
      if (stream.gap === null) return;
      this.#unclaimed -= stream.gap.count;
      if (this.#unclaimed < 0)
        throw this.#mixed(streamId, `lacks its revision ${stream.gap.revision}`, stream.gap.position);
    } else stream.nextRevision = Math.max(stream.nextRevision, skippedBelow, forgottenBelow);
    stream.gap = null;
  }

  #followed(streamId: string): Followed | undefined {
    const known = this.#streams.get(streamId);
    if (known !== undefined || !this.#isSampled(streamId)) return known;
    if (this.#streams.size < this.#streamsMax)
      this.#streams.set(streamId, { number: null, nextRevision: 0, gap: null });
    else {
      this.#sampling *= 2;
      for (const id of this.#streams.keys()) if (!this.#isSampled(id)) this.#streams.delete(id);
    }
    return this.#followed(streamId);
  }

  #isSampled(streamId: string): boolean {
    return this.#sampling === 1 || (crc32(streamId) + 1) % this.#sampling === 0;
  }

  #mixed(streamId: string, finding: string, position = this.#position): MixedHistories {
    const where = `at position ${position}, the stream ${JSON.stringify(streamId)} ${finding}`;
    const advice =
      'back up each store to a new target; you can restore only to points in time before the second store began to write';
    return new MixedHistories(`two stores have written to the archive in ${this.#url}: ${where}; ${advice}`, position);
  }
}
