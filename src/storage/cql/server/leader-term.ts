/**
 * One epoch in which this node leads a store in a CQL database. It commits groups to the log, one
 * after another, and hands them to the index writer.
 *
 * Invariants: a group is answered only after the database has it. The first failure ends the term:
 * nothing that was decided in it is committed after that.
 */
import { randomUUID } from 'node:crypto';
import { notServing } from '../../../domain/errors.ts';
import type { Clock } from '../../../lib/clock.ts';
import { unlessAborted } from '../../../lib/flow/deadline.ts';
import { MiB } from '../../../lib/sizes.ts';
import { CqlKeyValue } from '../cql-key-value.ts';
import type { PendingMark } from '../cql-key-value.ts';
import type { CqlReader } from '../cql-reader.ts';
import type { CqlTables } from '../control-table.ts';
import { CHUNKS_AT_ONCE, FencedLog } from '../log/fenced-log.ts';
import { rowsOf } from '../log/group-rows.ts';
import { readGroups } from '../log/log-groups.ts';
import type { LogPages } from '../log/log-pages.ts';
import { readProgress, writeProgress } from '../progress.ts';
import { IntentLog } from '../removal/intent-log.ts';
import type { RemovingTerm } from '../removal/removing-term.ts';
import { askWithin, giveUpAfter } from '../until-answered.ts';
import type { Ask, Retries } from '../until-answered.ts';
import { EventState } from '../../state/event-state.ts';
import { needsFormat6 } from '../../state/state-meta.ts';
import type { IndexShape } from '../../state/event-id-index/index-shape.ts';
import type { EncodedGroup } from '../../record/group.ts';
import type { CommitOutcome, StoreTail } from '../../ports/store.ts';
import type { StoredRecord } from '../../record/record.ts';
import { IndexWriter } from './index-writer.ts';

/**
 * Smaller runs than on a local disk: a new leader reads the events of up to one run, and they come
 * over the network.
 */
export const SHAPE: IndexShape = { runBits: 14, bucketBits: 6, mergeBits: 2 };

export interface TermParts {
  readonly tables: CqlTables;
  readonly pages: LogPages;
  readonly reader: CqlReader;
  readonly retries: Retries;
  readonly clock: Clock;
  readonly idFilterBytes?: number | undefined;
  /** The shape of a new store's event id index. Tests make it small, so that runs merge early. */
  readonly idShape?: IndexShape | undefined;
  /** How long the database may take to answer a commit, and to take the indexes of a group. */
  readonly answerMillis: number;
  /** After this time without appends, the next leader is spared the indexes of the last groups. */
  readonly idleMillis: number;
  /** Makes everything below this position visible on this node. All indexes are written. */
  readonly showUpTo: (end: number) => Promise<void>;
  /** Makes the next appends visible on this node. Their indexes are written. */
  readonly show: (appends: readonly StoredRecord[]) => void;
}

/** Ending earlier epochs takes a read, a write and another read. */
const FENCE_ROUNDS = 3;
/**
 * The size of a filter of stream ids, relative to the filters of event ids. The memory is free,
 * because this engine does not use the share of RocksDB's write buffers.
 */
const STREAM_FILTER_SHARE = 1 / 4;
/** The share of the write buffers has a maximum, unlike the filters of event ids. */
const STREAM_FILTER_BYTES_MAX = 32 * MiB;

interface OpenedTerm {
  readonly log: FencedLog;
  readonly keyValue: CqlKeyValue;
  readonly state: EventState;
  readonly indexes: IndexWriter;
  readonly over: AbortController;
  readonly ask: Ask;
}

