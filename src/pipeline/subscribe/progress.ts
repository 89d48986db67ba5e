/**
 * How far one subscription has progressed. Pure bookkeeping.
 */
import type { StoredAppend } from '../../storage/record/stored-append.ts';
import type { EventBatch, SubscriptionTarget } from '../event-pipeline.ts';

export class SubscriptionProgress {
  /** Every position below it was examined, or is before the start. */
  position: number;
  /**
   * For a stream: the next revision to deliver; null while it is unknown, after a start from the
   * end.
   */
  revision: number | null = null;
  /** The newest position that a message has reported to the consumer; -1: none. */
  reported: number;
  readonly #stream: boolean;
  readonly #first: number;
  readonly #checkpointEvery: number | undefined;

  /**
   * `end` is the position of the next event to be applied, where a subscription from the end
   * begins.
   */
  constructor(target: SubscriptionTarget, end: number) {
    const { start } = target;
    this.#stream = target.kind === 'stream';
    this.position = start.kind === 'end' ? end : 0;
    if (target.kind === 'all' && start.kind === 'after') this.position = start.value + 1;
    if (target.kind === 'stream' && start.kind === 'beginning') this.revision = 0;
    if (target.kind === 'stream' && start.kind === 'after') this.revision = start.value + 1;
    this.reported = this.position - 1;
    this.#first = this.position;
    this.#checkpointEvery = target.kind === 'all' ? target.checkpointEvery : undefined;
  }

  /**
   * The `position` that ends the target's next checkpoint interval, or Infinity if the target has
   * no interval.
   */
  get intervalEnd(): number {
    const every = this.#checkpointEvery;
    if (every === undefined) return Infinity;
    return this.#first + (Math.floor((this.reported + 1 - this.#first) / every) + 1) * every;
  }

  /** The last position examined; null when there is none. */
  get lastExamined(): number | null {
    return this.position === 0 ? null : this.position - 1;
  }

  /** The number of examined positions that were not reported to the consumer. */
  get unreported(): number {
    return this.position - 1 - this.reported;
  }

  /** Records that every position below `end` was examined. */
  advance(end: number): void {
    if (end > this.position) this.position = end;
  }

  /** Records that the consumer got the batch. */
  delivered(batch: EventBatch): void {
    this.advance(batch.lastPosition + 1);
    if (this.#stream) this.revision = batch.lastRevision + 1;
    this.reported = batch.lastPosition;
  }

  /** Records that all examined positions were reported to the consumer. */
  allReported(): void {
    this.reported = Math.max(this.reported, this.position - 1);
  }

  /**
   * The ordinal (index within the append) of the first event to deliver. It is at least the
   * append's count when there is none.
   */
  readonly firstToDeliver = (append: StoredAppend): number => {
    const byPosition = this.position - append.firstPosition;
    return this.revision === null ? byPosition : Math.max(byPosition, this.revision - append.firstRevision);
  };
}
