/**
 * Linearizable reads by ReadIndex (Raft dissertation, section 6.4), in rounds that many reads
 * share.
 *
 * Invariants: a read is answered by any round that began after the read arrived, however late the
 * answer comes, and by no other. The next round begins when the newest is answered, after a tick if
 * new reads wait, and after some ticks or a change of the leader, because messages get lost. Reads
 * are bounded by their callers' deadlines and by `READS_MAX`.
 */
import { StoreError } from '../../domain/errors.ts';
import type { ReadState } from '../../raft/ready.ts';

interface Reader {
  /** The first round that may answer it. */
  readonly round: number;
  readonly resolve: (index: number) => void;
  readonly reject: (error: Error) => void;
}

const READS_MAX = 65_536;
/** Ticks after which a round is repeated. */
const ROUND_TICKS = 3;

export class ReadIndex {
  readonly #id: number;
  /** The waiting reads, in the order of their arrival. */
  #readers = new Set<Reader>();
  /** Whether the newest round is still unanswered, so that the next round must wait. */
  #isUnderWay = false;
  #hasNewReads = false;
  #lastRound: number;
  #ticks = 0;
  #failure: Error | null = null;

  /**
   * @param salt Rounds are numbered from here. Distinguishes the contexts of this process from
   * those of earlier ones.
   */
  constructor(id: number, salt: number) {
    this.#id = id;
    this.#lastRound = salt;
  }

  /**
   * Resolves with an index at or above everything acknowledged before the call. Rejects with the
   * signal's reason, with OVERLOADED, or as {@link fail} says.
   */
  read(signal: AbortSignal): Promise<number> {
    const refusal = this.#failure ?? (signal.aborted ? (signal.reason as Error) : null);
    if (refusal !== null) return Promise.reject(refusal);
    if (this.#readers.size >= READS_MAX) {
      const details = { queue: 'linearizable reads', limit: READS_MAX };
      return Promise.reject(new StoreError('OVERLOADED', `${READS_MAX} linearizable reads are waiting`, details));
    }
    return new Promise((resolve, reject) => {
      const abort = (): void => {
        this.#readers.delete(reader);
        reject(signal.reason as Error);
      };
      const reader: Reader = {
        round: this.#lastRound + 1,
        resolve: (index) => {
          signal.removeEventListener('abort', abort);
          resolve(index);
        },
        reject: (error) => {
          signal.removeEventListener('abort', abort);
          reject(error);
        },
      };
      signal.addEventListener('abort', abort, { once: true });
      this.#readers.add(reader);
      this.#hasNewReads = true;
    });
  }

  /**
   * Begins the next round if reads wait for one and none is under way. Returns its context for the
   * core, or null.
   */
  nextRound(): Uint8Array | null {
    if (this.#isUnderWay || this.#readers.size === 0) return null;
    this.#isUnderWay = true;
    this.#hasNewReads = false;
    this.#ticks = 0;
    this.#lastRound += 1;
    const context = new Uint8Array(16);
    const view = new DataView(context.buffer);
    view.setFloat64(0, this.#id);
    view.setFloat64(8, this.#lastRound);
    return context;
  }

  /** The core's answer to a round. */
  answer({ index, context }: ReadState): void {
    const round = this.#roundOf(context);
    // Only an earlier process can have begun a round with a higher number.
    if (round > this.#lastRound) return;
    if (round === this.#lastRound) this.#isUnderWay = false;
    const readers = this.#readers;
    this.#readers = new Set();
    for (const reader of readers) {
      if (reader.round <= round) reader.resolve(index);
      else this.#readers.add(reader);
    }
  }

  tick(): void {
    this.#ticks += 1;
    if (this.#hasNewReads || this.#ticks >= ROUND_TICKS) this.restart();
  }

  /** Lets the next round begin without waiting for an answer, as when the leader has changed. */
  restart(): void {
    this.#isUnderWay = false;
  }

  /** Rejects all reads with `error`, now and later. */
  fail(error: Error): void {
    this.#failure = error;
    for (const reader of this.#readers) reader.reject(error);
    this.#readers.clear();
  }

  #roundOf(context: Uint8Array): number {
    if (context.length !== 16) return 0;
    const view = new DataView(context.buffer, context.byteOffset, 16);
    return view.getFloat64(0) === this.#id ? view.getFloat64(8) : 0;
  }
}
