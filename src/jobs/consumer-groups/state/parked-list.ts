/**
 * Lists the parked events of consumer groups. Keeps the last list, because people and programs read
 * it page by page: then only what was added since is read.
 *
 * Invariant: one list is built at a time, because it counts in the budget only when it is complete.
 */
import { groupStreams } from '../../../domain/consumer-group.ts';
import type { ByteBudget } from '../../../lib/flow/byte-budget.ts';
import { ConcurrencyLimit } from '../../../lib/flow/concurrency-limit.ts';
import type { EventPipeline } from '../../../pipeline/event-pipeline.ts';
import { applyParked } from './parked-events.ts';
import type { StoredParkedEvent } from './parked-events.ts';
import type { GroupDefinition } from './records.ts';
import { streamEvents } from '../../../pipeline/read/stream-reads.ts';

interface KeptList {
  /** Of the consumer group: another one may get its name. */
  readonly id: string;
  readonly events: Map<number, StoredParkedEvent>;
  /** The first revision that was not read. */
  next: number;
}

/** Estimated memory of a parked event, besides its key. */
const EVENT_BYTES = 150;

export class ParkedList {
  readonly #pipeline: EventPipeline;
  readonly #memory: ByteBudget;
  readonly #builds = new ConcurrencyLimit(1);
  #kept: KeptList | null = null;
  #bytes = 0;

  constructor(pipeline: EventPipeline, memory: ByteBudget) {
    this.#pipeline = pipeline;
    this.#memory = memory;
  }

  /** Returns up to `limit` parked events after an id, in the order in which they were parked. */
  read(
    definition: GroupDefinition,
    signal: AbortSignal,
    after = -1,
    limit = Infinity,
  ): Promise<readonly StoredParkedEvent[]> {
    return this.#builds.run(async () => {
      signal.throwIfAborted();
      return (await this.#build(definition, signal)).filter(({ id }) => id > after).slice(0, limit);
    });
  }

  async #build({ name, id }: GroupDefinition, signal: AbortSignal): Promise<readonly StoredParkedEvent[]> {
    const list = this.#kept?.id === id ? this.#kept : { id, events: new Map<number, StoredParkedEvent>(), next: 0 };
    const { parked: streamId } = groupStreams(name);
    for await (const event of streamEvents(this.#pipeline, streamId, signal, list.next)) {
      // A truncation has removed the earlier entries, and perhaps those that took them out.
      if (event.revision > list.next) list.events.clear();
      applyParked(list.events, event);
      list.next = event.revision + 1;
    }
    const events = [...list.events.values()];
    this.forget();
    const bytes = events.reduce((sum, { key }) => sum + key.length + EVENT_BYTES, 0);
    if (this.#memory.take(bytes)) {
      this.#kept = list;
      this.#bytes = bytes;
    }
    return events;
  }

  /** Frees the memory. */
  forget(): void {
    this.#memory.release(this.#bytes);
    this.#bytes = 0;
    this.#kept = null;
  }
}
