/**
 * Implements the Raft core's storage port on the segment log. The port's methods read; `persist`
 * writes.
 *
 * Reads return everything passed to `persist`, durable or not; its promise resolves when the batch
 * is durable. Entries that are not durable and the newest durable ones are in memory. Older ones
 * are loaded from their segments. Every segment begins with a checkpoint, so the oldest segment can
 * be removed once none of its entries is needed. As in the segment log, a failed write or sync is
 * final.
 */
import { assert, defined } from '../../../lib/assert.ts';
import { entrySize, limitSize } from '../../../raft/log/entry-size.ts';
import type { ConfState, Entry, HardState, Snapshot } from '../../../raft/messages.ts';
import { NO_DATA } from '../../../raft/messages.ts';
import type {
  InitialState,
  LogMiss,
  RaftStorage,
  SNAPSHOT_TEMPORARILY_UNAVAILABLE,
} from '../../../raft/log/storage.ts';
import { COMPACTED, LOADING, UNAVAILABLE } from '../../../raft/log/storage.ts';
import { corrupt } from '../segment-log/damage.ts';
import { DEFAULT_SEGMENT_BYTES } from '../segment-log/open-segments.ts';
import { batchBytes } from '../segment-log/payload-size.ts';
import { segmentName } from '../segment-log/segment-file.ts';
import { SegmentLog } from '../segment-log/segment-log.ts';
import type { AppendedBatch, Batch, FlushListener } from '../segment-log/types.ts';
import { checkAgainstState } from './check-against-state.ts';
import { EntryCache } from './entry-cache.ts';
import { EntryLoader } from './entry-loader.ts';
import type { LoadListener } from './entry-loader.ts';
import { LogReplay } from './log-replay.ts';
import type { LogBase, RaftPayload } from './payload-codec.ts';
import { decodePayload, encodeBase, encodeCheckpoint } from './payload-codec.ts';
import type { Piece } from './split-batch.ts';
import { replayFrame } from './replay-frame.ts';
import { splitBatch } from './split-batch.ts';
import type { LastApplied, PersistBatch, RaftLogOptions, RaftLogStatus } from './types.ts';

/** The default of `RaftLogOptions.cacheBytes`. */
export const DEFAULT_CACHE_BYTES = 16 << 20;

export class RaftLogStore implements RaftStorage {
  readonly #log: SegmentLog;
  readonly #replay: LogReplay;
  readonly #applied: LastApplied;
  readonly #cache = new EntryCache();
  readonly #cacheBytes: number;
  readonly #pieceBytes: number;
  readonly #latestSnapshot: RaftLogOptions['latestSnapshot'];
  readonly #directory: string;
  #loader: EntryLoader | null = null;
  #durableIndex: number;
  /** A segment was rolled, and the next compaction must write to the new one. */
  #rolled = false;
  /** The newest write, until it is durable and the places of its entries are known. */
  #writing: Promise<unknown> = Promise.resolve();

  private constructor(options: RaftLogOptions, log: SegmentLog, replay: LogReplay) {
    this.#log = log;
    this.#replay = replay;
    this.#applied = options.applied;
    this.#directory = options.directory;
    this.#cacheBytes = options.cacheBytes ?? DEFAULT_CACHE_BYTES;
    // Batches stay well below the size of a segment, so that little space at its end stays unused.
    this.#pieceBytes = Math.min(16 << 20, Math.floor((options.segmentBytes ?? DEFAULT_SEGMENT_BYTES) / 4));
    this.#latestSnapshot = options.latestSnapshot;
    this.#durableIndex = replay.index.last;
    this.#cache.reset(replay.index.last + 1);
  }

  /**
   * Opens the log in an existing directory; an empty directory becomes an empty log. Throws
   * STORAGE_CORRUPT if durable frames are missing, or if the log does not match the applied state.
   */
  static async open(options: RaftLogOptions): Promise<RaftLogStore> {
    const { directory, applied } = options;
    const replay = new LogReplay();
    const log = await SegmentLog.open({
      ...options,
      visit: (payload, number, location) => void replayFrame(replay, directory, payload, number, location),
      verify: () => checkAgainstState(directory, replay, applied),
    });
    return new RaftLogStore(options, log, replay);
  }

  /** The hard state last persisted. */
  get hardState(): HardState {
    return this.#replay.hardState;
  }

  /**
   * A snapshot that was persisted but is not part of the applied state that the log was opened
   * with. The owner must install it, or fetch it again, before it applies anything else. Null if
   * there is none.
   */
  get pendingSnapshot(): Snapshot | null {
    const { base } = this.#replay;
    return base.index > this.#applied.index ? toSnapshot(base) : null;
  }

