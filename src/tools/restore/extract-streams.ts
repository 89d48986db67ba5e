/**
 * Reads streams out of an archive: as their readers saw them at a moment, or with all later events
 * too, in order to undo the removals since that moment.
 *
 * Invariants: events that were erased later stay erased. There are at most three passes over the
 * archive, and memory grows neither with the streams nor with their events.
 */
import type { RecordedEvent } from '../../domain/event.ts';
import { commonNames } from '../../domain/removal/acl-lists.ts';
import { handlerNameIn } from '../../domain/removal/command-snapshot.ts';
import { ERASURES_STREAM } from '../../domain/removal/erasure.ts';
import { allLists, readDocument } from '../../domain/removal/metadata-document.ts';
import type { StreamAcl } from '../../domain/removal/metadata-document.ts';
import { decodeRetention, KEEP_ALL, visibleFrom } from '../../domain/removal/retention.ts';
import type { VisibleFrom } from '../../domain/removal/retention.ts';
import { isSystemStream, metadataStreamOf, subjectOf, SYSTEM_PREFIX } from '../../domain/removal/stream-metadata.ts';
import { undoMarkOf } from '../../domain/removal/undo-mark.ts';
import { fnv1a } from '../../lib/fnv.ts';
import { scratchDatabase, ScratchMap } from '../../lib/scratch.ts';
import { withoutErased } from '../../storage/record/erase-events.ts';
import { StoredRecord } from '../../storage/record/record.ts';
import { recordsIn, RemovedRange } from '../../storage/record/removed-records.ts';
import type { PageItem, StreamItem } from '../../storage/record/removed-records.ts';
import { eventsOf } from '../../storage/record/stored-append.ts';
import type { Archive } from '../../backup/archive.ts';
import { openLineages } from '../../backup/choose-lineage.ts';
import { mayHaveMetadata } from '../../backup/format/names.ts';
import type { RecordFile } from '../../backup/format/names.ts';
import { assertOneHistory } from '../../backup/overlaps.ts';
import { erasuresFrom, pendingErasures, storedItems } from '../../backup/read-archive.ts';
import { currentAt, resolveRestorePoint } from '../../backup/restore-points.ts';
import type { RestorePoint } from '../../backup/restore-points.ts';
import { followUndos, followUnmarkedCopy } from './earlier-undos.ts';
import type { StreamHistory } from './earlier-undos.ts';
import { LostEvents } from './lost-events.ts';
import type { Loss } from './lost-events.ts';
import type { WantedRestorePoint } from './restore-store.ts';

export interface ExtractOptions {
  /** The streams with these ids are selected, and those with one of the prefixes. */
  readonly names: readonly string[];
  readonly prefixes?: readonly string[];
  readonly moment: WantedRestorePoint;
  /** Asks for the streams that have lost events between the moment and `now`, in microseconds. */
  readonly undo?: { readonly now: number } | undefined;
  /** Another name for the only stream. */
  readonly as?: string | undefined;
  /** Gets the position that a pass has reached. If it throws, the extract ends. */
  readonly onProgress?: (position: number) => void;
}

export interface ExtractedStream extends StreamHistory {
  /** The newest version of each list that the stream's ACL has had from the moment on. */
  lastAcl: StreamAcl | null;
  /** The names that all those versions of the list of readers admit. */
  readers?: readonly string[] | undefined;
  /** Only an undo has this. */
  loss?: Loss;
}

/** The search for an interrupted undo ends at so many files that have metadata, but no mark. */
const UNMARKED_FILES_MAX = 8;

/** Finds the streams. Close the result. Rejects with BackupError. */
export async function extractStreams(archive: Archive, options: ExtractOptions): Promise<Extract> {
  const { moment: wanted, undo } = options;
  const firstTime = archive.links[0]?.file.firstTime ?? 0;
  const isStart = wanted !== null && ('time' in wanted ? wanted.time < firstTime : wanted.position === 0);
  // Nothing can be restored from before the first event, but all removals since then can be undone.
  const moment = isStart && undo !== undefined ? { position: 0, time: 0 } : await resolveRestorePoint(archive, wanted);
  await archive.retrying(() => assertOneHistory(archive, undo === undefined ? moment.position : archive.end));
  const extract = new Extract(archive, options, moment);
  await extract.survey();
  return extract;
}

function followAcl(stream: ExtractedStream, acl: StreamAcl | null, isPast: boolean): void {
  const { lastAcl = null, readers } = isPast ? {} : stream;
  stream.lastAcl = acl && lastAcl ? allLists((list) => acl[list] ?? lastAcl[list]) : (acl ?? lastAcl);
  stream.readers = commonNames(readers, acl?.read ?? undefined);
}

