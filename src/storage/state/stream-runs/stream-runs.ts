/**
 * A key-value store that collects entries of the stream index and stream heads in memory, and
 * merges them into its engine in runs. A stream then costs the engine two keys for each run instead
 * of two for each append. Its users see single entries, as in the engine alone.
 *
 * Invariants: each write stores its collected entries in one journal entry, atomically with its
 * other changes. So a crash loses nothing that the engine would have kept. Collected entries become
 * visible when their write settles, and never before its other changes. Writes run one at a time.
 * The journal stays until the whole run is in the engine, so a merge may take several writes.
 * Layout: src/storage/FORMAT.md, "Runs of the stream index".
 */
import { Buffer } from 'node:buffer';
import { assert } from '../../../lib/assert.ts';
import { readU32 } from '../../../lib/big-endian.ts';
import { corruption } from '../../record/corruption.ts';
import { FORMAT_WITHOUT_IMPORTS, readFormat, readMeta, writeFormat } from '../state-meta.ts';
import type { KeyValue, KeyValueEntry, ScanOptions, WriteBatch } from '../../key-value/key-value.ts';
import { mergeEntries } from '../../key-value/merge-entries.ts';
import { keyKinds, kindRange, metaKeys, positionOfKey, streamJournalKey } from '../keys.ts';
import type { KeyRange } from '../keys.ts';
import { journalBytes, OpenRun } from './open-run.ts';
import { PACK_ENTRIES_MAX } from './pack.ts';
import { StoredPacks } from './stored-packs.ts';

/** A run is merged before it would exceed `bytes`, or once it has reached another limit. */
export interface RunLimits {
  readonly bytes: number;
  readonly streams: number;
  readonly writes: number;
  /** Entries in one pack. */
  readonly packEntries: number;
  /**
   * Set this for a state that serves nobody yet. Batches have `putJournal`, and a flush merges the
   * run, so that a server does not inherit a run that exceeds its own limits.
   */
  readonly isBulk?: boolean;
}

/** About 14,000 appends. The other limits bound how long a merge delays other writes. */
const LIMITS: RunLimits = { bytes: 1024 * 1024, streams: 4096, writes: 1024, packEntries: PACK_ENTRIES_MAX };
/** A run of a bulk load holds about 230,000 appends. */
export const BULK_LIMITS: RunLimits = { ...LIMITS, bytes: 16 * 1024 * 1024, streams: 32_768, isBulk: true };
/** An upper bound on the writes of a stored run, which may have had other limits. */
const JOURNAL_MAX = 65_536;
/** One write of a merge has this many keys. Each takes the main thread about three microseconds. */
export const MERGE_STEP_KEYS = 1024;
const NOTHING = new Uint8Array(0);

/** What a write adds to the run: in the layout of the journal, and as single entries. */
interface JournalEntries {
  readonly encoded: readonly Uint8Array[];
  readonly collected: readonly KeyValueEntry[];
  readonly bytes: number;
}

/** A null value deletes the key. */
type Change = readonly [key: Uint8Array, value: Uint8Array | null];

/**
 * Narrower than `KeyValue` in three ways. The entries of a stream's index must be put once, in
 * ascending order. A write must not both put and delete such entries or heads. And a scan finds
 * them only if its range lies within their kind.
 */
export class StreamRuns implements KeyValue {
  readonly givesOwnPages: boolean;
  readonly readsAtOnce: number | undefined;
  readonly #engine: KeyValue;
  readonly #limits: RunLimits;
  readonly #packs: StoredPacks;
  #run: OpenRun;
  /** Resolves when all writes have settled. */
  #written: Promise<void> = Promise.resolve();

  private constructor(engine: KeyValue, limits: RunLimits, run: OpenRun) {
    this.#engine = engine;
    this.givesOwnPages = engine.givesOwnPages === true;
    this.readsAtOnce = engine.readsAtOnce;
    this.#limits = limits;
    this.#packs = new StoredPacks(engine);
    this.#run = run;
  }

