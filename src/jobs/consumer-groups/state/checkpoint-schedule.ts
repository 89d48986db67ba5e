/**
 * Decides when the progress of a consumer group is written. Pure.
 */
import type { GroupSettings } from '../../../domain/consumer-group.ts';
import type { GroupCheckpoint } from '../dispatch/checkpoint.ts';
import type { Dispatcher } from '../dispatch/dispatcher.ts';

/**
 * A consumer group that has settled nothing writes its place after this many positions without a
 * match. Many idle consumer groups must not keep each other writing: each checkpoint is an event
 * too.
 */
const IDLE_POSITIONS = 100_000;

type Progress = Pick<Dispatcher, 'changes' | 'examined' | 'counts'>;

export class CheckpointSchedule {
  readonly #settings: GroupSettings;
  readonly #changesMin: number;
  #writtenAt: number;
  #changes = 0;
  #after: number;

  /** The interval causes a checkpoint only if there are at least `changesMin` changes. */
  constructor(settings: GroupSettings, { after }: GroupCheckpoint, now: number, changesMin = 1) {
    this.#changesMin = changesMin;
    this.#settings = settings;
    this.#writtenAt = now;
    this.#after = after ?? -1;
  }

  /** Whether an event was settled or parked, or a delivery failed, since the last checkpoint. */
  isBehind({ changes, counts }: Progress): boolean {
    return changes > this.#changes || counts.parking > 0;
  }

  /** Whether to write now. */
  isDue(progress: Progress, now: number): boolean {
    if (progress.counts.parking > 0 || this.dueAt(progress) <= now) return true;
    if (progress.changes - this.#changes >= this.#settings.checkpointEvents) return true;
    return progress.counts.open === 0 && (progress.examined ?? -1) - this.#after >= IDLE_POSITIONS;
  }

  /** When to write at the latest, or Infinity while there are too few changes. */
  dueAt({ changes }: Progress): number {
    return changes - this.#changes >= this.#changesMin ? this.#writtenAt + this.#settings.checkpointMillis : Infinity;
  }

  /** A checkpoint is durable. It contains the first `changes` of {@link Dispatcher.changes}. */
  written({ after }: GroupCheckpoint, changes: number, now: number): void {
    this.#changes = changes;
    this.#after = after ?? -1;
    this.#writtenAt = now;
  }
}
