/**
 * Tells running consumer groups from which streams events may have been removed or erased, so that
 * they drop the contents that they hold in memory. No event announces what a maximum age or count
 * removes, so that is looked up before each delivery.
 */
import { SCHEDULE_STREAMS } from '../../../domain/consumer-group.ts';
import type { Store } from '../../../storage/ports/store.ts';
import { affectedBy } from '../../../storage/record/stored-append.ts';
import type { Dispatched } from '../dispatch/delivery.ts';
import { messageEvent } from '../../../storage/record/wire-events.ts';

/** Called with the ids of streams. Must not throw. */
export type RemovalListener = (streamIds: readonly string[]) => void;

/** Schedules truncate their streams all the time, which must not make every lag be counted anew. */
const isOfEvents = (streamId: string): boolean => !streamId.startsWith(SCHEDULE_STREAMS);

export class SourceRemovals {
  readonly #store: Pick<Store, 'expiries'>;
  readonly #listeners = new Set<RemovalListener>();
  /** Ends the use of the store. */
  readonly close: () => void;
  /** Increases whenever events may have been removed, erased or hidden, except by expiry. */
  version = 0;

  constructor(store: Pick<Store, 'onApplied' | 'expiries'>) {
    this.#store = store;
    this.close = store.onApplied((appends) => {
      const streamIds = appends.flatMap((append) => (append.isSystem ? affectedBy(append) : [])).filter(isOfEvents);
      if (streamIds.length === 0) return;
      this.version += 1;
      for (const listener of this.#listeners) listener(streamIds);
    });
  }

  /**
   * The deliveries whose events are beyond the maximum age or count of their streams now. With
   * `keepsAwaited`, the count spares the events that a consumer was waiting for.
   */
  async expired(part: readonly Dispatched[], keepsAwaited: boolean): Promise<readonly number[]> {
    const expiries = await this.#store.expiries(part.map(({ streamId }) => streamId));
    if (expiries.size === 0) return [];
    return part.flatMap(({ streamId, content, delivery, wasAwaited }) => {
      const from = expiries.get(streamId);
      if (from === undefined) return [];
      const { revision, createdAt } = messageEvent(content);
      const isBeyondCount = revision < from.revision && !(keepsAwaited && wasAwaited);
      return isBeyondCount || createdAt < from.createdAt ? delivery : [];
    });
  }

  /** Whether one of these events belongs to a stream with a maximum age or count. */
  async mayExpire(events: readonly { readonly streamId: string }[]): Promise<boolean> {
    return (await this.#store.expiries([...new Set(events.map(({ streamId }) => streamId))])).size > 0;
  }

  /** Returns a function that stops it. */
  listen(listener: RemovalListener): () => void {
    this.#listeners.add(listener);
    return () => {
      this.#listeners.delete(listener);
    };
  }
}
