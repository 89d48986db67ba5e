/**
 * The archiving of one leader. Three loops run side by side: one appends to the archive, one
 * maintains it, and one tells all members how far they are. No failure of the target ends the
 * instance. A failure goes into the log and the checkpoint, and the work is tried again.
 *
 * Invariant: a checkpoint is written only if it says something new, so an idle store stays idle.
 */
import { isDeepStrictEqual } from 'node:util';
import { ARCHIVE_EVENT_TYPE, ARCHIVE_STREAM } from '../../domain/removal/archive-checkpoint.ts';
import type { ArchiveCheckpoint, ArchiveSettings } from '../../domain/removal/archive-checkpoint.ts';
import { delay } from '../../lib/clock.ts';
import { onAbort } from '../../lib/flow/abort.ts';
import { Backoff } from '../../lib/flow/backoff.ts';
import { withAnySignal } from '../../lib/flow/deadline.ts';
import { randomFraction } from '../../lib/random.ts';
import type { StoredCheckpoint } from '../../storage/reclaim/read-archive-checkpoint.ts';
import type { Archive } from '../../backup/archive.ts';
import { ArchiveDamage, isBackupError } from '../../backup/backup-error.ts';
import type { FailureLog } from '../../runtime/telemetry/keep-trying.ts';
import { FencedCheckpoint } from '../fenced-checkpoint.ts';
import { jsonEvent, keepNewest } from '../job-events.ts';
import type { JobInstance } from '../leader-job.ts';
import { ArchiveFeed } from './archive-feed.ts';
import type { ArchiveFeedParts } from './archive-feed.ts';
import { ArchiveRestorePoints } from './archive-restore-points.ts';
import { ArchiveScrub } from './archive-scrub.ts';
import { ArchiveMaintenance } from './archive-maintenance.ts';
import type { MaintenanceParts } from './archive-maintenance.ts';
import { LastError } from './last-error.ts';

export interface InstanceParts extends ArchiveFeedParts, Omit<MaintenanceParts, 'store'> {
  readonly own: ArchiveSettings;
  /** A failed checkpoint ends the instance, so the next instance reports the recovery. */
  readonly recordFailures: FailureLog;
  /** Opens the store's archive. Its target works until `signal` is aborted, and then closes. */
  readonly open: (mayCreate: boolean, signal: AbortSignal) => Promise<Archive>;
}

/** The parts that work on one open archive. */
interface Opened {
  readonly archive: Archive;
  readonly feed: ArchiveFeed;
  readonly maintenance: ArchiveMaintenance;
  readonly moments: ArchiveRestorePoints;
  /**
   * The damage that another loop has found. It ends the feed, and opening the archive again repairs
   * it.
   */
  damage?: ArchiveDamage;
}

const STEP_MILLIS = 250;
const APPEND_BACKOFF = { first: 500, longest: 4_000 };
const MAINTENANCE_BACKOFF = { first: 1_000, longest: 60_000 };

export class ArchiverInstance implements JobInstance {
  /** Rejects when the instance must be discarded, because its checkpoint was refused. */
  readonly recording: Promise<void>;
  readonly #parts: InstanceParts;
  readonly #signal: AbortSignal;
  readonly #fence: FencedCheckpoint;
  readonly #draining = new AbortController();
  readonly #feeding: Promise<void>;
  readonly #appends: LastError;
  readonly #maintenance: LastError;
  readonly #moments: LastError;
  readonly #scrub: ArchiveScrub;
  /**
   * The altered files, while the archive has damage of any kind. It is null while there is no
   * damage.
   */
  #damaged: Set<string | null> | null = null;
  #stored: StoredCheckpoint;
  #checkpoint: ArchiveCheckpoint;
  #opened: Opened | null = null;

  /** Continues from `stored` as `first`, until `signal` is aborted. */
  constructor(parts: InstanceParts, stored: StoredCheckpoint, first: ArchiveCheckpoint, signal: AbortSignal) {
    this.#parts = parts;
    this.#signal = signal;
    this.#stored = stored;
    this.#checkpoint = first;
    this.#fence = new FencedCheckpoint({ ...parts, random: randomFraction }, ARCHIVE_STREAM, stored.revision);
    this.#appends = new LastError('archive', parts, first.error);
    this.#maintenance = new LastError('erase, merge or prune in the archive', parts, null);
    this.#moments = new LastError('find the restorable moments', parts, null);
    this.#scrub = new ArchiveScrub(parts.clock);
    this.#feeding = this.#keepFeeding();
    this.recording = this.#keepRecording();
  }

  /** It is null while the target cannot be opened. */
  get archive(): Archive | null {
    return this.#opened?.archive ?? null;
  }

  async drain(reason: Error): Promise<void> {
    this.#draining.abort(reason);
    await this.recording;
  }

  end(): void {
    // Everything ends with the signal.
  }

