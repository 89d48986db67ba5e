/**
 * Watches the continuous archive from outside the archiver, on every member: compares the newest
 * checkpoint with the events and the settings of this member. So it also notices an archiver that
 * hangs, or does not run at all. Never touches the target.
 *
 * On a leader without a target, it switches archiving off, so that reclaiming stops waiting.
 */
import { ARCHIVE_EVENT_TYPE, ARCHIVE_STREAM } from '../../domain/removal/archive-checkpoint.ts';
import type { ArchiveCheckpoint, ArchiveSettings } from '../../domain/removal/archive-checkpoint.ts';
import { notServing } from '../../domain/errors.ts';
import type { Clock } from '../../lib/clock.ts';
import { Forecast } from '../../lib/flow/forecast.ts';
import { randomFraction } from '../../lib/random.ts';
import type { ComposedPipeline } from '../../pipeline/create-pipeline.ts';
import type { ArchiveErasure, ArchiveStatus, Overrun } from '../../storage/ports/backups.ts';
import type { Store } from '../../storage/ports/store.ts';
import { readArchiveCheckpoint } from '../../storage/reclaim/read-archive-checkpoint.ts';
import type { StoredCheckpoint } from '../../storage/reclaim/read-archive-checkpoint.ts';
import { keepRepeating } from '../../runtime/telemetry/keep-trying.ts';
import type { Logger } from '../../runtime/telemetry/logger.ts';
import { FencedCheckpoint } from '../fenced-checkpoint.ts';
import { jsonEvent } from '../job-events.ts';
import type { Leadership } from '../leader-job.ts';
import { differenceOf, SILENCE_MILLIS, SILENT_LEADER } from './archive-problem.ts';
import { Unarchived } from './unarchived.ts';
import type { UnarchivedEvent } from './unarchived.ts';

export interface WatchParts {
  readonly store: Store;
  readonly pipeline: ComposedPipeline;
  readonly leadership: Pick<Leadership, 'leader'>;
  /** Null means that this member has no target. */
  readonly own: ArchiveSettings | null;
  /** What this member has reclaimed before it was archived. */
  readonly overrun: () => Overrun | null;
  readonly clock: Clock;
  readonly logger: Logger;
}

const LOOK_MILLIS = 500;
/** A new leader needs a moment to write its settings into a checkpoint. */
export const DIFFERENCE_MILLIS = 5_000;
const SWITCHED_OFF =
  'archiving is switched off, so the events are erased from the archive only when archiving is switched on again';

export class ArchiveWatch {
  readonly #parts: WatchParts;
  readonly #unarchived: Unarchived;
  readonly #forecast: Forecast;
  readonly #stopped = new AbortController();
  readonly #stopFollowing: () => void;
  #isRunning = false;
  /** The revision of the newest checkpoint that this member has applied. */
  #revision: number | null = null;
  #stored: StoredCheckpoint = { revision: null, checkpoint: null };
  #oldest: UnarchivedEvent | null = null;
  /**
   * Since when the checkpoint has been the newest, and since when the settings have differed, in
   * monotonic milliseconds.
   */
  #newestSince: number;
  #differsSince: number | null = null;
  #warned: string | null = null;
  #currentAt = 0;

  /** Does nothing until this member has a target, or the store a checkpoint. Call {@link stop}. */
  constructor(parts: WatchParts) {
    this.#parts = parts;
    this.#unarchived = new Unarchived(parts.store);
    this.#forecast = new Forecast(parts.clock);
    this.#newestSince = parts.clock.monotonicMillis();
    const checkpoints = parts.pipeline.follow(ARCHIVE_STREAM, ({ revision }) => {
      this.#revision = revision;
      void this.#run();
    });
    this.#stopFollowing = () => checkpoints.stop();
    if (parts.own !== null) void this.#run();
  }

  /**
   * Records a restorable time from this member's archiver. An idle store writes no checkpoint, so
   * the checkpoints do not have this time.
   */
  noteCurrent(time: number): void {
    this.#currentAt = time;
  }

  /** See `Backups.archive`. */
  status(): ArchiveStatus | null {
    const { own, clock } = this.#parts;
    const checkpoint = this.#relevant(this.#stored);
    const target = checkpoint?.target ?? own?.target;
    if (target === undefined) return null;
    const archivedEvents = checkpoint?.archived ?? 0;
    const age =
      this.#oldest === null ? 0 : Math.max(1, Math.round((clock.nowMicros() - this.#oldest.createdAt) / 1000));
    const failure = this.#failure(checkpoint, age);
    // The archiver finds the same loss when it gets there, but its target may be unreachable until
    // then.
    const overrun = this.#parts.leadership.leader().self ? this.#parts.overrun() : null;
    const doomed =
      overrun !== null && overrun.position >= archivedEvents ? [{ from: overrun.from, to: overrun.to }] : [];
    const restorable = checkpoint?.restorable ?? null;
    const currentAt = failure === null ? this.#currentAt : 0;
    return {
      target,
      archivedEvents,
      oldestUnarchivedMillis: age,
      secondsLeft: age >= SILENCE_MILLIS ? this.#forecast.secondsLeft : undefined,
      restorable: restorable && { ...restorable, to: Math.max(restorable.to, currentAt) },
      lost: [...(checkpoint?.lost ?? []), ...doomed],
      error: failure ?? this.#difference(),
    };
  }