export class LeaderTerm implements RemovingTerm {
  readonly log: FencedLog;
  readonly ask: Ask;
  readonly intentLog: IntentLog;
  committing: string | null = null;
  markedEnd = 0;
  readonly #parts: TermParts;
  readonly #opened: OpenedTerm;
  /** Where the next decision continues, including groups in flight. */
  #tail: StoreTail;
  /** Settles when the newest commit has settled. */
  #newest: Promise<unknown> = Promise.resolve();
  #cancelSave: () => void = () => undefined;
  /** The end of the log for which the mark covers everything. */
  #savedEnd = -1;
  #excludesOlder = false;

  private constructor(parts: TermParts, opened: OpenedTerm) {
    this.#parts = parts;
    this.#opened = opened;
    this.#tail = opened.state.tail();
    this.log = opened.log;
    this.ask = opened.ask;
    this.intentLog = new IntentLog({ table: parts.tables.state, ask: opened.ask, log: opened.log });
  }

  /**
   * Begins a term with an unused epoch: ends the earlier ones, and writes the
   * indexes that their leaders did not get to. Null if a later epoch has begun.
   *
   * @param known Number of events that the log is known to have.
   */
  static async begin(parts: TermParts, epoch: number, known: number, signal: AbortSignal): Promise<LeaderTerm | null> {
    // The search for the end of the log takes a round for each bucket after the known position.
    const { nextPosition } = await askWithin(
      parts.retries,
      signal,
      parts.answerMillis,
    )(() => {
      return readProgress(parts.tables.state);
    });
    const log = await giveUpAfter(parts.clock, FENCE_ROUNDS * parts.answerMillis, signal, (own) => {
      return FencedLog.takeOver(parts.tables.log, parts.retries, epoch, Math.max(0, known - 1, nextPosition - 1), own);
    });
    if (log === null) return null;
    const over = new AbortController();
    try {
      return new LeaderTerm(parts, await unlessAborted(signal, () => recover(parts, log, over)));
    } catch (error) {
      over.abort(endedBy(error));
      throw error;
    }
  }

  get epoch(): number {
    return this.#opened.log.epoch;
  }

  get isOver(): boolean {
    return this.#opened.over.signal.aborted;
  }

  /** Aborted when the term is over. */
  get over(): AbortSignal {
    return this.#opened.over.signal;
  }

  get tail(): StoreTail {
    return this.#tail;
  }

  /** The state on which this node decides. */
  get state(): EventState {
    return this.#opened.state;
  }

