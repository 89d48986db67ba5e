/**
 * Gives the records behind a lost file new positions and revisions, because a store can have no
 * hole in either. Deletions, erasures and links are translated, so that they mean the same events.
 * If revisions are kept, erased placeholders take those of lost events instead. Pure.
 *
 * Invariant: equal input gives equal records, so an interrupted salvage can go on. It keeps about
 * 200 bytes for each stream.
 */
import type { DecidedAppend } from '../../domain/append.ts';
import { GROUP_STREAMS } from '../../domain/consumer-group.ts';
import type { ProposedEvent, RecordedEvent } from '../../domain/event.ts';
import { limits } from '../../domain/limits.ts';
import { NO_REVISION, relinked, targetOf } from '../../domain/query/relink.ts';
import { placeholderAt } from '../../domain/removal/decide-jump.ts';
import { decodeErasure, encodeErasure, ERASURES_STREAM, mergeRanges } from '../../domain/removal/erasure.ts';
import type { RevisionRange } from '../../domain/removal/erasure.ts';
import { decodeRetention, encodeRetention } from '../../domain/removal/retention.ts';
import { isSystemStream, readMetadataRules, subjectOf, withTruncation } from '../../domain/removal/stream-metadata.ts';
import { CHECKPOINT_TYPE, LOST_CHECKPOINT } from '../../domain/server-projection.ts';
import { defined } from '../../lib/assert.ts';
import { decodeObject } from '../../lib/text/raw-members.ts';
import { endOf } from '../../storage/ports/record-source.ts';
import { eraseEvents } from '../../storage/record/erase-events.ts';
import { encodeGroup } from '../../storage/record/group.ts';
import { StoredRecord } from '../../storage/record/record.ts';
import { RemovedRange } from '../../storage/record/removed-records.ts';
import type { PageItem, RecordStub } from '../../storage/record/removed-records.ts';
import { eventsOf } from '../../storage/record/stored-append.ts';
import { BackupError } from '../../backup/backup-error.ts';

interface Stream {
  readonly number: number;
  /** The stream's next revision in the archive. */
  next: number;
  /** The archived revisions that the new store does not get, ascending. */
  readonly skipped: RevisionRange[];
}

interface Renumbered extends DecidedAppend {
  readonly events: readonly (ProposedEvent & Pick<RecordedEvent, 'erased'>)[];
}

export class Renumbering {
  /** For each stream that lacks events which readers would see, the last such archived revision. */
  readonly incomplete = new Map<string, number>();
  /** The position of the next record in the new store. */
  end = 0;
  readonly #keptBelow: number;
  readonly #streams = new Map<string, Stream>();
  readonly #transaction: (Renumbered | RemovedRange)[] = [];
  /** For each stream, the archived revision below which its events are known to be removed. */
  readonly #removedBelow = new Map<string, number>();
  readonly #finallyRemoved: ReadonlyMap<string, number> | null;

  /**
   * The items below the restorable position `keptBelow` stay as they are.
   * @param finallyRemoved For each stream, the revision below which the archive's last retention
   * removes its events. With this map, the streams of applications keep their revisions.
   */
  constructor(keptBelow: number, finallyRemoved: ReadonlyMap<string, number> | null) {
    this.#finallyRemoved = finallyRemoved;
    this.#keptBelow = keptBelow;
  }

