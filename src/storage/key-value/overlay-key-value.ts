/**
 * The key-value port over an engine that must not be written. Changes are kept in memory, where
 * they hide the entries of the engine. Nothing is durable: `close` drops them.
 *
 * Invariant: the engine does not change while it is used here.
 */
import { Buffer } from 'node:buffer';
import { keyAfter } from '../state/keys.ts';
import type { KeyRange } from '../state/keys.ts';
import type { KeyValue, KeyValueEntry, ScanOptions, WriteBatch } from './key-value.ts';
import { MemoryKeyValue } from './memory-key-value.ts';
import { mergeEntries } from './merge-entries.ts';

/** The first byte of a change. The value follows `PUT`. */
const PUT = Uint8Array.of(1);
const DELETED = Uint8Array.of(0);
const NOTHING = new Uint8Array(0);

/** An entry, or with a null value a key that is deleted. */
interface Found {
  readonly key: Uint8Array;
  readonly value: Uint8Array | null;
}

/** Takes ownership of the engine. The caller bounds the size of what it writes. */
export class OverlayKeyValue implements KeyValue {
  readonly #engine: KeyValue;
  readonly #changes = new MemoryKeyValue();

  constructor(engine: KeyValue) {
    this.#engine = engine;
  }

  async getMany(keys: readonly Uint8Array[]): Promise<(Uint8Array | null)[]> {
    const [stored, changes] = await Promise.all([this.#engine.getMany(keys), this.#changes.getMany(keys)]);
    return changes.map((change, i) => (change === null ? (stored[i] ?? null) : valueOf(change)));
  }

  async scan(range: KeyRange, options: ScanOptions): Promise<KeyValueEntry[]> {
    const { limit, reverse = false, keysOnly = false } = options;
    const entries: KeyValueEntry[] = [];
    for (let rest = range; ;) {
      const wanted = limit - entries.length;
      const found = await this.#first(rest, { ...options, limit: wanted });
      for (const { key, value } of found) if (value !== null) entries.push({ key, value: keysOnly ? NOTHING : value });
      const last = found[wanted - 1]?.key;
      if (last === undefined || entries.length === limit) return entries;
      rest = reverse ? { gte: rest.gte, lt: last } : { gte: keyAfter(last), lt: rest.lt };
    }
  }

  write(fill: (batch: WriteBatch) => void): Promise<void> {
    return this.#changes.write((batch) => {
      fill({
        put: (key, value) => batch.put(key, Buffer.concat([PUT, value])),
        delete: (key) => batch.put(key, DELETED),
      });
    });
  }

  /** Makes nothing durable. */
  flush(): Promise<void> {
    return this.#changes.flush();
  }

  /** Does nothing, as {@link renew}: the files of the engine stay as they are. */
  compact(): Promise<void> {
    return Promise.resolve();
  }

  renew(): Promise<void> {
    return Promise.resolve();
  }

  async approximateSize(range: KeyRange): Promise<number> {
    return (await this.#engine.approximateSize(range)) + (await this.#changes.approximateSize(range));
  }

  async gauges(): Promise<ReadonlyMap<string, number>> {
    return new Map([...(await this.#engine.gauges()), ...(await this.#changes.gauges())]);
  }

  async close(): Promise<void> {
    await Promise.all([this.#changes.close(), this.#engine.close()]);
  }

  /** The first keys of the range, including deleted ones. */
  async #first(range: KeyRange, options: ScanOptions): Promise<Found[]> {
    const [stored, changes] = await Promise.all([
      this.#engine.scan(range, options),
      this.#changes.scan(range, { ...options, keysOnly: false }),
    ]);
    const newer = changes.map(({ key, value }) => ({ key, value: valueOf(value) }));
    return mergeEntries<Found>(newer, stored, options);
  }
}

function valueOf(change: Uint8Array): Uint8Array | null {
  return change[0] === DELETED[0] ? null : change.subarray(PUT.length);
}
