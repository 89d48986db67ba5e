/**
 * Decides when the progress of a consumer group is written. Pure.
 */
import type { GroupSettings } from '../../../domain/consumer-group.ts';
import { settledUntil } from '../dispatch/checkpoint.ts';
import type { GroupCheckpoint } from '../dispatch/checkpoint.ts';
import type { Dispatcher } from '../dispatch/dispatcher.ts';

/**
 * A consumer group that has settled nothing writes its place after this many positions without a
 * match. Many idle consumer groups must not keep each other writing: each checkpoint is an event
 * too.
 */
const IDLE_POSITIONS = 100_000;

/**
 * A checkpoint takes about 100 kB for this many replayed events. So for each such part, it waits
 * for some more changes, or some more time, whatever the settings ask for.
 */
const REPLAY_PART = { events: 10_000, changes: 200, parkings: 50, millis: 1_000 };

type Progress = Pick<Dispatcher, 'changes' | 'examined' | 'counts' | 'replay'>;

const partsOf = ({ replay }: Progress): number => Math.floor(replay.unopened / REPLAY_PART.events);

export class CheckpointSchedule {
  /** The place up to which the last checkpoint has settled every event, if there is one. */
  settledUntil: number | null;
  readonly #settings: GroupSettings;
  readonly #changesMin: number;
  #writtenAt: number;
  #changes = 0;
  #after: number;

  /** The interval causes a checkpoint only if there are at least `changesMin` changes. */
  constructor(settings: GroupSettings, checkpoint: GroupCheckpoint, now: number, changesMin = 1) {
    this.#changesMin = changesMin;
    this.#settings = settings;
    this.#writtenAt = now;
    this.#after = checkpoint.after ?? -1;
    this.settledUntil = settledUntil(checkpoint);
  }

  /** Whether an event was settled or parked, or a delivery failed, since the last checkpoint. */
  isBehind({ changes, counts }: Progress): boolean {
    return changes > this.#changes || counts.parking > 0;
  }

  /** Whether to write now. */
  isDue(progress: Progress, now: number): boolean {
    const parts = partsOf(progress);
    if (progress.counts.parking > parts * REPLAY_PART.parkings || this.dueAt(progress) <= now) return true;
    const changesMax = Math.max(this.#settings.checkpointEvents, parts * REPLAY_PART.changes);
    if (progress.changes - this.#changes >= changesMax) return true;
    return progress.counts.open === 0 && (progress.examined ?? -1) - this.#after >= IDLE_POSITIONS;
  }

  /** When to write at the latest, or Infinity while there are too few changes. */
  dueAt(progress: Progress): number {
    const earliest = this.#writtenAt + partsOf(progress) * REPLAY_PART.millis;
    if (progress.counts.parking > 0) return earliest;
    if (progress.changes - this.#changes < this.#changesMin) return Infinity;
    return Math.max(earliest, this.#writtenAt + this.#settings.checkpointMillis);
  }

  /** A checkpoint is durable. It contains the first `changes` of {@link Dispatcher.changes}. */
  written(checkpoint: GroupCheckpoint, changes: number, now: number): void {
    this.#changes = changes;
    this.#after = checkpoint.after ?? -1;
    this.settledUntil = settledUntil(checkpoint);
    this.#writtenAt = now;
  }
}
