/**
 * Finds the records that were removed since earlier passes, without reading those of other streams.
 *
 * Invariant: it may find too much, because `remains.ts` decides what goes. It must not find too
 * little, because no later pass looks at the same revisions again.
 */
import type { StreamHead } from '../../domain/append.ts';
import { idsKeptFrom } from '../../domain/removal/kept-ids.ts';
import { decodeRetention, KEEP_ALL, visibleFrom } from '../../domain/removal/retention.ts';
import type { Retention, VisibleFrom } from '../../domain/removal/retention.ts';
import { METADATA_EVENT_TYPE, subjectOf } from '../../domain/removal/stream-metadata.ts';
import type { StoredRecord } from '../record/record.ts';
import { recordsIn } from '../record/removed-records.ts';
import type { KeyValueEntry } from '../key-value/key-value.ts';
import { keyAfter, kindRange, pageKey, positionOfKey, readStreamHeadKey, typeKey } from '../state/keys.ts';
import type { KeyRange } from '../state/keys.ts';
import { positionAtTime } from '../state/read/position-at-time.ts';
import { recordWith } from '../state/read/read-stream.ts';
import type { ReclaimableState } from '../state/reclaimable-state.ts';
import { retentionsIn } from '../state/retentions.ts';
import { itemsInPages, itemWith, pageWith, readHeads } from '../state/state-view.ts';
import type { StateView } from '../state/state-view.ts';
import type { RecordLocation } from '../state/values.ts';
import { recordsFrom, revisionAt, searchEach } from './stream-records.ts';

const ENTRIES_AT_ONCE = 64;
/** The positions of this many times are cached, because most streams share their maximum age. */
const TIMES_MAX = 1024;
/** The CQL engine reads a partition for this many revisions, even if an import has skipped them. */
const PARTITION_REVISIONS = 1024;

/** Chunks of records. An empty chunk lets the caller pause. */
export type FoundRecords = AsyncGenerator<readonly Pick<RecordLocation, 'pagePosition' | 'count'>[], void>;

/** Returns whether the metadata of any stream changed at since <= position < end. */
export async function hasChanges(view: StateView, since: number, end: number): Promise<boolean> {
  return since < end && (await view.keyValue.scan(changesIn(since, end), { limit: 1, keysOnly: true })).length > 0;
}

function changesIn(since: number, end: number): KeyRange {
  return { gte: typeKey(METADATA_EVENT_TYPE, since), lt: typeKey(METADATA_EVENT_TYPE, end) };
}

/** The search of one pass. */
export class RemovedRecords {
  readonly #state: ReclaimableState;
  readonly #now: number;
  readonly #positions = new Map<number, Promise<number>>();

  constructor(state: ReclaimableState) {
    this.#state = state;
    this.#now = state.lastCreatedAt();
  }

