/**
 * Adds the new events of the store to an open archive. The store is the queue: nothing waits in
 * memory, and no append waits for the target.
 *
 * Invariant: a position counts as archived only once it is durable in the target, and the archive's
 * history was found to be that of the store.
 */
import type { ArchiveCheckpoint } from '../../domain/removal/archive-checkpoint.ts';
import { liveSource } from '../../pipeline/read/read-records.ts';
import { storeTime } from '../../pipeline/store-time.ts';
import type { StoreTimeParts } from '../../pipeline/store-time.ts';
import type { RecordSource } from '../../storage/ports/record-source.ts';
import { appendRecords } from '../../backup/append-records.ts';
import type { Archive } from '../../backup/archive.ts';
import { ArchiveDamage } from '../../backup/backup-error.ts';
import { currentAt, gapsOf } from '../../backup/restore-points.ts';
import { proveSameHistory, rolledBack } from '../../backup/same-history.ts';
import { Unarchived } from './unarchived.ts';

/** New events are batched for this long, because each file costs a request. */
export const APPEND_MILLIS = 3_000;
/** An idle store records this often that its archive is still complete. That costs two requests. */
export const QUIET_MILLIS = 10_000;

export interface ArchiveFeedParts extends StoreTimeParts {
  /** Called with a time after the last event, once the archive can be restored to that time. */
  readonly onCurrent?: (time: number) => void;
  readonly fileBytes: number;
}

export class ArchiveFeed {
  readonly #archive: Archive;
  readonly #parts: ArchiveFeedParts;
  readonly #unarchived: Unarchived;
  #nextAt = -Infinity;
  #quietAt = -Infinity;
  /** The end of the archive when it was opened, or after the last file. */
  #end: number;
  #isCompared = false;
  #isCatchingUp = true;
  /** Whether the target has taken a file. */
  hasWritten = false;

  constructor(archive: Archive, parts: ArchiveFeedParts) {
    this.#archive = archive;
    this.#parts = parts;
    this.#end = archive.end;
    this.#unarchived = new Unarchived(parts.store);
  }

  /** Whether no append has completed since the archive was opened. */
  get isCatchingUp(): boolean {
    return this.#isCatchingUp;
  }

  /**
   * Returns the position below which the archive has all events. `before` is what was known
   * earlier.
   */
  archived(before: Pick<ArchiveCheckpoint, 'archived'>): number {
    return this.#isCompared ? this.#end : Math.min(before.archived, this.#end);
  }

  /**
   * Appends if that is due, or if `atOnce` is set. Rejects like `appendRecords`, and like a read.
   */
  async step(atOnce: boolean): Promise<void> {
    const archive = this.#archive;
    const now = this.#parts.clock.monotonicMillis();
    if (now < this.#nextAt && !atOnce) return;
    if (archive.end < this.#end) throw new ArchiveDamage(`${archive.target.url} has lost files`);
    await this.#assertNotAhead();
    if (!this.#isCompared || archive.reach > this.#end) await this.#compare();
    if (this.#isCatchingUp || (await this.#lacksEvents())) await this.#append(now);
    if (atOnce || now >= this.#quietAt) await this.#noteQuiet(now);
  }

  /** Makes the time since the last event restorable. */
  async #noteQuiet(now: number): Promise<void> {
    const archive = this.#archive;
    this.#quietAt = now + QUIET_MILLIS;
    const time = await storeTime(this.#parts, archive.target.signal);
    // The check runs after the time was taken, so it sees every event up to that time.
    if (time <= currentAt(archive) || (await this.#lacksEvents()) || archive.end !== this.#end) return;
    await archive.setMark({ kind: 'end', position: this.#end, time });
    this.#parts.onCurrent?.(time);
  }

  async #append(now: number): Promise<void> {
    const { store, fileBytes } = this.#parts;
    const archive = this.#archive;
    this.#nextAt = now + APPEND_MILLIS;
    this.#quietAt = now + QUIET_MILLIS;
    const live = liveSource(store, store.appliedEnd);
    const source = {
      end: live.end,
      records: (from: number) => live.records(from),
      consistentFrom: () => live.consistentFrom,
      omitsErased: true,
    };
    const onProgress = (end: number): void => {
      this.hasWritten = true;
      this.#end = Math.max(this.#end, end);
    };
    await appendRecords(archive, source, { fileBytes, onProgress, isProven: true });
    this.#isCatchingUp = false;
  }

  /**
   * The archiver's own checkpoints count only if reclaimed records make the archive useless without
   * them.
   */
  async #lacksEvents(): Promise<boolean> {
    const { end } = this.#archive;
    if (end >= this.#parts.store.appliedEnd) return false;
    if ((await this.#unarchived.oldest(end)) !== null) return true;
    return (gapsOf(this.#archive).at(-1)?.to ?? 0) > end;
  }

  async #assertNotAhead(): Promise<void> {
    const { store } = this.#parts;
    const { reach: end, target } = this.#archive;
    if (end <= store.appliedEnd) return;
    // A new leader may have written the further events.
    await store.awaitLinearizable(target.signal);
    if (end > store.appliedEnd) throw rolledBack(`the archive in ${target.url} has more events than the store`);
  }

  /** Accepts what others have written, if it is the history of this store. */
  async #compare(): Promise<void> {
    const { end } = this.#archive;
    const { store } = this.#parts;
    const renewed = (): RecordSource => liveSource(store, store.appliedEnd);
    await proveSameHistory(this.#archive, { ...renewed(), renewed });
    this.#isCompared = true;
    this.#end = end;
  }
}
