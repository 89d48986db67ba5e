/**
 * Lists the parked events of consumer groups. Keeps the ids and places of the last list, because
 * people and programs read it page by page: then only what was added since is read.
 *
 * Invariant: one list is built at a time, because it counts in the budget only when it is complete.
 */
import { groupStreams } from '../../../domain/consumer-group.ts';
import type { ByteBudget } from '../../../lib/flow/byte-budget.ts';
import { ConcurrencyLimit } from '../../../lib/flow/concurrency-limit.ts';
import type { EventPipeline } from '../../../pipeline/event-pipeline.ts';
import { eventsIn, LOCAL, streamBatches, streamEvents } from '../../../pipeline/read/stream-reads.ts';
import { PARKED_MAX } from '../dispatch/parking-lot.ts';
import { readParked, readUnparked, sourcePlaceOf } from './parked-events.ts';
import type { StoredParkedEvent } from './parked-events.ts';
import type { GroupDefinition } from './records.ts';

/** The ascending ids of the parked events, and the {@link sourcePlaceOf} each. */
export interface ParkedIndex {
  readonly ids: readonly number[];
  readonly places: readonly number[];
}

interface KeptList extends ParkedIndex {
  /** Of the consumer group: another one may get its name. */
  readonly id: string;
  /** The first revision that was not read. */
  readonly next: number;
}

const EVENT_BYTES = 16;
/** This many consecutive entries of the stream are read together. */
const READ_ENTRIES = 256;

export class ParkedList {
  readonly #pipeline: EventPipeline;
  readonly #memory: ByteBudget;
  readonly #builds = new ConcurrencyLimit(1);
  #kept: KeptList | null = null;

  constructor(pipeline: EventPipeline, memory: ByteBudget) {
    this.#pipeline = pipeline;
    this.#memory = memory;
  }

  /** Returns the events that are parked now. The result never changes. */
  index({ id, name }: GroupDefinition, signal: AbortSignal): Promise<ParkedIndex> {
    return this.#builds.run(async () => {
      signal.throwIfAborted();
      const before = this.#kept?.id === id ? this.#kept : { id, ids: [], places: [], next: 0 };
      const list = await this.#updated(before, groupStreams(name).parked, signal);
      this.forget();
      // It is kept in a full budget too, or each page would read the whole list.
      this.#memory.charge(list.ids.length * EVENT_BYTES);
      return (this.#kept = list);
    });
  }

  /** Reads events of an index in batches. Those that were taken out meanwhile may be missing. */
  async *read(
    { name }: GroupDefinition,
    ids: readonly number[],
    signal: AbortSignal,
  ): AsyncGenerator<readonly StoredParkedEvent[], void, undefined> {
    const read = { streamId: groupStreams(name).parked, direction: 'forwards', consistency: LOCAL } as const;
    for (let at = 0; at < ids.length;) {
      const fromRevision = ids[at] ?? 0;
      const wanted = new Set(ids.slice(at, at + READ_ENTRIES).filter((id) => id < fromRevision + READ_ENTRIES));
      at += wanted.size;
      const limit = (ids[at - 1] ?? 0) + 1 - fromRevision;
      const batches = streamBatches(this.#pipeline, { ...read, fromRevision, limit }, signal, 'is-empty');
      const entries = (await Array.fromAsync(eventsIn(batches))).filter(({ revision }) => wanted.has(revision));
      yield entries.flatMap((entry) => readParked(entry) ?? []);
    }
  }

  /** Frees the memory. */
  forget(): void {
    this.#memory.release((this.#kept?.ids.length ?? 0) * EVENT_BYTES);
    this.#kept = null;
  }

  async #updated(before: KeptList, streamId: string, signal: AbortSignal): Promise<KeptList> {
    let { ids, places, next } = before;
    const added = { ids: Array<number>(), places: Array<number>() };
    const gone = new Set<number>();
    const apply = (): void => {
      const all = ids.concat(added.ids.splice(0));
      places = places.concat(added.places.splice(0)).filter((_, at) => !gone.has(all[at] ?? -1));
      ids = all.filter((id) => !gone.has(id));
      gone.clear();
    };
    for await (const event of streamEvents(this.#pipeline, streamId, signal, next)) {
      // A truncation has removed the earlier entries, and perhaps those that took them out.
      if (event.revision > next) [ids, places, added.ids, added.places] = [[], [], [], []];
      next = event.revision + 1;
      const unparked = readUnparked(event);
      for (const id of unparked ?? []) gone.add(id);
      if (gone.size > PARKED_MAX / 10) apply();
      const parked = unparked === null ? readParked(event) : null;
      if (parked === null) continue;
      added.ids.push(parked.id);
      added.places.push(sourcePlaceOf(parked));
    }
    if (next > before.next) apply();
    return { ...before, ids, places, next };
  }
}
