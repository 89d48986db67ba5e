/**
 * The key-value port of a leader's event state, over a CQL database.
 *
 * A write is not atomic here. Its rows become visible one by one, and a crash may leave any of them
 * out. That is safe, because everything in them follows from the log: the next leader applies the
 * groups after the last saved mark again, and writes the same rows with the same stamps. The mark
 * is the write's `meta` entries. The leader saves it with the next group, so that a deposed leader
 * cannot.
 *
 * Deletes wait until a mark that no longer needs the deleted rows is saved. A leader that was
 * deposed in between deletes nothing that the next one reads. Rows that are never deleted because
 * of this take space, but no read finds them.
 *
 * Pages and large records are not written: the log has them. The format has no garbage note.
 */
import { StoreError } from '../../domain/errors.ts';
import { assert } from '../../lib/assert.ts';
import type { KeyValue, KeyValueEntry, ScanOptions, WriteBatch } from '../key-value/key-value.ts';
import { GARBAGE_NOTE, keyKinds, keyText, metaKeys } from '../state/keys.ts';
import type { KeyRange } from '../state/keys.ts';
import { decodeApplied } from '../state/values.ts';
import { isInLog } from './cql-reader.ts';
import type { CqlReader } from './cql-reader.ts';
import { IdFilter } from './keys/id-filter.ts';
import { KeyWriter } from './keys/key-writer.ts';
import { decodeMark, encodeMark, isMeta } from './log/mark.ts';
import type { StateTable } from './state-table.ts';
import type { Ask } from './until-answered.ts';

/** A mark to save, and what may be done once it is saved. */
export interface PendingMark {
  readonly bytes: Uint8Array;
  /** The number of events that the mark covers. */
  readonly end: number;
  /** Deletes what this mark no longer needs. Never rejects. */
  readonly saved: () => Promise<void>;
}

export interface CqlKeyValueParts {
  readonly reader: CqlReader;
  readonly table: StateTable;
  /** Rejects when the leader is deposed. */
  readonly ask: Ask;
  /** Whether streams may arrive without their first records, as in a copy. */
  readonly hasGaps?: boolean;
  /** The size of each of the two filters of stream ids. Without it, every lookup reads a row. */
  readonly filterBytes?: number;
}

export class CqlKeyValue implements KeyValue {
  readonly #parts: CqlKeyValueParts;
  readonly #writer: KeyWriter;
  readonly #meta: Map<number, Uint8Array>;
  /** The filters of heads and of retentions, by the kind of key. */
  readonly #filters = new Map<number | undefined, IdFilter>();
  #deletes: { readonly key: Uint8Array; readonly stamp: number }[] = [];

  /** @param mark The one that the log had when this leader took over. */
  constructor(parts: CqlKeyValueParts, mark: Uint8Array | null) {
    this.#parts = parts;
    this.#writer = new KeyWriter(parts);
    this.#meta = new Map(decodeMark(mark));
    // Schema 2 has no tree of ids, and reads all heads of a group from a few partitions.
    if (parts.filterBytes === undefined || parts.table.layout.schema === 2) return;
    for (const kind of [keyKinds.streamHead, keyKinds.retention]) {
      this.#filters.set(kind, new IdFilter(parts, kind, parts.filterBytes));
    }
  }

  /** The mark for everything written so far. */
  mark(): PendingMark {
    const deletes = this.#deletes;
    this.#deletes = [];
    return { bytes: encodeMark(this.#meta), end: this.#end, saved: () => this.#delete(deletes) };
  }

  /** The number of events whose rows are written. */
  get #end(): number {
    const applied = this.#meta.get(metaKeys.applied[1] ?? 0);
    return applied === undefined ? 0 : decodeApplied(applied).nextPosition;
  }

  async getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | null)[]> {
    if (!keys.some(isMeta)) return this.#getStored(keys);
    assert(keys.every(isMeta), 'meta entries are read alone');
    return keys.map((key) => this.#meta.get(key[1] ?? 0) ?? null);
  }

  async scan(range: KeyRange, options: ScanOptions): Promise<KeyValueEntry[]> {
    // Only a state without a format is searched for entries of any kind, and its log is empty.
    if ((range.gte[0] ?? 0) === 0) return [];
    return this.#parts.reader.scan(range, options);
  }

  async write(fill: (batch: WriteBatch) => void): Promise<void> {
    const changes = new Map<string, readonly [Uint8Array, Uint8Array | null]>();
    const change = (key: Uint8Array, value: Uint8Array | null): void => {
      if (!isInLog(key) && key !== GARBAGE_NOTE) changes.set(keyText(key), [key, value]);
    };
    fill({
      put: change,
      delete: (key) => {
        change(key, null);
      },
    });
    const all = [...changes.values()];
    const meta = all.filter(([key]) => isMeta(key));
    const applied = meta.find(([key]) => key[1] === metaKeys.applied[1])?.[1] ?? null;
    const from = this.#end;
    // Only buckets that lose forgotten ids are written without events. Their stamp must be above
    // that of the bucket, and not above that of a later merge, which deletes it.
    const stamp = applied === null ? from + 1 : decodeApplied(applied).nextPosition;
    const puts = all.flatMap(([key, value]) => (value === null || isMeta(key) ? [] : [{ key, value }]));
    for (const { key } of puts) this.#filters.get(key[0])?.add(key);
    await this.#writer.put(puts, stamp, this.#parts.hasGaps === true ? null : from);
    for (const [key, value] of all) {
      if (value === null) this.#deletes.push({ key, stamp });
    }
    for (const [key, value] of meta) if (value !== null) this.#meta.set(key[1] ?? 0, value);
  }

  /** Everything is durable when {@link write} has settled. */
  flush(): Promise<void> {
    return Promise.resolve();
  }

  compact(): Promise<void> {
    return Promise.reject(unsupported());
  }

  renew(): Promise<void> {
    return Promise.reject(unsupported());
  }

  approximateSize(): Promise<number> {
    return Promise.reject(unsupported());
  }

  gauges(): Promise<ReadonlyMap<string, number>> {
    return Promise.resolve(new Map());
  }

  close(): Promise<void> {
    return Promise.resolve();
  }

  /** Reads only the keys that no filter rules out. */
  async #getStored(keys: readonly Uint8Array[]): Promise<(Uint8Array | null)[]> {
    const mayExist = keys.map((key) => this.#filters.get(key[0])?.mayHave(key) ?? true);
    const wanted = keys.filter((_, i) => mayExist[i]);
    const found = await this.#parts.reader.getMany(wanted);
    const missing = wanted.filter((_, i) => found[i] === null);
    for (const [kind, { length }] of Map.groupBy(missing, (key) => key[0]))
      await this.#filters.get(kind)?.missed(length);
    const values = found.values();
    return mayExist.map((isRead) => (isRead ? (values.next().value ?? null) : null));
  }

  async #delete(deletes: readonly { readonly key: Uint8Array; readonly stamp: number }[]): Promise<void> {
    for (const [stamp, some] of Map.groupBy(deletes, (one) => one.stamp)) {
      const keys = some.map(({ key }) => key);
      // What is left over takes space, but is never read.
      await this.#writer.delete(keys, stamp).catch(() => undefined);
    }
  }
}

function unsupported(): StoreError {
  const reason = 'the database manages its files itself';
  return new StoreError('NOT_SERVING', `the event state cannot be compacted: ${reason}`, { reason });
}
