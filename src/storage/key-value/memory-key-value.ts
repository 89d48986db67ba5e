/**
 * The key-value port in memory, for tests and members with unreadable data. Entries are held in
 * sorted leaves of bounded size, so a million keys are no problem. Keys are strings with one
 * character per byte, which compare like the bytes.
 */
import { Buffer } from 'node:buffer';
import { StoreError } from '../../domain/errors.ts';
import { assert } from '../../lib/assert.ts';
import { partitionPoint } from '../../lib/collections/partition-point.ts';
import { keyText } from '../state/keys.ts';
import type { KeyRange } from '../state/keys.ts';
import type { KeyValue, KeyValueEntry, ScanOptions, WriteBatch } from './key-value.ts';

const LEAF_ENTRIES = 256;

interface Leaf {
  readonly keys: string[];
  readonly values: Uint8Array[];
}

/** There is always at least one leaf. A leaf is empty only if it is the only one. */
class SortedLeaves {
  readonly #leaves: Leaf[] = [{ keys: [], values: [] }];

  get(key: string): Uint8Array | null {
    const leaf = this.#leaf(this.#leafFor(key));
    const at = lowerBound(leaf.keys, key);
    return leaf.keys[at] === key ? (leaf.values[at] ?? null) : null;
  }

  put(key: string, value: Uint8Array): void {
    const index = this.#leafFor(key);
    const leaf = this.#leaf(index);
    const at = lowerBound(leaf.keys, key);
    if (leaf.keys[at] === key) {
      leaf.values[at] = value;
      return;
    }
    leaf.keys.splice(at, 0, key);
    leaf.values.splice(at, 0, value);
    if (leaf.keys.length <= LEAF_ENTRIES) return;
    // Keys mostly arrive in order. The left part then stays full.
    const cut = at === leaf.keys.length - 1 ? LEAF_ENTRIES : LEAF_ENTRIES / 2;
    const right = { keys: leaf.keys.splice(cut), values: leaf.values.splice(cut) };
    this.#leaves.splice(index + 1, 0, right);
  }

  delete(key: string): void {
    const index = this.#leafFor(key);
    const leaf = this.#leaf(index);
    const at = lowerBound(leaf.keys, key);
    if (leaf.keys[at] !== key) return;
    leaf.keys.splice(at, 1);
    leaf.values.splice(at, 1);
    if (leaf.keys.length === 0 && this.#leaves.length > 1) this.#leaves.splice(index, 1);
  }

  /**
   * Calls `visit` with the entries of gte <= key < lt, in order or in reverse, until it returns
   * false.
   */
  scan(gte: string, lt: string, reverse: boolean, visit: (key: string, value: Uint8Array) => boolean): void {
    const step = reverse ? -1 : 1;
    const bound = reverse ? lt : gte;
    for (let index = this.#leafFor(bound); index >= 0 && index < this.#leaves.length; index += step) {
      const { keys, values } = this.#leaf(index);
      const start = lowerBound(keys, bound);
      for (let at = reverse ? Math.min(start, keys.length) - 1 : start; at >= 0 && at < keys.length; at += step) {
        const key = keys[at] ?? '';
        if (reverse ? key < gte : key >= lt) return;
        if (!visit(key, values[at] ?? new Uint8Array(0))) return;
      }
    }
  }

  #leaf(index: number): Leaf {
    const leaf = this.#leaves[index];
    assert(leaf !== undefined, () => `leaf ${index} of ${this.#leaves.length}`);
    return leaf;
  }

  /** The last leaf that begins at or before the key, or the first leaf. */
  #leafFor(key: string): number {
    return partitionPoint(this.#leaves.length - 1, (at) => (this.#leaf(at + 1).keys[0] ?? '') <= key);
  }
}

/** The first index whose key is `key` or greater. */
function lowerBound(keys: readonly string[], key: string): number {
  return partitionPoint(keys.length, (at) => (keys[at] ?? '') < key);
}

const NOTHING = new Uint8Array(0);

/** An empty key-value store in memory. `flush` and `close` make nothing durable. */
export class MemoryKeyValue implements KeyValue {
  /** Null once it is closed. */
  #leaves: SortedLeaves | null = new SortedLeaves();
  #bytes = 0;

  getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | null)[]> {
    return this.#run((leaves) => keys.map((key) => leaves.get(keyText(key))));
  }

  scan(range: KeyRange, options: ScanOptions): Promise<KeyValueEntry[]> {
    assert(options.limit >= 1, () => `a scan needs a limit of at least 1, not ${options.limit}`);
    const keysOnly = options.keysOnly ?? false;
    return this.#run((leaves) => {
      const entries: KeyValueEntry[] = [];
      leaves.scan(keyText(range.gte), keyText(range.lt), options.reverse ?? false, (key, value) => {
        entries.push({ key: Buffer.from(key, 'latin1'), value: keysOnly ? NOTHING : value });
        return entries.length < options.limit;
      });
      return entries;
    });
  }

  write(fill: (batch: WriteBatch) => void): Promise<void> {
    return this.#run((leaves) => {
      const changes: (readonly [string, Uint8Array | null])[] = [];
      fill({
        put: (key, value) => changes.push([keyText(key), new Uint8Array(value)]),
        delete: (key) => changes.push([keyText(key), null]),
      });
      for (const [key, value] of changes) {
        this.#bytes += (value?.length ?? 0) - (leaves.get(key)?.length ?? 0);
        if (value === null) leaves.delete(key);
        else leaves.put(key, value);
      }
    });
  }

  flush(): Promise<void> {
    return this.#run(() => undefined);
  }

  /** Does nothing, as {@link compact}. */
  renew(): Promise<void> {
    return Promise.resolve();
  }

  /** Does nothing: there are no files. */
  compact(): Promise<void> {
    return Promise.resolve();
  }

  approximateSize(range: KeyRange): Promise<number> {
    return this.#run((leaves) => {
      let bytes = 0;
      leaves.scan(keyText(range.gte), keyText(range.lt), false, (key, value) => {
        bytes += key.length + value.length;
        return true;
      });
      return bytes;
    });
  }

  gauges(): Promise<ReadonlyMap<string, number>> {
    return this.#run(() => new Map([['memory_value_bytes', this.#bytes]]));
  }

  close(): Promise<void> {
    this.#leaves = null;
    return Promise.resolve();
  }

  /**
   * Runs `action` on the leaves and returns a promise. Rejects if `action` throws or the store is
   * closed.
   */
  #run<T>(action: (leaves: SortedLeaves) => T): Promise<T> {
    return new Promise((resolve) => {
      if (this.#leaves === null) {
        throw new StoreError('NOT_SERVING', 'the store is closed', { reason: 'closed' });
      }
      resolve(action(this.#leaves));
    });
  }
}
