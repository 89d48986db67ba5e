/**
 * The stored states of partitions. Each partition has a system stream that keeps only its newest
 * event, so the store reclaims the older states.
 *
 * Invariant: the cache has only states that are committed, and none that is older than the
 * checkpoint.
 */
import { hash, randomUUID } from 'node:crypto';
import type { StreamAppend } from '../../domain/append.ts';
import { METADATA_EVENT_TYPE } from '../../domain/removal/stream-metadata.ts';
import type { StoreReads } from '../../storage/ports/store-reads.ts';
import { jsonEvent, keepNewest } from '../job-events.ts';
import { ANY } from './records.ts';
import { newestEvent } from './store-events.ts';

export interface PartitionState {
  /** As in a step of the script. It is null after the partition was removed. */
  readonly state: string | null;
  /** JSON. It is also null if `filterBy` has refused the state. */
  readonly result: string | null;
  /** With `foreachStream`: deletions of the stream's events below this revision are followed. */
  readonly from: number;
}

/** Stands for a partition that has no stream yet. */
export const NEVER_STORED: PartitionState = { state: null, result: null, from: 0 };

/** Stands for a partition whose stream has no states left. */
const REMOVED: PartitionState = { ...NEVER_STORED };

/** A state was erased, and not rebuilt yet. */
export class ErasedState extends Error {
  constructor() {
    super('a state was erased, and could not be rebuilt; reset the projection');
  }
}

export const STATE_TYPE = '$projection-state';

/** Returns how the ids of a projection's streams of states begin. */
export function statesPrefix(projectionId: string): string {
  return `$graveyar-state:${projectionId}:`;
}

/** The estimated memory of an entry of the cache, besides its text. */
const ENTRY_BYTES = 256;
const NO_BYTES = new Uint8Array(0);
/** Takes the place of a result that equals its state. */
const SAME = '=';

/** Returns the estimated memory of a state. */
export function stateBytes({ state, result }: PartitionState): number {
  return ENTRY_BYTES + 2 * ((state?.length ?? 0) + (result === state ? 0 : (result?.length ?? 0)));
}

/**
 * Returns a short name for a partition. A key may be personal data, and stream ids stay forever.
 */
export function partitionHash(projectionId: string, partition: string): string {
  return hash('sha256', projectionId + JSON.stringify(partition), 'base64url').slice(0, 32);
}

/** Decodes the data of a state's event. */
export function stateIn(data: Uint8Array): PartitionState & { readonly partition: string } {
  const [key = '', from, state = '', result = ''] = new TextDecoder().decode(data).split('\n');
  const partition = JSON.parse(key) as string;
  return { partition, state: state || null, result: (result === SAME ? state : result) || null, from: Number(from) };
}

/** The states of all projections that are in memory. It begins anew when it is full. */
export class StateCache {
  readonly #limit: number;
  readonly #projections = new Map<string, Map<string, PartitionState>>();
  #used = 0;

  constructor(limit: number) {
    this.#limit = limit;
  }

  get(id: string, partition: string): PartitionState | undefined {
    return this.#projections.get(id)?.get(partition);
  }

  set(id: string, partition: string, state: PartitionState): void {
    const states = this.#projections.get(id) ?? new Map<string, PartitionState>();
    const old = states.get(partition);
    // The key is also a part of the text from which the state was cut.
    this.#used += stateBytes(state) + (old === undefined ? 4 * partition.length : -stateBytes(old));
    this.#projections.set(id, states.set(partition, state));
    if (this.#used > this.#limit) this.clear();
  }

  /** The memory of the entry still counts, until the cache begins anew. */
  delete(id: string, partition: string): void {
    this.#projections.get(id)?.delete(partition);
  }

  clear(): void {
    this.#projections.clear();
    this.#used = 0;
  }
}

/** The states of one projection. */
export class States {
  /** The ids of its streams begin with this. */
  readonly prefix: string;
  readonly #id: string;
  readonly #store: StoreReads;
  readonly #cache: StateCache;

  constructor(projectionId: string, store: StoreReads, cache: StateCache) {
    this.prefix = statesPrefix(projectionId);
    this.#id = projectionId;
    this.#store = store;
    this.#cache = cache;
  }

  streamOf(partition: string): string {
    return this.prefix + partitionHash(this.#id, partition);
  }

  cached(partition: string): PartitionState | undefined {
    return this.#cache.get(this.#id, partition);
  }

  /** Caches a committed state. Only the projection's runner may call it. */
  remember(partition: string, state: PartitionState): void {
    this.#cache.set(this.#id, partition, state);
  }

  /** Returns the partitions that have no stream yet. One lookup serves all of them. */
  async neverStored(partitions: readonly string[]): Promise<ReadonlySet<string>> {
    if (partitions.length === 0) return new Set();
    const ids = partitions.map((partition) => this.streamOf(partition));
    const { heads } = await this.#store.loadForDecision({ streams: new Map(ids.map((id) => [id, []])) });
    return new Set(partitions.filter((_, i) => !heads.has(ids[i] ?? '')));
  }

  /** Reads a state from the store. Rejects with {@link ErasedState}. */
  async read(partition: string): Promise<PartitionState> {
    const streamId = this.streamOf(partition);
    const event = await newestEvent(this.#store, streamId);
    if (event === null) return (await this.#store.stream(streamId)) === null ? NEVER_STORED : REMOVED;
    if (event.erased === true) throw new ErasedState();
    const { state, result, from } = stateIn(event.data);
    return { state, result, from };
  }

  /** Says whether a stream of states exists, and whether its newest state is erased or removed. */
  async conditionOf(streamId: string): Promise<'absent' | 'removed' | 'erased' | 'stored'> {
    const event = await newestEvent(this.#store, streamId);
    if (event === null) return (await this.#store.stream(streamId)) === null ? 'absent' : 'removed';
    return event.erased === true ? 'erased' : 'stored';
  }

  /** Drops a state from the cache. Only the projection's runner may call it. */
  forget(partition: string): void {
    this.#cache.delete(this.#id, partition);
  }

  /**
   * Returns the part that leaves only the metadata of a removed partition. It does not delete the
   * stream, because resets and erasures must still find the old states, which backups may have.
   */
  truncation(partition: string): StreamAppend {
    const events = [jsonEvent(METADATA_EVENT_TYPE, { $maxCount: 1, $tb: Number.MAX_SAFE_INTEGER - 1 })];
    return { ...keepNewest(this.streamOf(partition)), events };
  }

  /** Returns the parts that store a state. JSON from a script never contains a line break. */
  parts(partition: string, { state, result, from }: PartitionState, isFirst: boolean): StreamAppend[] {
    const streamId = this.streamOf(partition);
    const lines = [JSON.stringify(partition), from, state ?? '', result === state ? SAME : (result ?? '')];
    const data = Buffer.from(lines.join('\n'));
    const event = { id: randomUUID(), type: STATE_TYPE, data, contentType: '', metadata: NO_BYTES, tags: [] };
    const part = { streamId, events: [event], expectedVersion: ANY };
    return isFirst ? [part, keepNewest(streamId)] : [part];
  }
}