  /** Opens the archive anew after each failure: the target may have changed meanwhile. */
  async #keepFeeding(): Promise<void> {
    const backoff = new Backoff(APPEND_BACKOFF);
    do {
      const closed = new AbortController();
      const forget = onAbort(this.#signal, () => closed.abort(this.#signal.reason));
      try {
        await this.#feed(await this.#open(closed.signal), backoff);
      } catch (error) {
        const step = this.#opened === null ? 'open' : 'append';
        this.#opened = null;
        if (isBackupError(error, 'STORAGE_CORRUPT') || isBackupError(error, 'IDENTITY_CONFLICT'))
          this.#damaged ??= new Set();
        if (error instanceof ArchiveDamage) this.#damaged?.add(error.file);
        closed.abort(error);
        forget();
        if (!this.#signal.aborted) this.#appends.failed(error, step);
      }
    } while (await this.#pause(backoff.next()));
  }

  async #open(signal: AbortSignal): Promise<Opened> {
    const parts = this.#parts;
    const { archived, caveat } = this.#checkpoint;
    // An archive is created only if nothing is archived yet. Replacing an unreachable archive with
    // a new one would let members reclaim events that the new one lacks.
    const archive = await parts.open(archived === 0, signal);
    for (const name of this.#damaged ?? []) archive.setAside(name);
    if (archive.end < archived) {
      this.#damaged ??= new Set();
      const message =
        'the archive has lost files, so their events are archived again: make sure that no other program or lifecycle rule removes files from the archive';
      parts.logger.warn(message, { target: parts.own.target, has: archive.end, had: archived });
    }
    const maintenance = new ArchiveMaintenance(archive, parts, caveat);
    const opened = {
      archive,
      maintenance,
      feed: new ArchiveFeed(archive, parts),
      moments: new ArchiveRestorePoints(archive),
    };
    this.#opened = opened;
    return opened;
  }

  /** Resolves after the last append of a drain, or when the instance has ended. */
  async #feed(opened: Opened, backoff: Backoff): Promise<void> {
    // The first step proves that the archive belongs to this store. Maintenance must not begin
    // before that.
    await opened.feed.step(true);
    this.#damaged = null;
    void this.#keepUp(opened);
    do {
      if (opened.damage !== undefined) throw opened.damage;
      await opened.feed.step(false);
      this.#appends.succeeded();
      backoff.reset();
    } while (await this.#pause(STEP_MILLIS));
    await opened.feed.step(true);
  }

  /** Never rejects. */
  async #keepUp(opened: Opened): Promise<void> {
    const { archive, maintenance } = opened;
    const { signal } = archive.target;
    const backoff = new Backoff(MAINTENANCE_BACKOFF);
    for (let millis = STEP_MILLIS; (await this.#pause(millis)) && !signal.aborted;) {
      try {
        await this.#scrub.step(archive);
        await maintenance.step(this.#checkpoint);
        this.#maintenance.succeeded();
        backoff.reset();
        millis = STEP_MILLIS;
      } catch (error) {
        this.#noteFailure(opened, error, this.#maintenance);
        if (opened.damage !== undefined) return;
        millis = backoff.next();
      }
    }
  }

  #noteFailure(opened: Opened, error: unknown, lastError: LastError): void {
    if (error instanceof ArchiveDamage) opened.damage = error;
    else if (this.#opened === opened && !this.#signal.aborted) lastError.failed(error);
  }

  async #keepRecording(): Promise<void> {
    // The first checkpoint makes all members wait, even if the target never answers.
    do {
      await this.#record();
      this.#parts.recordFailures.succeeded();
    } while (await this.#pause(STEP_MILLIS));
    await this.#feeding;
    await this.#record();
  }

  async #record(): Promise<void> {
    this.#signal.throwIfAborted();
    const before = this.#checkpoint;
    const opened = this.#opened;
    // Catching up after a failure may take hours.
    if (opened?.feed.hasWritten === true) this.#appends.succeeded();
    const progress =
      opened === null
        ? {}
        : await progressOf(opened, before).catch((error: unknown) => {
            this.#noteFailure(opened, error, this.#moments);
            return null;
          });
    if (progress !== null) this.#moments.succeeded();
    this.#checkpoint = {
      ...before,
      ...progress,
      error: this.#appends.text ?? this.#maintenance.text ?? this.#moments.text,
    };
    // A damaged archive is published as not restorable. The instance keeps the former window, to
    // report after the repair which restore points are lost.
    const isSound = this.#damaged === null && !isBackupError(this.#maintenance.error, 'IDENTITY_CONFLICT');
    const checkpoint = isSound ? this.#checkpoint : { ...this.#checkpoint, restorable: null };
    for (const { from, to } of checkpoint.lost.filter((one) => !before.lost.some(({ from }) => from === one.from))) {
      const moments = { from: new Date(from / 1000).toISOString(), to: new Date(to / 1000).toISOString() };
      this.#parts.logger.warn(
        'events were reclaimed before they were archived: the store cannot be restored to a point in time in this range',
        moments,
      );
    }
    const { checkpoint: last, revision } = this.#stored;
    if (isDeepStrictEqual({ ...last, prunedAt: 0 }, { ...checkpoint, prunedAt: 0 })) return;
    const others = revision === null ? [keepNewest(ARCHIVE_STREAM)] : [];
    await this.#fence.write(jsonEvent(ARCHIVE_EVENT_TYPE, checkpoint), others, this.#signal);
    this.#stored = { checkpoint, revision: (revision ?? -1) + 1 };
  }

  /** Resolves with false, at once, when the instance drains or has ended. */
  #pause(millis: number): Promise<boolean> {
    const signals = [this.#signal, this.#draining.signal];
    return withAnySignal(signals, (signal) => delay(this.#parts.clock, millis, signal)).then(
      () => true,
      () => false,
    );
  }
}

/** Returns what the open archive adds to a checkpoint. */
async function progressOf(opened: Opened, before: ArchiveCheckpoint): Promise<Partial<ArchiveCheckpoint>> {
  const { archive, feed, maintenance, moments } = opened;
  const archived = feed.archived(before);
  const erasedBelow = Math.min(archived, archive.erasedBelow, maintenance.isErasing ? before.erasedBelow : Infinity);
  const { caveat, prunedAt } = maintenance;
  const isKnown = archived === archive.end;
  const restorable = isKnown ? await moments.now(before, feed.isCatchingUp) : {};
  return { archived, erasedBelow, caveat, prunedAt: Math.max(prunedAt, before.prunedAt), ...restorable };
}