  /** `age` is that of the oldest event that is not archived, in milliseconds. */
  #failure(checkpoint: ArchiveCheckpoint | null, age: number): string | null {
    const isSilent = Math.min(age, this.#parts.clock.monotonicMillis() - this.#newestSince) >= SILENCE_MILLIS;
    const silence = isSilent && (checkpoint?.isOn === true || this.#archivesItself()) ? SILENT_LEADER : null;
    return (checkpoint?.isOn === true ? checkpoint.error : null) ?? silence;
  }

  /** See `Backups.erasure`. The position must be applied. */
  async erasure(position: number): Promise<ArchiveErasure | null> {
    const { store, own } = this.#parts;
    const { checkpoint } = await readArchiveCheckpoint(store, store.identity?.lineage ?? null);
    if (own !== null && (checkpoint?.isOn !== true || checkpoint.target !== own.target)) {
      return { target: own.target, done: false, error: null, caveat: null };
    }
    if (checkpoint === null) return null;
    const { target, isOn, archived, erasedBelow, error, caveat } = checkpoint;
    const next = erasedBelow < archived ? erasedBelow : (await this.#unarchived.oldest(archived))?.position;
    const done = (next ?? Infinity) > position;
    if (done) return { target, done, error: null, caveat };
    return isOn ? { target, done, error, caveat } : { target, done: true, error: null, caveat: SWITCHED_OFF };
  }

  stop(): void {
    this.#stopFollowing();
    this.#stopped.abort(notServing('the server is stopping'));
  }

  /**
   * Returns the checkpoint, or null if archiving is off and the checkpoint names another target
   * than this member's.
   */
  #relevant({ checkpoint }: StoredCheckpoint): ArchiveCheckpoint | null {
    return checkpoint?.isOn === true || checkpoint?.target === this.#parts.own?.target ? checkpoint : null;
  }

  /**
   * If this member archives, its settings are the leader's, however late the checkpoint that says
   * so arrives.
   */
  #archivesItself(): boolean {
    return this.#parts.own !== null && this.#parts.leadership.leader().self;
  }

  #difference(): string | null {
    const since = this.#differsSince ?? Infinity;
    const isLasting = this.#parts.clock.monotonicMillis() - since >= DIFFERENCE_MILLIS;
    return isLasting ? differenceOf(this.#parts.own, this.#stored.checkpoint) : null;
  }

  /** Rejects only on a bug. */
  async #run(): Promise<void> {
    if (this.#isRunning) return;
    this.#isRunning = true;
    const { signal } = this.#stopped;
    const { clock, logger } = this.#parts;
    // Reads fail while a snapshot arrives. What was seen last stays, and ages.
    await keepRepeating({ task: 'watch the archive', clock, logger, signal, pauseMillis: LOOK_MILLIS }, () =>
      this.#look(),
    );
  }

  async #look(): Promise<void> {
    const { store, own, leadership, clock, logger } = this.#parts;
    if (store.identity === null) return;
    const isCurrent = this.#stored.revision === this.#revision;
    const stored = isCurrent ? this.#stored : await readArchiveCheckpoint(store, store.identity.lineage);
    const { checkpoint } = stored;
    const archived = this.#relevant(stored)?.archived ?? (own === null ? null : 0);
    this.#oldest = archived === null ? null : await this.#unarchived.oldest(archived);
    this.#forecast.note(this.#oldest === null ? 0 : store.appliedEnd - this.#oldest.position, checkpoint?.target);
    if (stored.revision !== this.#stored.revision) this.#newestSince = clock.monotonicMillis();
    this.#stored = stored;
    const { leaderId, self } = leadership.leader();
    const differs = leaderId !== null && !this.#archivesItself() && differenceOf(own, checkpoint) !== null;
    this.#differsSince = differs ? (this.#differsSince ?? clock.monotonicMillis()) : null;
    const difference = this.#difference();
    if (difference !== null && difference !== this.#warned) logger.warn(difference);
    this.#warned = difference;
    if (self && own === null && checkpoint?.isOn === true) await this.#switchOff(checkpoint, stored.revision);
  }

  async #switchOff(checkpoint: ArchiveCheckpoint, revision: number | null): Promise<void> {
    const { pipeline, clock, logger } = this.#parts;
    const fence = new FencedCheckpoint({ pipeline, clock, logger, random: randomFraction }, ARCHIVE_STREAM, revision);
    const off = jsonEvent(ARCHIVE_EVENT_TYPE, { ...checkpoint, isOn: false, error: null });
    await fence.write(off, [], this.#stopped.signal);
    const { target, archived } = checkpoint;
    logger.warn('archiving is switched off, because this member leads and has no --archive-to', { target, archived });
  }
}
