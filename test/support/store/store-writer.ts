/**
 * Writes decided appends directly to a store, without the append pipeline, and records them, to
 * compare reads and subscriptions with.
 */
import type { DecidedAppend } from '../../../src/domain/append.ts';
import type { ProposedEvent, RecordedEvent } from '../../../src/domain/event.ts';
import { encodeGroup } from '../../../src/storage/record/group.ts';
import type { Store } from '../../../src/storage/ports/store.ts';
import { proposed } from '../events.ts';

/** A requested append: a stream, and its events by type and tags. */
export interface Written {
  readonly streamId: string;
  readonly events: readonly Partial<ProposedEvent>[];
}

export class StoreWriter {
  /** All written events, by position. */
  readonly log: RecordedEvent[] = [];
  readonly #store: Store;
  #epoch: number | null = null;
  readonly #heads = new Map<string, { streamNumber: number; next: number }>();
  /** Time of the last group in microseconds. Increases with each group. */
  createdAt = 1_000_000;

  constructor(store: Store) {
    this.#store = store;
  }

  /** Commits one group, and resolves when it is visible. */
  async write(...appends: readonly Written[]): Promise<void> {
    this.createdAt += 10;
    const decided = appends.map((append) => this.#decide(append));
    this.#epoch ??= (await this.#store.grant(AbortSignal.timeout(30_000))).epoch;
    await this.#store.commit(encodeGroup(decided), this.#epoch);
    await this.#store.waitForApplied(this.log.length, AbortSignal.timeout(30_000));
  }

  #decide({ streamId, events }: Written): DecidedAppend {
    const firstPosition = this.log.length;
    const head = this.#heads.get(streamId) ?? { streamNumber: firstPosition, next: 0 };
    const firstRevision = head.next;
    const full = events.map((event, ordinal) => proposed(firstPosition + ordinal, event));
    const { createdAt } = this;
    full.forEach((event, ordinal) => {
      this.log.push({
        ...event,
        streamId,
        createdAt,
        revision: firstRevision + ordinal,
        position: firstPosition + ordinal,
      });
    });
    this.#heads.set(streamId, { ...head, next: firstRevision + events.length });
    return { streamId, streamNumber: head.streamNumber, firstRevision, firstPosition, createdAt, events: full };
  }
}