  /** Yields what the changes of metadata at since <= position < end have removed. */
  async *byChanges(since: number, end: number): FoundRecords {
    if (since >= end) return;
    // After a snapshot, the end of the archive may lie within a page.
    for await (const entries of this.#scan(changesIn(await pageWith(this.#view, since), end))) {
      const positions = entries.map(({ key }) => positionOfKey(key));
      const values = await this.#view.keyValue.getMany(positions.map(pageKey));
      const pages = positions.map((position, i) => ({ position, value: values[i] ?? null }));
      for await (const items of itemsInPages(this.#view, pages, false)) {
        const changes = recordsIn(items).filter(({ isSystem, firstPosition }) => isSystem && firstPosition >= since);
        const oldest = new Map(changes.reverse().map((change) => [change.streamId, change]));
        for await (const found of searchEach([...oldest.values()], (one) => this.#byChange(one))) yield found.flat();
      }
    }
  }

  /** Yields what maximum counts and ages have removed since the store ended at `expiredAt`. */
  async *byLimits(expiredAt: number): FoundRecords {
    const time = expiredAt === 0 ? 0 : (await itemWith(this.#view, expiredAt - 1)).createdAt;
    for await (const entries of this.#scan(kindRange('retention'))) {
      const limited = entries
        .map(({ key, value }) => ({ streamId: readStreamHeadKey(key), retention: decodeRetention(value) }))
        .filter(({ retention }) => retention.maxCount !== null || retention.maxAge !== null);
      const steps = searchEach(limited, (one) => this.#byLimit(one.streamId, one.retention, expiredAt, time));
      for await (const found of steps) yield found.flat();
      yield [];
    }
  }

  /** A change removes events of its subject, and the earlier documents of the metadata stream. */
  async *#byChange({ streamId, firstRevision }: StoredRecord): FoundRecords {
    const subject = subjectOf(streamId);
    if (subject === null) return;
    const [head, metadataHead] = await readHeads(this.#view.keyValue, [subject, streamId]);
    const location =
      metadataHead && firstRevision > 0 && (await recordWith(this.#view, metadataHead, firstRevision - 1));
    const documents = location ? recordsIn([await itemWith(this.#view, location.firstPosition)]) : [];
    // Without the previous document, it is not known what its pass has covered.
    const previous = retentionsIn(documents).get(subject);
    const { removedBelow, removedBefore } = previous ? decodeRetention(previous) : KEEP_ALL;
    if (head) yield* this.#removedFrom(subject, head, { revision: removedBelow, createdAt: removedBefore });
    if (!metadataHead) return;
    yield* this.#removedFrom(streamId, metadataHead, { revision: previous ? firstRevision - 1 : 0, createdAt: 0 });
  }

  async *#byLimit(streamId: string, retention: Retention, expiredAt: number, time: number): FoundRecords {
    const [head] = await readHeads(this.#view.keyValue, [streamId]);
    if (!head) return;
    const { maxCount, maxAge } = retention;
    const hasGrown = maxCount !== null && head.lastRevision >= maxCount && head.lastPosition >= expiredAt;
    const mayHaveAged =
      maxAge !== null &&
      head.streamNumber < (await this.#positionAt(this.#now - maxAge)) &&
      head.lastPosition >= (await this.#positionAt(time - maxAge));
    if (!hasGrown && !mayHaveAged) return;
    const length = maxCount === null ? 0 : await revisionAt(this.#view, head, expiredAt);
    yield* this.#removedFrom(streamId, head, visibleFrom(retention, length - 1, time));
  }

  /** Yields the stream's removed records from `covered` on, and all that are forgotten. */
  async *#removedFrom(streamId: string, head: StreamHead, covered: VisibleFrom): FoundRecords {
    const { retentions, partitioning } = this.#state;
    const [retention = KEEP_ALL] = await retentions.of([streamId]);
    const [deletedBelow = 0] = await retentions.forgottenBelow([streamId]);
    const removed = await this.#revisionOf(head, visibleFrom(retention, head.lastRevision, this.#now));
    if (partitioning && removed > (head.lastPosition + 1 - head.streamNumber) * PARTITION_REVISIONS) {
      return yield* this.#allPages(head);
    }
    const kept = await this.#revisionOf(head, idsKeptFrom(streamId, retention, head.lastRevision, this.#now));
    const forgotten = Math.min(removed, Math.max(deletedBelow, kept));
    // Forgotten records leave the stream index, so this finds hardly any of them twice.
    yield* recordsFrom(this.#view, head, 0, forgotten);
    // A search by time would take newly skipped revisions for covered ones.
    const hasSkipped = (retention.skippedBelow ?? 0) > covered.revision;
    const next = Math.max(forgotten, hasSkipped ? covered.revision : await this.#revisionOf(head, covered));
    if (next >= removed) return;
    const first = await recordWith(this.#view, head, next);
    yield* recordsFrom(this.#view, head, first?.firstRevision ?? next, removed);
  }

  async *#allPages({ streamNumber, lastPosition }: StreamHead): FoundRecords {
    const range = { gte: pageKey(await pageWith(this.#view, streamNumber)), lt: pageKey(lastPosition + 1) };
    for await (const entries of this.#scan(range)) {
      yield entries.map(({ key }) => ({ pagePosition: positionOfKey(key), count: 1 }));
    }
  }

  /** Returns the stream's first revision that does not lie before the bound. */
  async #revisionOf(head: StreamHead, { revision, createdAt }: VisibleFrom): Promise<number> {
    if (revision > head.lastRevision) return head.lastRevision + 1;
    return Math.max(revision, await revisionAt(this.#view, head, await this.#positionAt(createdAt)));
  }

  #positionAt(micros: number): Promise<number> {
    if (micros <= 0) return Promise.resolve(0);
    if (this.#positions.size >= TIMES_MAX) this.#positions.clear();
    return this.#positions.getOrInsertComputed(micros, () => positionAtTime(this.#view, micros));
  }

  async *#scan({ gte: first, lt }: KeyRange): AsyncGenerator<readonly KeyValueEntry[]> {
    for (let gte = first; ;) {
      const entries = await this.#view.keyValue.scan({ gte, lt }, { limit: ENTRIES_AT_ONCE });
      yield entries;
      const last = entries[ENTRIES_AT_ONCE - 1];
      if (last === undefined) return;
      gte = keyAfter(last.key);
    }
  }

  /** A view that lasted for a whole pass would keep the pass's finished erasures in memory. */
  get #view(): StateView {
    return this.#state.view();
  }
}
