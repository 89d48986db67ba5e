/**
 * The retentions of streams in the applied state. If no stream has metadata, lookups need no read.
 * Neither do those of other streams if only system streams have any, as with consumer groups.
 *
 * Invariants: memory always matches the engine, because every write of the state calls
 * {@link Retentions.take}, and the result of a lookup that overlaps a write is not cached.
 */
import { decodeRetention, KEEP_ALL } from '../../domain/removal/retention.ts';
import type { Retention } from '../../domain/removal/retention.ts';
import { METADATA_EVENT_TYPE, SYSTEM_PREFIX, subjectOf } from '../../domain/removal/stream-metadata.ts';
import type { KeyValueReader } from '../key-value/key-value.ts';
import { kindRange, prefixEnd, retentionKey } from './keys.ts';
import type { StoredAppend } from '../record/stored-append.ts';

/** Streams cached in memory; about 300 bytes each. */
const HELD_MAX = 65_536;

/** The retention of a metadata stream: only the newest document counts. */
const NEWEST_ONLY: Retention = { ...KEEP_ALL, maxCount: 1 };

export class Retentions {
  readonly #keyValue: KeyValueReader;
  readonly #held = new Map<string, Retention>();
  #any: boolean;
  /** Whether a stream whose id does not begin with `$` ever had metadata. */
  #anyOrdinary: boolean;
  /** Number of writes that changed a retention. All writes before the opening count as one. */
  #changes: number;

  private constructor(keyValue: KeyValueReader, any: boolean, anyOrdinary: boolean) {
    this.#anyOrdinary = anyOrdinary;
    this.#keyValue = keyValue;
    this.#any = any;
    this.#changes = any ? 1 : 0;
  }

  static async open(keyValue: KeyValueReader): Promise<Retentions> {
    const has = async (gte: Uint8Array, lt: Uint8Array): Promise<boolean> =>
      (await keyValue.scan({ gte, lt }, { limit: 1, keysOnly: true })).length > 0;
    const { gte, lt } = kindRange('retention');
    const system = retentionKey(SYSTEM_PREFIX);
    const any = await has(gte, lt);
    return new Retentions(keyValue, any, any && ((await has(gte, system)) || (await has(prefixEnd(system), lt))));
  }

  /** Whether any stream ever had metadata. If not, every stream keeps all events. */
  get any(): boolean {
    return this.#any;
  }

  /** False if the stream is known to keep all events, without a lookup. */
  readonly mayLimit = (streamId: string): boolean =>
    this.#anyOrdinary || (this.#any && streamId.startsWith(SYSTEM_PREFIX));

  /**
   * Increases whenever a change of metadata may have removed something. 0 if nothing was ever
   * removed.
   */
  get changes(): number {
    return this.#changes;
  }

  /** Caches these retentions, keyed by stream id. They must have been written to the engine. */
  take(changed: ReadonlyMap<string, Uint8Array>): void {
    if (changed.size === 0) return;
    this.#any = true;
    this.#changes += 1;
    for (const [streamId, value] of changed) {
      this.#anyOrdinary ||= !streamId.startsWith(SYSTEM_PREFIX);
      this.#hold(streamId, stored(value));
    }
  }

  /**
   * Returns the retention of a stream if that needs no lookup. The stream must not be a metadata
   * stream.
   */
  known(streamId: string): Retention | undefined {
    return this.mayLimit(streamId) ? this.#held.get(streamId) : KEEP_ALL;
  }

  /**
   * Returns the retentions of the streams, in order. The object `KEEP_ALL` itself means that the
   * stream never had metadata.
   */
  async of(streamIds: readonly string[], reader = this.#keyValue): Promise<readonly Retention[]> {
    if (!streamIds.some(this.mayLimit)) return streamIds.map(() => KEEP_ALL);
    // Taken now: while the others are loaded, memory may start again and lose them.
    const known = streamIds.map((id) => (subjectOf(id) === null ? this.#held.get(id) : NEWEST_ONLY));
    const missing = [...new Set(streamIds.filter((_, i) => known[i] === undefined))];
    const loaded = new Map<string, Retention>();
    if (missing.length > 0) {
      const before = this.#changes;
      const values = await reader.getMany(missing.map(retentionKey));
      missing.forEach((streamId, i) => {
        const value = values[i] ?? null;
        const retention = value === null ? KEEP_ALL : stored(value);
        loaded.set(streamId, retention);
        if (before === this.#changes) this.#hold(streamId, retention);
      });
    }
    return streamIds.map((id, i) => known[i] ?? loaded.get(id) ?? KEEP_ALL);
  }

  /**
   * For each stream, in order: members may have forgotten its events below this revision, so that
   * their state has no trace of them. Never decreases.
   */
  async forgottenBelow(streamIds: readonly string[]): Promise<readonly number[]> {
    const deciding = await this.of(streamIds.map((id) => subjectOf(id) ?? id));
    return streamIds.map((id, i) => {
      const { state, forgottenBelow } = deciding[i] ?? KEEP_ALL;
      if (state === 'tombstoned') return Infinity;
      return subjectOf(id) === null ? forgottenBelow : 0;
    });
  }

  /** For each stream, in order: revisions below this one may be forgotten or skipped. */
  async gapsBelow(streamIds: readonly string[]): Promise<readonly number[]> {
    const forgotten = await this.forgottenBelow(streamIds);
    return (await this.of(streamIds)).map(({ skippedBelow = 0 }, i) => Math.max(skippedBelow, forgotten[i] ?? 0));
  }

  #hold(streamId: string, retention: Retention): void {
    if (this.#held.size >= HELD_MAX) this.#held.clear();
    this.#held.set(streamId, retention);
  }
}

/** Returns a copy, because the object `KEEP_ALL` itself means that a stream never had metadata. */
function stored(value: Uint8Array): Retention {
  return { ...decodeRetention(value) };
}

/**
 * The retentions that appends change, by stream id. The leader wrote them into the events of
 * metadata streams.
 */
export function retentionsIn(appends: readonly StoredAppend[]): ReadonlyMap<string, Uint8Array> {
  const changed = new Map<string, Uint8Array>();
  for (const append of appends) {
    if (!append.isSystem) continue;
    const subject = subjectOf(append.streamId);
    if (subject === null || append.facts(append.count - 1).type !== METADATA_EVENT_TYPE) continue;
    const event = append.event(append.count - 1);
    // The newest document is never erased, so another event says what is removed.
    if (event.erased !== true) changed.set(subject, event.metadata);
  }
  return changed;
}
