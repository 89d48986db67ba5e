/**
 * One append in the pipeline, and the only place that answers its caller. The caller gets exactly
 * one answer; later ones are ignored.
 */
import type { Append, AppendResult } from '../../domain/append.ts';
import { countEvents, appendMemory } from '../../domain/append-size.ts';
import type { Accepted } from '../../domain/decide.ts';
import { isStoreError, StoreError } from '../../domain/errors.ts';
import type { ChurningMap } from '../../lib/collections/churning-map.ts';
import type { LinkedQueue, QueueItem } from '../../lib/collections/linked-queue.ts';
import type { AppendOutcome, PipelineObserver } from '../../runtime/telemetry/pipeline-observer.ts';
import type { Clock } from '../../lib/clock.ts';
import type { Importer } from '../event-pipeline.ts';
import { ConditionProgress } from './conditions/condition-progress.ts';

/**
 * What the caller of a decided append gets. It is a promise while the positions of duplicate events
 * are looked up. That promise never rejects with a StoreError.
 */
export type Answer = readonly AppendResult[] | StoreError | Promise<readonly AppendResult[] | StoreError>;

/** Returns why an append that would be accepted with this time is refused, or null. */
export type Veto = (accepted: Accepted, createdAt: number) => StoreError | null;

export type Resolve = (results: readonly AppendResult[]) => void;
export type Reject = (error: Error) => void;

/** What an append needs to report its answer. Shared by all appends of a pipeline. */
export interface AnswerContext {
  readonly clock: Clock;
  readonly observer: PipelineObserver;
}

export class PendingAppend implements QueueItem<PendingAppend> {
  readonly append: Append;
  /** The number of events, over all its streams. */
  readonly events: number;
  /** Approximate memory, in bytes. */
  readonly bytes: number;
  /** When the append arrived, in milliseconds of the monotonic clock. */
  readonly admittedAt: number;
  /**
   * Whether the append is decided. It can no longer be cancelled then, because later decisions may
   * depend on it.
   */
  decided = false;
  /** How far its condition has been checked; null without a condition. */
  readonly condition: ConditionProgress | null;
  /** Set if the parts of `append` are those of a sequence. */
  sequence: { readonly importer: Importer | undefined } | null = null;
  /** How many times its group has lost the race for a commit. */
  races = 0;
  /** Where {@link AbortWatch} keeps it until it is answered. */
  watchedIn: ChurningMap<PendingAppend, PendingAppend> | null = null;

  previous: PendingAppend | null = null;
  next: PendingAppend | null = null;
  queue: LinkedQueue<PendingAppend> | null = null;

  readonly #context: AnswerContext;
  readonly #resolve: Resolve;
  readonly #reject: Reject;
  #answered = false;

  constructor(append: Append, context: AnswerContext, resolve: Resolve, reject: Reject) {
    this.append = append;
    this.condition = append.condition === null ? null : new ConditionProgress(append.condition);
    this.events = countEvents(append);
    this.bytes = appendMemory(append);
    this.admittedAt = context.clock.monotonicMillis();
    this.#context = context;
    this.#resolve = resolve;
    this.#reject = reject;
  }

  /** Whether the caller has its answer. Then no more work is needed. */
  get answered(): boolean {
    return this.#answered;
  }

  /** Answers an append that is durable. `results` has its revisions and positions. */
  succeed(results: readonly AppendResult[]): void {
    if (this.#answered) return;
    this.#finish(results[0]?.duplicate === true ? 'duplicate' : 'accepted');
    this.#resolve(results);
  }

  fail(error: StoreError): void {
    if (this.#answered) return;
    this.#finish(error.code);
    this.#reject(error);
  }

  /**
   * Answers an append whose caller went away or whose deadline passed. Before the decision nothing
   * was done; after it the outcome is unknown.
   */
  abandon(reason: unknown): void {
    const timedOut =
      reason instanceof Error &&
      (reason.name === 'TimeoutError' || (isStoreError(reason) && reason.is('DEADLINE_EXCEEDED')));
    const why = timedOut ? "the caller's deadline passed" : 'the caller went away';
    if (this.decided) {
      this.fail(new StoreError('OUTCOME_UNKNOWN', `${why} while the append was being made durable`, { reason: why }));
    } else if (isStoreError(reason) && (reason.is('NOT_LEADER') || reason.is('NOT_SERVING'))) {
      // A job has ended. Its client still waits, and can try again.
      const { message } = reason;
      this.fail(new StoreError('NOT_SERVING', `nothing was done: ${message}`, { reason: message }, { cause: reason }));
    } else {
      const code = timedOut ? 'DEADLINE_EXCEEDED' : 'CANCELLED';
      this.fail(new StoreError(code, `${why} before the append was processed; nothing was done`, { reason: why }));
    }
  }

  #finish(outcome: AppendOutcome): void {
    this.#answered = true;
    const { clock, observer } = this.#context;
    observer.appendAnswered(outcome, this.events, clock.monotonicMillis() - this.admittedAt);
    this.watchedIn?.delete(this);
    this.watchedIn = null;
    this.queue?.remove(this);
  }
}
