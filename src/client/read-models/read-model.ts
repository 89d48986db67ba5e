/**
 * A read model as applications use it. Only `run` applies events; the other methods work in any
 * process that reaches the store and the database.
 *
 * Invariant: a checkpoint counts only if the store confirms that it is of its history, and if no
 * lower version has written it.
 */
import { errorMessage } from '../../lib/error-message.ts';
import { withAnySignal } from '../../lib/flow/deadline.ts';
import { describeDuration } from '../../lib/text/quantities.ts';
import { CALL_KEYS, checkBoolean, checkOptions, checkWhole } from '../arguments.ts';
import type { CallOptions } from '../client-options.ts';
import { waitFor } from '../connection/pause.ts';
import { DeadlineExceededError } from '../errors.ts';
import { unlessOwnHandler } from '../own-handler.ts';
import type { EventStream } from '../read/event-stream.ts';
import type { RecordedEvent } from '../read/recorded-event.ts';
import type { ClientParts } from '../typed/untyped-client.ts';
import {
  beginning,
  checkFingerprint,
  conflict,
  describeFailure,
  failureOf,
  outdated,
  skipsOf,
  storeOf,
  versionOf,
} from './checkpoint.ts';
import type { ReadModelCounts, ReadModelParts } from './claim.ts';
import { describeOutage, isTransient } from './database.ts';
import type { Checkpoint } from './database.ts';
import type { ReadModelDefinition } from './definition.ts';
import { Instance } from './instance.ts';
import { Waiters } from './waiters.ts';
import type { Progress } from './waiters.ts';

/** How far a read model is behind the store. All numbers are 0 when it has all its events. */
export interface ReadModelLag {
  /**
   * The number of positions from the first event that the read model lacks to the store's last
   * event, whether they match the filter or not.
   */
  readonly positions: number;
  /** The age of the first event that the read model lacks, by this machine's clock. */
  readonly millis: number;
  /** The number of events that the read model has skipped since it was last built. */
  readonly skipped: number;
  /** Why the read model has stopped. It is set until an instance runs it again. */
  readonly failure?: string;
}

/** Numbers to export. Those that come from {@link ReadModelLag} are NaN while it is unknown. */
export interface ReadModelMetrics extends Readonly<ReadModelCounts> {
  readonly lagPositions: number;
  readonly lagMillis: number;
  readonly skipped: number;
  /** 1 if a failure has stopped the read model or this object's last run, and 0 otherwise. */
  readonly stopped: number;
}

/** Options of {@link ReadModel.run}. */
interface RunOptions extends Pick<CallOptions, 'signal'> {
  /**
   * Resolves once the read model has the events that existed at the call, whichever instance
   * applies them. An abort before that rejects with the signal's reason. Default: false.
   */
  readonly untilCaughtUp?: boolean;
}

/** The poll asks again after this time, so that one lost answer does not hold up all calls. */
const ANSWER_MILLIS_MAX = 10_000;
const SILENT = new Error(`it did not answer within ${describeDuration(ANSWER_MILLIS_MAX)}`);
/** By default, Prometheus gives up a whole scrape after 10 seconds. */
const METRICS_MILLIS = 5_000;
/** While the checkpoint is behind a known event, the poll asks the store only this often. */
const RECHECK_MILLIS = 1_000;

/** Made by `TypedClient.readModel`. */
export class ReadModel {
  readonly #parts: ReadModelParts;
  readonly #definition: ReadModelDefinition;
  readonly #waiters: Waiters;
  /**
   * The position of an event that the read model lacked, and the time until which polls do not ask
   * the store again.
   */
  #lacking = { position: -1, until: 0 };
  /**
   * The last error in reading the checkpoint, as a suffix for the message of a missed deadline. It
   * is empty after a success.
   */
  #lastError = '';
  /** Why the last run of this object has failed. It counts if no checkpoint could keep it. */
  #failure: string | undefined;
  /** While this object runs the read model, it tries a failed event again. */
  #runs = 0;
  /** Why the last call of {@link metrics} could not measure the lag. It is empty if it could. */
  #lagProblem = '';

  constructor(parts: ClientParts, definition: ReadModelDefinition) {
    let warned = '';
    const warnOnce = (message: string): void => {
      if (message !== warned) parts.warn(message);
      warned = message;
    };
    this.#parts = { ...parts, warnOnce, counts: { handled: 0, failures: 0, outages: 0 } };
    this.#definition = definition;
    this.#waiters = new Waiters(parts.clock, (wanted, signal) => this.#checkProgress(wanted, signal));
  }

