/**
 * Keeps slow streams (or tags) from stopping the others: when the events that wait behind slow ones
 * fill the memory, it lets the dispatcher postpone them, and reads them again in time.
 */
import type { GroupNumbers } from '../../../domain/consumer-group.ts';
import type { Dispatcher } from '../dispatch/dispatcher.ts';
import type { Postponed } from '../dispatch/postponed-keys.ts';
import { RemovedStreams } from '../dispatch/removed-streams.ts';
import type { GroupEvents } from './event-source.ts';

/** What a {@link PostponedFeed} works with. */
export interface PostponedParts {
  readonly source: GroupEvents;
  readonly dispatcher: Dispatcher;
  readonly settings: Pick<GroupNumbers, 'bufferEvents'>;
  /** Runs the work, and repeats it after temporary errors. Never rejects. */
  readonly run: (work: (signal: AbortSignal) => Promise<void>) => Promise<void>;
  /** The dispatcher has new input. */
  readonly changed: () => void;
}

/** Interval between checks for slow streams. */
const TRIM_MILLIS = 1_000;
/** Interval between checks for postponed events that a consumer could take. */
const LOOK_MILLIS = 100;

export class PostponedFeed {
  readonly #parts: PostponedParts;
  /** Since the last read began. */
  readonly #removed = new RemovedStreams();
  #trimAt = -Infinity;
  #lookAt = -Infinity;
  #reading = false;
  #isFull = false;

  constructor(parts: PostponedParts) {
    this.#parts = parts;
  }

  /** When {@link pump} must be called at the latest; Infinity: after the next change. */
  get dueAt(): number {
    const isWaiting = !this.#reading && this.#parts.dispatcher.postponed.drained.size > 0;
    return Math.min(this.#isFull ? this.#trimAt : Infinity, isWaiting ? this.#lookAt : Infinity);
  }

  /** Events of these streams may have been removed or erased. */
  removed(streamIds: readonly string[]): void {
    this.#removed.removed(streamIds);
  }

  /** To be called after each change of the dispatcher. `isFull`: no new events are read now. */
  pump(now: number, isFull: boolean): void {
    const { dispatcher, settings } = this.#parts;
    this.#isFull = isFull;
    if (isFull && now >= this.#trimAt) {
      this.#trimAt = now + TRIM_MILLIS;
      dispatcher.postpone();
    }
    if (this.#reading || now < this.#lookAt || dispatcher.postponed.drained.size === 0) return;
    // Postponed events have as much room again as new ones.
    const next =
      dispatcher.waiting - dispatcher.replay.opened < 2 * settings.bufferEvents ? dispatcher.nextPostponed(now) : null;
    if (next === null) this.#lookAt = now + LOOK_MILLIS;
    else void this.#read(next);
  }

  /** Never rejects. */
  async #read(postponed: Postponed): Promise<void> {
    const { source, dispatcher, settings, run, changed } = this.#parts;
    this.#reading = true;
    // All keys share the room, so that none waits for another one.
    const limit = Math.ceil(settings.bufferEvents / Math.max(1, dispatcher.postponed.size));
    await run(async (signal) => {
      this.#removed.clear();
      const { events, isEnd } = await source.loadPostponed(postponed, limit, signal);
      dispatcher.resume(postponed, events, isEnd);
      if (!this.#removed.isEmpty) dispatcher.forgetContents(this.#removed);
    });
    this.#reading = false;
    changed();
  }
}