  /** Takes the archive's next item, and returns the items of the new store that it completes. */
  take(item: PageItem): readonly PageItem[] {
    if (item.firstPosition < this.#keptBelow) return [this.#keep(item)];
    if (item instanceof StoredRecord) {
      if (!isOfGroups(item)) this.#add(item);
      if (item.continues) return [];
    } else if (!(item instanceof RemovedRange)) {
      this.#fill(item.streamId, item.firstRevision + item.count, item);
      this.#noteRemoved(item.streamId, item.firstRevision + item.count);
    }
    return this.#transaction
      .splice(0)
      .map((append, i, all) => (append instanceof RemovedRange ? append : encode(append, i < all.length - 1)));
  }

  #keep(item: PageItem): PageItem {
    this.end = Math.min(endOf(item), this.#keptBelow);
    if (item instanceof RemovedRange)
      return RemovedRange.of(item.firstPosition, this.end - item.firstPosition, item.createdAt);
    this.#streamOf(item, item.streamNumber).next = item.firstRevision + item.count;
    return item;
  }

  #add(record: StoredRecord): void {
    const { streamId, firstRevision, count, createdAt, isSystem } = record;
    // The jump before a placeholder cannot remove it under a new revision.
    if (!isSystem && firstRevision < (this.#removedBelow.get(streamId) ?? 0)) return;
    const subject = isSystem ? subjectOf(streamId) : null;
    if (subject === null) this.#fill(streamId, firstRevision, record);
    else this.#fill(subject, decodeRetention(record.event(count - 1).metadata).removedBelow, record);
    const stream = this.#streamOf(record, this.end);
    if (firstRevision > stream.next) {
      stream.skipped.push([stream.next, firstRevision - 1]);
      if (!isSystem && firstRevision > (this.#removedBelow.get(streamId) ?? 0))
        this.incomplete.set(streamId, firstRevision - 1);
    }
    stream.next = firstRevision + count;
    const events = eventsOf(record);
    this.#transaction.push({
      streamId,
      streamNumber: stream.number,
      firstRevision: this.#revisionOf(streamId, firstRevision),
      firstPosition: this.end,
      createdAt,
      events: events.map((event) => (isSystem ? this.#translated(event) : this.#relinked(event))),
    });
    this.end += count;
  }

  /** If revisions are kept, brings the stream up to the revision `end`, before the item `at`. */
  #fill(streamId: string, end: number, at: StoredRecord | RecordStub): void {
    const next = this.#streams.get(streamId)?.next ?? 0;
    if (this.#finallyRemoved === null || isSystemStream(streamId) || end <= next) return;
    const { createdAt } = at;
    const from = Math.max(next, Math.min(this.#finallyRemoved.get(streamId) ?? 0, end - 1));
    if (end - from > endOf(at)) {
      const problem = `stream ${JSON.stringify(streamId)} skips to revision ${end}, and its metadata is lost`;
      throw new BackupError('STORAGE_CORRUPT', `${problem}: salvage without --keep-revisions, into a new store`);
    }
    // A later backup accepts a gap in a stream only after a removed position.
    if (from > next) this.#transaction.push(RemovedRange.of(this.end++, 1, createdAt));
    const stream = this.#streamOf({ streamId }, this.end);
    for (let firstRevision = from; firstRevision < end; firstRevision += limits.eventsPerAppend) {
      const length = Math.min(limits.eventsPerAppend, end - firstRevision);
      const events = Array.from({ length }, (_, i) => ({ ...placeholderAt(firstRevision + i), erased: true }));
      const place = { streamNumber: stream.number, firstRevision, firstPosition: this.end };
      this.#transaction.push({ streamId, ...place, createdAt, events });
      this.end += length;
    }
    stream.next = end;
    this.incomplete.set(streamId, end - 1);
  }

  #streamOf({ streamId }: { readonly streamId: string }, number: number): Stream {
    return this.#streams.getOrInsertComputed(streamId, () => ({ number, next: 0, skipped: [] }));
  }

  #noteRemoved(streamId: string, below: number): void {
    this.#removedBelow.set(streamId, Math.max(below, this.#removedBelow.get(streamId) ?? 0));
    if ((this.incomplete.get(streamId) ?? 0) < below) this.incomplete.delete(streamId);
  }

  /** Returns the new revision of the first event that is kept from this archived revision on. */
  #revisionOf(streamId: string, archived: number): number {
    const { next = 0, skipped = [] } = this.#streams.get(streamId) ?? {};
    const below = Math.min(archived, next);
    return skipped.reduce((revision, [from, to]) => revision - Math.max(0, Math.min(to + 1, below) - from), below);
  }

  #relinked(event: RecordedEvent): RecordedEvent {
    const target = targetOf(event);
    if (target === null) return event;
    const revision = this.#revisionOf(target.streamId, target.revision);
    const isKept = this.#revisionOf(target.streamId, target.revision + 1) > revision;
    return relinked(event, target, isKept ? revision : NO_REVISION);
  }

  #translated(event: RecordedEvent): RecordedEvent {
    if (event.type === CHECKPOINT_TYPE) {
      // A projection cannot go back as a consumer group does: it would emit its events again.
      const stored = decodeObject(event.data);
      // A position that is too high would lose output for good.
      const emitFrom = Math.min(Number(stored?.['emitFrom'] ?? 0), this.#keptBelow);
      const checkpoint = { ...stored, ...LOST_CHECKPOINT, emitFrom };
      return { ...event, data: Buffer.from(JSON.stringify(checkpoint)) };
    }
    const subject = subjectOf(event.streamId);
    if (subject !== null && event.erased !== true) {
      const retention = decodeRetention(event.metadata);
      this.#noteRemoved(subject, retention.removedBelow);
      const removedBelow = this.#revisionOf(subject, retention.removedBelow);
      const forgottenBelow = this.#revisionOf(subject, retention.forgottenBelow);
      const idsRemovedBelow = retention.idsRemovedBelow && this.#revisionOf(subject, retention.idsRemovedBelow);
      const mayHaveGaps = retention.skippedBelow !== undefined || this.#finallyRemoved?.has(subject) === true;
      const skippedBelow = mayHaveGaps ? removedBelow : undefined;
      // The next change of the metadata applies its `$tb` again.
      const { truncateBefore, deletes } = readMetadataRules(event.data);
      const data =
        truncateBefore === null || deletes
          ? event.data
          : withTruncation(event.data, String(this.#revisionOf(subject, truncateBefore)));
      return {
        ...event,
        data,
        metadata: encodeRetention({ ...retention, removedBelow, forgottenBelow, skippedBelow, idsRemovedBelow }),
      };
    }
    const erasure = event.streamId === ERASURES_STREAM ? decodeErasure(event.data) : null;
    if (erasure === null) return event;
    const ranges = erasure.ranges
      .map(([from, to]): RevisionRange => [
        this.#revisionOf(erasure.streamId, from),
        this.#revisionOf(erasure.streamId, to + 1) - 1,
      ])
      .filter(([from, to]) => from <= to);
    // Without ranges, the event erases nothing, and stays for the audit.
    return { ...event, data: encodeErasure({ ...erasure, ranges: mergeRanges(ranges) }) };
  }
}

/** The state of a consumer group is made of the old positions and revisions. */
function isOfGroups({ streamId, isSystem }: StoredRecord): boolean {
  const subject = subjectOf(streamId) ?? streamId;
  return isSystem && (subject === '$groups' || subject.startsWith(GROUP_STREAMS));
}

function encode(append: Renumbered, continues: boolean): StoredRecord {
  const record = defined(encodeGroup([{ ...append, continues }]).appends[0], 'the encoded record');
  return eraseEvents(record, (revision) => append.events[revision - append.firstRevision]?.erased === true);
}