  /**
   * Takes ownership of the engine and reads its journal. Writes nothing. Closes the engine if it
   * rejects: with STORAGE_CORRUPT, STORAGE_FORMAT_TOO_NEW or STORAGE_IO.
   *
   * @param place Names the state in errors, for example its path.
   */
  static async open(engine: KeyValue, place: string, limits = LIMITS): Promise<StreamRuns> {
    try {
      const journal = await engine.scan(kindRange('streamJournal'), { limit: JOURNAL_MAX });
      // A newer format may have another journal.
      if (journal.length > 0) await readMeta(engine, place);
      const run = new OpenRun(Math.max(limits.bytes, journalBytes(journal)));
      for (const { key, value } of journal) {
        if (positionOfKey(key) !== run.writes)
          throw corruption(place, `write ${run.writes} of its stream index journal is missing`);
        run.add(value);
      }
      return new StreamRuns(engine, limits, run);
    } catch (error) {
      await engine.close().catch(() => undefined);
      throw error;
    }
  }

  async getMany(keys: readonly Uint8Array[], form?: 'packed'): Promise<(Uint8Array | null)[]> {
    if (!keys.some(isCollected)) return this.#engine.getMany(keys);
    // Memory first: what leaves it is in the engine by then.
    const values = keys.map((key) => (isCollected(key) ? this.#run.get(key) : undefined));
    if (form === 'packed') {
      const stored = await this.#engine.getMany(keys.filter((_, i) => values[i] === undefined));
      let next = 0;
      return values.map((value) => value ?? stored[next++] ?? null);
    }
    const missing = (inIndex: boolean): Uint8Array[] =>
      keys.filter((key, i) => values[i] === undefined && isOfIndex(key) === inIndex);
    const [places, others] = await Promise.all([
      this.#packs.getMany(missing(true)),
      this.#engine.getMany(missing(false)),
    ]);
    let place = 0;
    let other = 0;
    return keys.map((key, i) => values[i] ?? (isOfIndex(key) ? places[place++] : others[other++]) ?? null);
  }

  scan(range: KeyRange, options: ScanOptions): Promise<KeyValueEntry[]> {
    const { gte, lt } = range;
    const isWithinKind = isCollected(gte) && Buffer.compare(lt, Uint8Array.of((gte[0] ?? 0) + 1)) <= 0;
    return isWithinKind ? this.#scanBoth(range, options) : this.#engine.scan(range, options);
  }

  write(fill: (batch: WriteBatch) => void): Promise<void> {
    const collected: KeyValueEntry[] = [];
    const encoded: Uint8Array[] = [];
    const changes: Change[] = [];
    fill({
      put: (key, value) => (isCollected(key) ? collected.push({ key, value }) : changes.push([key, value])),
      delete: (key) => changes.push([key, null]),
      putJournal: this.#limits.isBulk === true ? (entries) => encoded.push(entries) : undefined,
    });
    const deletes = changes.some(([key]) => isCollected(key));
    const bytes = encoded.reduce((sum, { length }) => sum + length, journalBytes(collected));
    assert(!deletes || bytes === 0, 'a write puts entries of streams, or deletes them');
    return this.#inTurn(() => (deletes ? this.#delete(changes) : this.#put({ encoded, collected, bytes }, changes)));
  }

  async flush(): Promise<void> {
    await (this.#limits.isBulk === true ? this.#inTurn(() => this.#endRun()) : this.#written);
    await this.#engine.flush();
  }

  async compact(range: KeyRange): Promise<void> {
    await this.#written;
    await this.#engine.compact(range);
  }

  renew(range: KeyRange): Promise<void> {
    return this.#engine.renew(range);
  }

  approximateSize(range: KeyRange): Promise<number> {
    return this.#engine.approximateSize(range);
  }

  gauges(): Promise<ReadonlyMap<string, number>> {
    return this.#engine.gauges();
  }

  async close(): Promise<void> {
    await this.#written;
    await this.#engine.close();
  }

  #inTurn(write: () => Promise<void>): Promise<void> {
    const writing = this.#written.then(write);
    this.#written = writing.catch(() => undefined);
    return writing;
  }

  async #endRun(): Promise<void> {
    if (this.#run.writes > 0) await this.#merge(0);
  }

  async #scanBoth(range: KeyRange, options: ScanOptions): Promise<KeyValueEntry[]> {
    const inIndex = isOfIndex(range.gte);
    const recent = inIndex ? this.#run.scanIndex(range, options) : this.#run.scanHeads(range, options);
    const stored = inIndex && options.packed !== true ? this.#packs : this.#engine;
    const entries = mergeEntries(recent, await stored.scan(range, options), options);
    return options.keysOnly === true ? entries.map(({ key }) => ({ key, value: NOTHING })) : entries;
  }

  async #put(entries: JournalEntries, changes: readonly Change[]): Promise<void> {
    const { bytes } = entries;
    if (bytes === 0) return this.#engine.write((batch) => replay(batch, changes));
    if (bytes > this.#run.freeBytes || this.#fullness >= 1) await this.#merge(bytes);
    const run = this.#run;
    const format = run.writes === 0 ? Math.max(FORMAT_WITHOUT_IMPORTS, await this.#formatAfter(changes)) : null;
    const encoded = run.encode(entries.encoded, entries.collected);
    await this.#engine.write((batch) => {
      replay(batch, changes);
      batch.put(streamJournalKey(run.writes), encoded);
      // The writes of a run's second half share the work of its merge.
      for (const { key, value } of run.takeSingles(2 * this.#fullness - 1)) batch.put(key, value);
      if (format !== null) writeFormat(batch, format);
    });
    run.add(encoded);
  }

  /** The share that the run has used of the limit that it is closest to. */
  get #fullness(): number {
    const [run, { streams, writes, bytes }] = [this.#run, this.#limits];
    return Math.max(run.streams / streams, run.writes / writes, 1 - run.freeBytes / bytes);
  }

  async #formatAfter(changes: readonly Change[]): Promise<number> {
    const value = changes.findLast(([key]) => Buffer.compare(key, metaKeys.format) === 0)?.[1] ?? null;
    return value === null ? readFormat(this.#engine) : readU32(value, 0);
  }

  /** Entries are deleted in the engine only, so the run is merged first. */
  async #delete(changes: readonly Change[]): Promise<void> {
    await this.#endRun();
    const indexKeys = changes.flatMap(([key]) => (isOfIndex(key) ? [key] : []));
    const others = changes.filter(([key]) => !isOfIndex(key));
    await this.#packs.delete(indexKeys, (batch) => replay(batch, others));
  }

  /** Moves the run into the engine, and begins one with room for at least `bytes`. */
  async #merge(bytes: number): Promise<void> {
    const run = this.#run;
    const step: Change[] = [];
    for (const { key, value } of run.rest(this.#limits.packEntries)) {
      if (step.push([key, value]) === MERGE_STEP_KEYS)
        await this.#engine.write((batch) => replay(batch, step.splice(0)));
    }
    await this.#engine.write((batch) => {
      replay(batch, step);
      for (let write = 0; write < run.writes; write++) batch.delete(streamJournalKey(write));
    });
    this.#packs.forget();
    this.#run = new OpenRun(Math.max(this.#limits.bytes, bytes), run);
  }
}

function isOfIndex(key: Uint8Array): boolean {
  return key[0] === keyKinds.streamIndex;
}

function isCollected(key: Uint8Array): boolean {
  return isOfIndex(key) || key[0] === keyKinds.streamHead;
}

function replay(batch: WriteBatch, changes: readonly Change[]): void {
  for (const [key, value] of changes) {
    if (value === null) batch.delete(key);
    else batch.put(key, value);
  }
}
