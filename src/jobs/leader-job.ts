/**
 * Work that only the leader does. It runs while this member leads, and ends when it no longer does.
 *
 * Invariant: at most one instance is current, and its signal is aborted before the next one starts.
 * A deposed leader may not know it yet, so an instance must fence each of its writes.
 */
import { isStoreError, notLeader, notServing } from '../domain/errors.ts';
import { delay } from '../lib/clock.ts';
import type { CancelTimer, Clock } from '../lib/clock.ts';
import { FailureLog } from '../runtime/telemetry/keep-trying.ts';
import type { Logger } from '../runtime/telemetry/logger.ts';

/** Who leads the cluster. `ClusterAdmin` implements it. */
export interface Leadership {
  /** The leader that is known now. `self`: this process leads, and may decide appends. */
  leader(): { readonly leaderId: number | null; readonly endpoint: string | null; readonly self: boolean };
  /** Yields at least after each change of the leader. Rejects with the signal's reason. */
  watch(signal: AbortSignal): AsyncIterable<unknown>;
}

/** What a job knows and does while this member leads. */
export interface JobInstance {
  /** Finishes its work and makes its progress durable, because the server stops. */
  drain(reason: Error): Promise<void>;
  /** Frees what it holds, at once. Called once, after its signal was aborted. */
  end(reason: Error): void;
}

/** A job, and what it runs on. */
export interface LeaderJobOptions<Instance extends JobInstance> {
  /** Completes "cannot start ..." in the log. */
  readonly name: string;
  /** Reads the job's state from the store. `signal` is aborted when the instance must end. */
  readonly start: (signal: AbortSignal) => Promise<Instance>;
  /**
   * An `on-demand` job starts with the first {@link LeaderJob.current}. An `at-once` job starts
   * when this member begins to lead.
   */
  readonly starts: 'on-demand' | 'at-once';
  readonly leadership: Leadership;
  readonly clock: Clock;
  readonly logger: Logger;
}

interface Started<Instance> {
  readonly instance: Promise<Instance>;
  readonly over: AbortController;
}

/**
 * Draining has a time limit, because without a quorum an instance cannot write its last checkpoint.
 */
const DRAIN_MILLIS = 2_000;
/** The pause before a job that starts at once replaces an instance that has failed. */
const RESTART_MILLIS = 1_000;

export class LeaderJob<Instance extends JobInstance> {
  readonly #options: LeaderJobOptions<Instance>;
  readonly #stopped = new AbortController();
  readonly #failures: FailureLog;
  #current: Started<Instance> | null = null;
  #cancelRestart: CancelTimer | null = null;

  constructor(options: LeaderJobOptions<Instance>) {
    this.#options = options;
    this.#failures = new FailureLog(`start ${options.name}`, options);
    void this.#watch();
  }

  /** Aborted by {@link stop}. */
  get stopped(): AbortSignal {
    return this.#stopped.signal;
  }

  /**
   * Returns the current instance, and starts one if there is none. Rejects with NOT_LEADER on other
   * members, with NOT_SERVING after {@link stop}, and as `start` does.
   */
  async current(): Promise<Instance> {
    this.stopped.throwIfAborted();
    const leader = this.#options.leadership.leader();
    if (!leader.self) {
      this.#end(notLeader(leader));
      throw notLeader(leader);
    }
    const current = (this.#current ??= this.#start());
    try {
      return await current.instance;
    } catch (error) {
      if (this.#current === current) this.#end(notServing('the job could not start'));
      throw error;
    }
  }

  /**
   * Ends the instance with this signal, if it is still current. The next one reads its state anew.
   */
  discard(signal: AbortSignal, reason: Error): void {
    if (this.#current?.over.signal === signal) this.#end(reason);
  }

  /**
   * Drains and ends the instance for good. Call it before leadership is transferred. Idempotent.
   */
  async stop(): Promise<void> {
    const reason = notServing('the server is stopping');
    this.#stopped.abort(reason);
    this.#cancelRestart?.();
    const done = new AbortController();
    const drained = this.#current?.instance.then((instance) => instance.drain(reason)) ?? Promise.resolve();
    await Promise.race([drained, delay(this.#options.clock, DRAIN_MILLIS, done.signal)]).catch(() => undefined);
    done.abort(reason);
    this.#end(reason);
  }

  #start(): Started<Instance> {
    const over = new AbortController();
    const instance = this.#options.start(over.signal);
    instance.then(
      () => this.#failures.succeeded(),
      (error: unknown) => {
        const isDeposed = isStoreError(error) && error.is('NOT_LEADER');
        if (!isDeposed && !over.signal.aborted && !this.stopped.aborted) this.#failures.failed(error);
      },
    );
    return { over, instance };
  }

  async #watch(): Promise<void> {
    const { leadership } = this.#options;
    try {
      this.#startIfDue();
      const changes = leadership.watch(this.stopped)[Symbol.asyncIterator]();
      while ((await changes.next()).done !== true) {
        const leader = leadership.leader();
        if (leader.self) this.#startIfDue();
        else this.#end(notLeader(leader));
      }
    } catch (error) {
      if (!this.stopped.aborted) throw error;
    }
  }

  readonly #startIfDue = (): void => {
    // `#start` reports the failure.
    if (this.#options.starts === 'at-once') this.current().catch(() => undefined);
  };

  #end(reason: Error): void {
    const current = this.#current;
    if (current === null) return;
    this.#current = null;
    current.over.abort(reason);
    current.instance.then(
      (instance) => {
        instance.end(reason);
      },
      () => undefined,
    );
    if (this.#options.starts === 'on-demand' || this.stopped.aborted) return;
    this.#cancelRestart?.();
    this.#cancelRestart = this.#options.clock.setTimer(RESTART_MILLIS, this.#startIfDue);
  }
}