/** The selected streams and their events. {@link extractStreams} creates it. */
export class Extract {
  readonly moment: RestorePoint;
  /** The extract knows nothing from this position on. */
  readonly end: number;
  /** The archives of other lineages whose erasures an undo keeps, and where they have forked. */
  readonly relatives: { readonly archive: Archive; readonly position: number }[] = [];
  readonly #archive: Archive;
  readonly #options: ExtractOptions;
  readonly #database = scratchDatabase('CREATE TABLE hashes (hash INTEGER PRIMARY KEY)');
  readonly #addHash = this.#database.prepare('INSERT OR IGNORE INTO hashes VALUES (?)');
  readonly #anyHash = this.#database.prepare('SELECT 1 FROM json_each(?) WHERE value IN hashes');
  readonly #streams = new ScratchMap<ExtractedStream>(this.#database, 'streams');
  readonly #lost: LostEvents | null;
  /** The positions of the events that may be wanted. */
  readonly #span = { from: Infinity, to: 0 };

  constructor(archive: Archive, options: ExtractOptions, moment: RestorePoint) {
    this.#archive = archive;
    this.#options = options;
    this.moment = moment;
    this.end = archive.end;
    this.#lost = options.undo === undefined ? null : new LostEvents(this.#database);
  }

  /** Reads the history of the selected streams. */
  async survey(): Promise<void> {
    const { names, prefixes = [], undo } = this.#options;
    for (const name of names) this.#select(name);
    if (prefixes.length > 0 && undo !== undefined) await this.#selectChanged();
    // The index of a file has only hashes, which do not show a prefix.
    const scans = prefixes.length > 0 && undo === undefined;
    const erased = await pendingErasures(this.#archive);
    let changed: ExtractedStream | undefined;
    for await (const items of this.#pass(0, this.end, (file) => scans || this.#hasSelected(file))) {
      for (const item of items) {
        if (item instanceof RemovedRange) continue;
        // A deletion and an erasure in one transaction are the erasure of a whole stream.
        if (changed !== undefined && item.streamId === ERASURES_STREAM) {
          this.#streams.set(changed.streamId, { ...changed, erasedBelow: changed.now.retention.forgottenBelow });
        }
        const id = subjectOf(item.streamId) ?? item.streamId;
        const stream = scans && this.#hasPrefix(id) ? this.#select(id) : this.#streams.get(id);
        if (stream !== undefined) this.#take(stream, withoutErased(item, erased));
        changed = id !== item.streamId && item instanceof StoredRecord && item.continues ? stream : undefined;
      }
    }
    if (undo === undefined) return;
    await this.#followRelatives();
    this.#findLosses(undo.now);
  }

  /** Yields the selected streams. Named ones need not exist. */
  streams(): Iterable<ExtractedStream> {
    return this.#streams.values();
  }

  /** Yields the events in the order of the store, in bounded chunks. */
  async *events(): AsyncGenerator<readonly RecordedEvent[]> {
    const erased = await pendingErasures(this.#archive);
    for await (const items of this.#pass(this.#span.from, this.#span.to, (file) => this.#hasSelected(file))) {
      for (const record of recordsIn(items)) {
        const stream = this.#streams.get(record.streamId);
        if (stream === undefined || stream.loss?.isLost === false) continue;
        const from = this.#visibleFrom(stream);
        if (this.#lost === null && record.createdAt < from.createdAt) continue;
        const all = eventsOf(withoutErased(record, erased));
        yield this.#lost?.originals(all) ?? all.filter(({ revision }) => revision >= from.revision);
      }
    }
    // Rejects if the moment was pruned meanwhile.
    if (this.moment.position > 0) await resolveRestorePoint(this.#archive, { position: this.moment.position });
  }

  close(): void {
    this.#database.close();
  }

  /** Only a change of its metadata can make a stream lose more than its limits remove. */
  async #selectChanged(): Promise<void> {
    const { position } = this.moment;
    await this.#selectIn(position, this.end);
    let unmarked = 0;
    for (const { file, from, to } of this.#archive.links.toReversed()) {
      if (from >= position || !mayHaveMetadata(file) || (await this.#selectIn(from, Math.min(to, position)))) continue;
      if (++unmarked === UNMARKED_FILES_MAX) return;
    }
  }

  /** Before the moment, only the mark of an undo selects. Returns whether it has seen a mark. */
  async #selectIn(from: number, to: number): Promise<boolean> {
    let hasMark = false;
    for await (const items of this.#pass(from, to, mayHaveMetadata)) {
      for (const record of recordsIn(items)) {
        const subject = subjectOf(record.streamId);
        if (subject === null) continue;
        const isMark = undoMarkOf(record.event(0)) !== null;
        hasMark ||= isMark;
        if ((isMark || record.firstPosition >= this.moment.position) && this.#hasPrefix(subject)) this.#select(subject);
      }
    }
    return hasMark;
  }

  /**
   * A standby may have been promoted before an erasure reached it. The erasures of a descendant are
   * left to the rebuild, because that lineage may be a trial copy; a renamed stream has no rebuild.
   */
  async #followRelatives(): Promise<void> {
    const { target, key, manifest } = this.#archive;
    const forkOf = ({ ancestors }: typeof manifest, { lineage }: typeof manifest): number | undefined =>
      ancestors.find((one) => one.lineage === lineage)?.position;
    const isRenamed = this.#options.as !== undefined;
    if (manifest.ancestors.length === 0 && !isRenamed) return;
    for (const archive of (await openLineages(target, { lineage: null, key })).archives) {
      const position =
        forkOf(manifest, archive.manifest) ?? (isRenamed ? forkOf(archive.manifest, manifest) : undefined);
      if (position === undefined || archive.isLocked) continue;
      this.relatives.push({ archive, position });
      for await (const erasure of erasuresFrom(archive, position)) this.#lost?.addErasure(erasure, position);
    }
  }

  #hasPrefix(streamId: string): boolean {
    const { prefixes = [] } = this.#options;
    if (!prefixes.includes('')) return prefixes.some((one) => streamId.startsWith(one)) && !isSystemStream(streamId);
    // Projections and command handlers remove their own results and snapshots all the time.
    return !streamId.startsWith(SYSTEM_PREFIX) && handlerNameIn(streamId) === null;
  }

  #select(streamId: string): ExtractedStream {
    const known = this.#streams.get(streamId);
    if (known !== undefined) return known;
    const past = { lastRevision: -1, retention: KEEP_ALL, metadata: null };
    const stream = { streamId, past, now: { ...past }, erasedBelow: 0, undos: {}, lastAcl: null };
    this.#streams.set(streamId, stream);
    for (const id of [streamId, metadataStreamOf(streamId)]) this.#addHash.run(fnv1a(Buffer.from(id)));
    return stream;
  }

  async #hasSelected(file: RecordFile): Promise<boolean> {
    return this.#anyHash.get(JSON.stringify(await this.#archive.io.streams(file))) !== undefined;
  }

  /** Takes the next item of a stream, or of its metadata. */
  #take(stream: ExtractedStream, item: StreamItem): void {
    const { now } = stream;
    const isPast = item.firstPosition < this.moment.position;
    if (item.streamId === stream.streamId) {
      now.lastRevision = item.firstRevision + item.count - 1;
      this.#span.from = Math.min(this.#span.from, item.firstPosition);
      if (isPast || this.#lost !== null) this.#span.to = item.firstPosition + item.count;
      if (item instanceof StoredRecord && this.#lost !== null) {
        const followsDeletion = !isPast && item.firstRevision === now.retention.forgottenBelow;
        if (followsDeletion && this.#lost.knows(item.streamId, item.eventId(0))) followUnmarkedCopy(stream);
        this.#lost.add(eventsOf(item));
      }
    } else if (item instanceof StoredRecord && item.isSystem) {
      const event = item.event(item.count - 1);
      const { data, metadata, position, createdAt } = event;
      if (this.#lost !== null) followUndos(stream, event, this.moment.position);
      now.metadata = { data, position, createdAt };
      followAcl(stream, readDocument(data).acl, isPast);
      now.retention = decodeRetention(metadata);
      now.lastRevision = Math.max(now.lastRevision, now.retention.removedBelow - 1);
      this.#lost?.addDeletion(stream.streamId, now.retention.forgottenBelow);
    }
    if (isPast) Object.assign(stream.past, now);
    this.#streams.set(stream.streamId, stream);
  }

  #findLosses(now: number): void {
    // Events go on expiring after the archive's end, but this machine's clock may be wrong.
    const times = [currentAt(this.#archive), now];
    for (const stream of this.streams()) {
      const loss = this.#lost?.of(stream, this.#visibleFrom(stream), times);
      if (loss !== undefined) this.#streams.set(stream.streamId, { ...stream, loss });
    }
  }

  #visibleFrom({ past }: ExtractedStream): VisibleFrom {
    const { moment } = this.#options;
    const { time } = moment !== null && 'time' in moment ? moment : this.moment;
    return visibleFrom(past.retention, past.lastRevision, time);
  }

  async *#pass(
    from: number,
    to: number,
    isWanted: (file: RecordFile) => boolean | Promise<boolean>,
  ): AsyncGenerator<readonly PageItem[]> {
    for await (const items of storedItems(this.#archive, from, to, isWanted)) {
      this.#options.onProgress?.(items[0]?.firstPosition ?? from);
      yield items;
    }
  }
}