  initialState(): InitialState {
    const { hardState, base } = this.#replay;
    // Applied entries are committed, even if the hard state on disk does not show it yet.
    const commit = Math.max(hardState.commit, this.#applied.index);
    return { hardState: { ...hardState, commit }, confState: this.#applied.confState ?? base.confState };
  }

  firstIndex(): number {
    return this.#replay.index.base + 1;
  }

  lastIndex(): number {
    return this.#replay.index.last;
  }

  term(index: number): number | LogMiss {
    const { index: entries } = this.#replay;
    if (index < entries.base) return COMPACTED;
    return index > entries.last ? UNAVAILABLE : entries.term(index);
  }

  /** Sets the one listener for the log's flushes. */
  onFlush(listener: FlushListener): void {
    this.#log.listener = listener;
  }

  /** Must be called before {@link entries} is asked for an entry that is not in memory. */
  onLoad(listener: LoadListener): void {
    this.#loader = new EntryLoader(listener);
  }

  entries(lo: number, hi: number, bytesMax: number): readonly Entry[] | LogMiss | typeof LOADING {
    const { base, last } = this.#replay.index;
    if (lo <= base) return COMPACTED;
    if (lo >= Math.min(hi, last + 1)) return UNAVAILABLE;
    if (lo >= this.#cache.first) return this.#cached(lo, hi, bytesMax);
    const loader = defined(this.#loader, 'a listener for loads');
    const loaded = loader.get(lo, hi);
    const newest = loaded.at(-1);
    // Another leader may have replaced the entries since their read began.
    if (newest !== undefined && newest.term === this.term(newest.index)) return limitSize(loaded, bytesMax);
    loader.request(lo, () => this.read(lo, hi, bytesMax));
    return LOADING;
  }

  /**
   * Resolves with the first entries of [lo, hi): not many more than `bytesMax` bytes, and none only
   * if the log lacks `lo`. Rejects with STORAGE_CORRUPT or STORAGE_IO.
   */
  async read(lo: number, hi: number, bytesMax: number): Promise<readonly Entry[]> {
    const { index } = this.#replay;
    if (lo <= index.base) return [];
    if (lo >= this.#cache.first) return this.#cached(lo, hi, bytesMax);
    const { segment, offsets, lastPayloadBytes } = index.adjacent(lo, Math.min(hi, this.#cache.first), bytesMax);
    const payloads = await this.#log.read(segment, offsets, lastPayloadBytes);
    return payloads.map((payload, i) => {
      const decoded = decodePayload(payload);
      if (decoded?.kind === 'entry' && decoded.entry.index === lo + i) return decoded.entry;
      const path = `${this.#directory}/${segmentName(segment)}`;
      throw corrupt(path, defined(offsets[i], 'an offset'), null, `entry ${lo + i} is not at its place`);
    });
  }

  hasConfChange(lo: number, hi: number): boolean {
    return this.#replay.confChanges.some((index) => index >= lo && index < hi);
  }

  snapshot(): Snapshot | typeof SNAPSHOT_TEMPORARILY_UNAVAILABLE {
    return this.#latestSnapshot?.() ?? toSnapshot(this.#replay.base);
  }

  /**
   * Makes the batch durable; see {@link PersistBatch}. Reads return it immediately. Batches become
   * durable in the order of the calls; one write may contain several. Rejects with OVERLOADED or
   * INVALID_ARGUMENT without having done anything, or with the first error of the log, which is
   * final. A batch that violates Raft's rules ends the process.
   */
  async persist(batch: PersistBatch): Promise<void> {
    const pieces = splitBatch(batch, this.#pieceBytes);
    if (pieces.length === 0) return;
    let bytes = 0;
    for (const piece of pieces) bytes += piece.bytes;
    this.#log.admit(bytes);
    const batches = pieces.map(({ payloads }): Batch => {
      const checkpoint = this.#replay.checkpoint;
      for (const { payload } of payloads) this.#apply(payload);
      const { mayBlock } = batch;
      return {
        payloads: payloads.map(({ parts }) => parts),
        checkpoint: () => [encodeCheckpoint(checkpoint)],
        mayBlock,
      };
    });
    const answers = this.#log.appendAll(batches);
    const writing = Promise.all(answers.map((one, i) => one.then((appended) => this.#placed(pieces[i], appended))));
    this.#writing = writing;
    await writing;
    if (batch.snapshot) await this.#cutUnneeded();
  }

  /**
   * Durably removes the entries up to `index` from the log, and deletes segments that are no longer
   * needed. `confState` is the configuration as of `index`. The caller must have made the effects
   * of these entries durable in the state.
   */
  async compact(index: number, confState: ConfState = this.#replay.base.confState): Promise<void> {
    const { base } = this.#replay;
    if (index > base.index || (this.#rolled && index === base.index)) {
      const term = this.#replay.index.term(index);
      const next: LogBase = { origin: 'compaction', index, term, confState, data: NO_DATA };
      const parts = encodeBase(next);
      this.#log.admit(batchBytes([parts]));
      const checkpoint = this.#replay.checkpoint;
      this.#apply({ kind: 'base', base: next });
      this.#rolled = false;
      this.#writing = this.#log.append([parts], () => [encodeCheckpoint(checkpoint)]);
    }
    await this.#cutUnneeded();
  }

  /**
   * Puts everything persisted from now on into new segments. The entries before it are in no file
   * after a {@link compact} up to the last of them.
   */
  roll(): void {
    this.#rolled = true;
    this.#log.roll();
  }

  /**
   * Announces that the entries from `index` on will be read soon, when they are applied. They stay
   * in memory, and the cache may grow to twice its size for them.
   */
  wantFrom(index: number): void {
    this.#cache.wantFrom(index);
    this.#cache.evict(this.#durableIndex, this.#cacheBytes);
  }

  /**
   * Frees the memory of the entries up to `index`, which nobody is likely to read again. If they
   * stayed until the cache is full, only a collection of the whole heap would free them.
   */
  release(index: number): void {
    this.#cache.evict(Math.min(index, this.#durableIndex), 0);
    this.#loader?.release();
  }

  /** Call this when the log is idle; see {@link SegmentLog.confirm}. */
  confirm(): void {
    this.#log.confirm();
  }

  status(): RaftLogStatus {
    return {
      ...this.#log.status(),
      firstIndex: this.firstIndex(),
      lastIndex: this.lastIndex(),
      durableIndex: this.#durableIndex,
    };
  }

  /** Waits for pending writes and closes the files. */
  close(): Promise<void> {
    this.#loader?.stop();
    return this.#log.close();
  }

  #apply(payload: RaftPayload): void {
    const problem = this.#replay.apply(payload, 0, 0);
    assert(problem === null, problem ?? '');
    const { base } = this.#replay.index;
    if (payload.kind === 'entry') {
      const { index } = payload.entry;
      this.#cache.truncate(Math.min(index, this.#cache.next));
      this.#cache.push(payload.entry);
      this.#durableIndex = Math.min(this.#durableIndex, index - 1);
    } else if (payload.kind === 'base' && payload.base.origin === 'snapshot') {
      this.#cache.reset(base + 1);
      this.#durableIndex = base;
    }
  }

  /**
   * Records where the entries of a piece lie, except for entries that were replaced or compacted
   * meanwhile.
   */
  #placed(piece: Piece | undefined, { segment, offsets }: AppendedBatch): void {
    for (const [i, { payload }] of defined(piece, 'a piece').payloads.entries()) {
      if (payload.kind !== 'entry' || this.#cache.get(payload.entry.index) !== payload.entry) continue;
      const { index } = payload.entry;
      if (index > this.#replay.index.base)
        this.#replay.index.setPlace(index, segment, defined(offsets[i], 'an offset'));
      this.#durableIndex = index;
    }
    this.#cache.evict(this.#durableIndex, this.#cacheBytes);
  }

  #cached(lo: number, hi: number, bytesMax: number): Entry[] {
    const found: Entry[] = [];
    for (let at = lo, bytes = 0; at < Math.min(hi, this.#cache.next); at++) {
      const entry = defined(this.#cache.get(at), 'an entry in memory');
      bytes += entrySize(entry);
      if (bytes > bytesMax && at > lo) break;
      found.push(entry);
    }
    return found;
  }

  /**
   * Removes the segments before the first entry that is needed. Hard state and base do not prevent
   * this, because each segment begins with a checkpoint that contains them, and the active segment
   * always stays. Waits until the base is durable: before that, a power failure would bring back
   * the previous one, which needs these segments.
   */
  async #cutUnneeded(): Promise<void> {
    for (;;) {
      const { base } = this.#replay.index;
      await this.#writing;
      // Both may have changed meanwhile.
      const { base: current, last } = this.#replay.index;
      if (current !== base) continue;
      if (base === last) return this.#log.cut(this.#log.status().nextNumber);
      // An entry without a place is still being written.
      const segment = this.#replay.index.place(base + 1)?.segment;
      if (segment !== undefined)
        return this.#log.cut(defined(this.#log.firstNumberOf(segment), 'the number of a frame'));
    }
  }
}

function toSnapshot({ index, term, confState, data }: LogBase): Snapshot {
  return { index, term, confState, data };
}