  /**
   * Applies existing events and then new ones, while no other instance does. It waits through
   * outages of the store and the database. When the signal is aborted, it commits the current batch
   * and resolves. Rejects with PROJECTION_FAILED at a bad event, with PROJECTION_CONFLICT, with
   * lasting errors of the database, and with the errors that end a subscription.
   * @example
   * const stopping = new AbortController();
   * process.once('SIGTERM', () => stopping.abort());
   * await products.run({ signal: stopping.signal });
   */
  async run(options: RunOptions = {}): Promise<void> {
    checkOptions(options, ['signal', 'untilCaughtUp']);
    const stop = options.signal ?? new AbortController().signal;
    const untilCaughtUp = checkBoolean(options.untilCaughtUp ?? false, 'options.untilCaughtUp');
    this.#runs += 1;
    try {
      await (untilCaughtUp ? this.#catchUp(stop) : this.#runInstance(stop));
    } finally {
      this.#runs -= 1;
    }
  }

  async #catchUp(stop: AbortSignal): Promise<void> {
    const end = (await this.#last(stop))?.position ?? -1;
    const waiters = new Waiters(this.#parts.clock, (wanted, signal) => this.#checkProgress(wanted, signal, true));
    const done = new AbortController();
    const outcomes = await withAnySignal([stop, done.signal], (signal) =>
      Promise.allSettled(
        [this.#runInstance(signal), waiters.until(end, signal)].map((task) => task.finally(() => done.abort())),
      ),
    );
    for (const outcome of outcomes) if (outcome.status === 'rejected') throw outcome.reason;
  }

  async #runInstance(signal: AbortSignal): Promise<void> {
    this.#failure = undefined;
    try {
      await new Instance(this.#parts, this.#definition).run(signal);
    } catch (error) {
      this.#failure = describeFailure(error, this.#definition);
      throw error;
    }
  }

  #failureIn(saved: Checkpoint | null): string | undefined {
    if (this.#runs > 0) return undefined;
    return saved === null ? this.#failure : failureOf(saved);
  }

  /**
   * Empties the read model. A running instance of this version notices it, and begins anew. Rejects
   * with PROJECTION_CONFLICT if the read model has a higher version. A call from a handler that
   * goes on running resolves after 1 s, and takes effect after the handler's batch.
   */
  async rebuild(): Promise<void> {
    const { clock, warn } = this.#parts;
    const emptied = this.#empty();
    if (await unlessOwnHandler(this.#definition, clock, emptied)) return;
    emptied.catch((error: unknown) => warn(`cannot rebuild ${this.#definition.title}: ${errorMessage(error)}`));
  }

  async #empty(): Promise<void> {
    const { name, version, database, reset } = this.#definition;
    let found: Checkpoint | null = null;
    await database.transaction(name, async (saved, tx) => {
      found = saved;
      if (versionOf(saved) > version) return null;
      await reset(tx);
      await database.requestPurgeErased?.(tx);
      return beginning(version);
    });
    this.#refuseOutdated(found);
  }

  /**
   * Resolves when the read model has all its events up to the position, such as that of an append.
   * Rejects with DeadlineExceededError after the client's `deadlineMillis`, or the one given here,
   * with PROJECTION_FAILED if the read model has stopped before the position, and with
   * StoreChangedError if it has events that a restore has lost.
   * It also waits for a position that the store has not reached yet.
   * Null, the position of a command that found and caused no events, is always reached.
   * @example
   * const { lastPosition } = await carts.append('cart-1', [{ type: 'checked-out' }]);
   * await products.until(lastPosition);
   */
  async until(position: number | null, options: CallOptions = {}): Promise<void> {
    if (position === null) return;
    checkWhole(position, 'position');
    await this.#within(options, `the wait for position ${position} in`, (signal) =>
      this.#waiters.until(position, signal),
    );
  }

  /** Returns how far the read model is behind. A read model of a lower version lacks all events. */
  lag(options: CallOptions = {}): Promise<ReadModelLag> {
    const { name, version, database } = this.#definition;
    return this.#within(options, 'measuring the lag of', async (signal) => {
      const found = this.#trusted(await database.checkpoint(name));
      const saved = found ?? beginning(version);
      const failure = this.#failureIn(found);
      const state = { skipped: skipsOf(saved).total, ...(failure !== undefined && { failure }) };
      const [first] = await this.#readNext(saved, signal).toArray();
      if (first === undefined) return { positions: 0, millis: 0, ...state };
      const last = (await this.#last(signal)) ?? first;
      const millis = Math.max(0, Math.round((this.#parts.clock.nowMicros() - first.createdAt) / 1000));
      return { positions: Math.max(0, last.position - first.position) + 1, millis, ...state };
    });
  }

  /**
   * Returns the lag, and what this object's runs have done. If the lag cannot be measured within
   * the deadline, by default 5 seconds, it warns instead of rejecting, so that an outage does not
   * hide the counts.
   */
  async metrics(options: CallOptions = {}): Promise<ReadModelMetrics> {
    checkOptions(options, CALL_KEYS);
    const { deadlineMillis = Math.min(METRICS_MILLIS, this.#parts.deadlineMillis) } = options;
    let problem = '';
    const lag = await this.lag({ ...options, deadlineMillis }).catch((error: unknown) => {
      options.signal?.throwIfAborted();
      problem = `the lag of ${this.#definition.title} is unknown: ${errorMessage(error)}`;
      if (problem !== this.#lagProblem) this.#parts.warn(problem);
      return null;
    });
    this.#lagProblem = problem;
    const { positions = NaN, millis = NaN, skipped = NaN } = lag ?? {};
    const hasStopped = (this.#failure ?? lag?.failure) !== undefined;
    const stopped = hasStopped || lag !== null ? Number(hasStopped) : NaN;
    return { lagPositions: positions, lagMillis: millis, skipped, stopped, ...this.#parts.counts };
  }

  /** Checks the read model once for a poll. See `Waiters`. */
  async #checkProgress(wanted: number, signal: AbortSignal, isRunning = false): Promise<Progress> {
    const { clock } = this.#parts;
    const saved = this.#trusted(await this.#checkpointUnlessAway(signal));
    const failure = isRunning || this.#lastError !== '' ? undefined : this.#failureIn(saved);
    if (saved === null) return { lacks: -1, failure };
    if (isRunning) this.#refuseOutdated(saved);
    const { position, until } = this.#lacking;
    const isBehind = (saved.position ?? -1) < position && position <= wanted && clock.monotonicMillis() < until;
    if (isBehind && failure === undefined) return { lacks: -1 };
    // The checkpoint moves past events that do not match only from time to time.
    const read = this.#readNext(saved, signal);
    const lacks = (await read.toArray())[0]?.position ?? Infinity;
    this.#lacking = { position: lacks, until: clock.monotonicMillis() + RECHECK_MILLIS };
    // An empty store tells no position. Programs pass 0 when they have appended nothing, so that
    // position does not wait.
    return { lacks: lacks === Infinity ? (read.examinedPosition ?? 0) + 1 : lacks, failure };
  }

  async #checkpointUnlessAway(signal: AbortSignal): Promise<Checkpoint | null> {
    const { name, database } = this.#definition;
    try {
      const saved = await waitFor(
        async () => database.checkpoint(name),
        this.#parts.clock,
        ANSWER_MILLIS_MAX,
        signal,
        () => SILENT,
      );
      this.#lastError = '';
      return saved;
    } catch (error) {
      if (signal.aborted || (error !== SILENT && !isTransient(database, error, false))) throw error;
      this.#lastError = `; ${describeOutage(error)}`;
      return null;
    }
  }

  /** Returns the checkpoint, unless it is of a lower version. Throws PROJECTION_CONFLICT. */
  #trusted(saved: Checkpoint | null): Checkpoint | null {
    const warning = checkFingerprint(saved, this.#definition);
    if (warning !== null) this.#parts.warnOnce(warning);
    return versionOf(saved) < this.#definition.version ? null : saved;
  }

  #refuseOutdated(saved: Checkpoint | null): void {
    const behind = outdated(saved, this.#definition);
    if (behind !== null) throw conflict(`${behind}: to go back to this code, give it a higher version`);
  }

  /** Ends at the deadline or the abort, even while the database does not answer. */
  async #within<T>(options: CallOptions, what: string, work: (signal: AbortSignal) => Promise<T>): Promise<T> {
    checkOptions(options, CALL_KEYS);
    const { signal, deadlineMillis = this.#parts.deadlineMillis } = options;
    const subject = `${what} ${this.#definition.title}`;
    const late = (): Error =>
      new DeadlineExceededError(
        `${subject} did not end within its deadline of ${describeDuration(deadlineMillis)}${this.#lastError}`,
      );
    return waitFor(work, this.#parts.clock, deadlineMillis, signal, late);
  }

  #readNext(saved: Checkpoint, signal: AbortSignal): EventStream {
    return this.#parts.client.readAll({
      signal,
      ...this.#definition.source,
      store: storeOf(saved),
      from: (saved.position ?? -1) + 1,
      limit: 1,
      reportPosition: true,
    });
  }

  async #last(signal: AbortSignal): Promise<RecordedEvent | undefined> {
    const { includeRemovals } = this.#definition.source;
    return (
      await this.#parts.client.readAll({ signal, includeRemovals, direction: 'backwards', limit: 1 }).toArray()
    )[0];
  }
}