  /** See `Store.commit`. The group must be decided on {@link tail}. */
  commit(group: EncodedGroup): Promise<CommitOutcome> {
    const last = group.appends.at(-1);
    if (last !== undefined)
      this.#tail = { nextPosition: last.firstPosition + last.count, lastCreatedAt: last.createdAt };
    return this.inTurn(() => this.#commit(group));
  }

  /** Ends the term: nothing more is committed in it. */
  end(cause: unknown): void {
    this.#cancelSave();
    if (!this.isOver) this.#opened.over.abort(endedBy(cause));
  }

  /** Waits until everything in flight is committed and visible, and ends the term. */
  async close(): Promise<void> {
    this.#cancelSave();
    await this.#newest;
    await this.#opened.indexes.drain();
    if (!this.isOver) await this.saveMark();
    this.end(notServing('the store is closed'));
  }

  saveMark(): Promise<CommitOutcome> {
    return this.inTurn(() => this.#saveMark());
  }

  /** Runs `write` after all writes before it. */
  inTurn(write: () => Promise<CommitOutcome>): Promise<CommitOutcome> {
    const before = this.#newest;
    const outcome = before.then(() => (this.isOver ? 'lost-race' : write()));
    this.#newest = outcome.then(
      (result) => {
        if (result !== 'committed') this.end(null);
      },
      (error: unknown) => {
        this.end(error);
      },
    );
    return outcome;
  }

  async #commit(group: EncodedGroup): Promise<CommitOutcome> {
    const { log, keyValue, indexes } = this.#opened;
    this.#cancelSave();
    await indexes.room();
    if (!this.#excludesOlder && group.appends.some(needsFormat6)) {
      // Releases that would overlook erased fields must refuse the keyspace from now on.
      this.#excludesOlder = true;
      await this.ask(() => this.#parts.tables.control.excludeOlder('fields')).catch((error: unknown) =>
        this.end(error),
      );
    }
    if (this.isOver) return 'lost-race';
    const rows = rowsOf(group, randomUUID());
    if (!(await this.intentLog.allowsCommit(rows).catch(() => false))) return 'lost-race';
    const mark = keyValue.mark();
    this.committing = rows.id;
    const rounds = 1 + Math.floor(rows.chunks.length / CHUNKS_AT_ONCE);
    const outcome = await this.#within((signal) => log.commit(rows, mark.bytes, signal), rounds);
    if (outcome !== 'committed') return outcome;
    this.committing = null;
    this.#saved(mark);
    this.#parts.pages.recent.add(rows.rows, log.next);
    indexes.add(group, this.#tail.nextPosition > log.next);
    this.#cancelSave = this.#parts.clock.setTimer(this.#parts.idleMillis, () => {
      void this.saveMark().catch(() => undefined);
    });
    return outcome;
  }

  /** Saves a mark of the whole state, so that the next leader has nothing to write again. */
  async #saveMark(): Promise<CommitOutcome> {
    const { log, keyValue, state } = this.#opened;
    // A mark without a group must depend only on the end of the log: see `FencedLog.saveMark`.
    if (state.appliedEnd !== log.next || this.#savedEnd === log.next) return 'committed';
    this.#savedEnd = log.next;
    const mark = keyValue.mark();
    const outcome = await this.#within((signal) => log.saveMark(mark.bytes, signal));
    if (outcome === 'committed') this.#saved(mark);
    return outcome;
  }

  #saved(mark: PendingMark): void {
    this.markedEnd = mark.end;
    void mark.saved();
  }

  /** The end of the term does not abort a write: its outcome would be unknown. */
  #within(write: (signal: AbortSignal) => Promise<CommitOutcome>, rounds = 1): Promise<CommitOutcome> {
    const { clock, answerMillis } = this.#parts;
    return giveUpAfter(clock, rounds * answerMillis, new AbortController().signal, write);
  }
}

/** Opens the event state at the mark, and brings it to the end of the log. */
async function recover(parts: TermParts, log: FencedLog, over: AbortController): Promise<OpenedTerm> {
  const { tables, retries, pages, reader, clock, idFilterBytes, idShape = SHAPE, show } = parts;
  const ask = askWithin(retries, over.signal, parts.answerMillis);
  const filterBytes = Math.min(Math.ceil(STREAM_FILTER_SHARE * (idFilterBytes ?? MiB)), STREAM_FILTER_BYTES_MAX);
  const keyValue = new CqlKeyValue({ reader, table: tables.state, ask, filterBytes }, log.mark);
  const refresh = (position: number): Promise<void> => pages.settle(position);
  const state = await EventState.open(keyValue, 'the event state', idShape, { clock, idFilterBytes, refresh });
  const failed = (error: unknown): void => {
    over.abort(endedBy(error));
  };
  const indexes = new IndexWriter({ clock, state, table: tables.state, ask, epoch: log.epoch, show, failed });
  // The earlier leader may have saved its last mark, but not its last progress.
  await ask(() => writeProgress(tables.state, state.tail()));
  await parts.showUpTo(state.appliedEnd);
  for await (const group of readGroups({ pages, table: tables.log, ask }, state.appliedEnd, log.next)) {
    await indexes.room();
    over.signal.throwIfAborted();
    indexes.add(group);
  }
  await indexes.drain();
  over.signal.throwIfAborted();
  return { log, keyValue, state, indexes, over, ask };
}

/** Why a term has ended. Null: a later one has begun. */
function endedBy(cause: unknown): Error {
  return cause instanceof Error ? cause : notServing('another node leads');
}
