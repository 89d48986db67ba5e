/**
 * Folds a system stream into memory, on every member: passes each event that the store wrote there
 * to `fold`, in order and once, soon after this member has applied it.
 *
 * It takes events as they are applied, so a revocation does not wait behind the reads of clients.
 * It reads the store for the events before its start, and for those in a gap.
 */
import { isStoreError, notServing } from '../../domain/errors.ts';
import type { RecordedEvent } from '../../domain/event.ts';
import type { Clock } from '../../lib/clock.ts';
import { unlessAborted } from '../../lib/flow/deadline.ts';
import { ThresholdWaiters } from '../../lib/flow/threshold-waiters.ts';
import type { StoreReads } from '../../storage/ports/store-reads.ts';
import type { StoredAppend } from '../../storage/record/stored-append.ts';
import { keepTrying } from '../../runtime/telemetry/keep-trying.ts';
import type { BackgroundTask } from '../../runtime/telemetry/keep-trying.ts';
import { silentLogger } from '../../runtime/telemetry/logger.ts';
import type { Logger } from '../../runtime/telemetry/logger.ts';

/** Pause after a failed read. Reads fail while a snapshot arrives. */
const RETRY_MILLIS = 100;

/** Where a {@link SystemStream} reports failures. */
export interface FoldReports {
  readonly logger?: Logger | undefined;
  /** Called with the reason when applied events cannot be folded, and with null when they are. */
  readonly onProblem?: ((problem: string | null) => void) | undefined;
  /** Called with a bug, after which nothing is folded. A server ends its process. */
  readonly onFatal?: ((error: unknown) => void) | undefined;
}

export class SystemStream {
  readonly #store: StoreReads;
  readonly #streamId: string;
  readonly #fold: (event: RecordedEvent) => void;
  readonly #reports: FoldReports;
  readonly #task: BackgroundTask;
  readonly #stopped = new AbortController();
  readonly #next = new ThresholdWaiters(0);
  readonly #stopListening: () => void;
  #mustRead = false;
  /** Whether the store may have applied events that are not folded. */
  #isBehind = true;
  #isEmpty = true;
  #problem: string | null = null;
  #running: Promise<void> | null = null;

  /** Begins to fold. The caller owns the store, and calls {@link stop} before it closes it. */
  constructor(
    store: StoreReads,
    streamId: string,
    fold: (event: RecordedEvent) => void,
    clock: Clock,
    reports: FoldReports = {},
  ) {
    this.#store = store;
    this.#streamId = streamId;
    this.#fold = fold;
    this.#reports = reports;
    this.#task = {
      task: `follow the stream ${streamId}`,
      clock,
      logger: reports.logger ?? silentLogger,
      signal: this.#stopped.signal,
      pauseMillis: RETRY_MILLIS,
      isExpected: isStoreError,
    };
    this.#stopListening = store.onApplied((appends) => this.#applied(appends));
    void this.#read();
  }

  /** The revision of the next event. */
  get nextRevision(): number {
    return this.#next.value;
  }

  /** Whether no event was folded. The stream may still have inherited ones. */
  get isEmpty(): boolean {
    return this.#isEmpty;
  }

  /** Resolves when the event with this revision is folded. */
  folded(revision: number, signal: AbortSignal): Promise<void> {
    return this.#next.wait(revision + 1, signal);
  }

  /**
   * Resolves when everything is folded that any member acknowledged before the call. Rejects like
   * `Store.awaitLinearizable`.
   */
  async current(signal: AbortSignal): Promise<void> {
    await this.#store.awaitLinearizable(signal);
    await unlessAborted(signal, () => this.settled());
  }

  /**
   * Resolves when everything is folded that this member has applied before the call. Rejects with
   * NOT_SERVING after a bug or {@link stop}.
   */
  async settled(): Promise<void> {
    await this.#read();
    this.#stopped.signal.throwIfAborted();
  }

  stop(): void {
    this.#end('the server is stopping');
  }

  #end(why: string): void {
    this.#stopListening();
    const reason = notServing(why);
    this.#stopped.abort(reason);
    this.#next.fail(reason);
  }

  /** Never throws, because the store calls it. */
  #applied(appends: readonly StoredAppend[]): void {
    try {
      for (const append of appends) {
        if (!append.isSystem || append.streamId !== this.#streamId) continue;
        this.#isBehind ||= append.firstRevision > this.nextRevision;
        if (this.#isBehind) void this.#read();
        else this.#take(append);
      }
    } catch (error) {
      this.#fail(error);
    }
  }

  #read(): Promise<void> {
    this.#mustRead = true;
    return (this.#running ??= this.#run());
  }

  /** Never rejects. */
  async #run(): Promise<void> {
    try {
      do await keepTrying(this.#task, () => this.#foldStored());
      while (this.#mustRead && !this.#stopped.signal.aborted);
    } catch (error) {
      this.#fail(error);
    }
    this.#running = null;
    if (this.#stopped.signal.aborted) return;
    this.#isBehind = false;
    this.#report(null);
  }

  async #foldStored(): Promise<void> {
    this.#mustRead = false;
    try {
      for await (const chunk of this.#store.readStream(this.#streamId, this.nextRevision, 'forwards')) {
        for (const append of chunk) this.#take(append);
      }
    } catch (error) {
      // Anyone may ask for the problem, and only the log may name the files of the server.
      const reason = isStoreError(error) && error.is('NOT_SERVING') ? error.details.reason : null;
      if (this.#isBehind)
        this.#report(reason === null ? `cannot ${this.#task.task}: see the log` : `does not serve (${reason})`);
      throw error;
    }
  }

  #take(append: StoredAppend): void {
    for (let i = Math.max(0, this.nextRevision - append.firstRevision); i < append.count; i++) {
      if (append.isSystem) this.#fold(append.event(i));
      this.#isEmpty &&= !append.isSystem;
      this.#next.advance(append.firstRevision + i + 1);
    }
  }

  #fail(error: unknown): void {
    const problem = `cannot ${this.#task.task}: internal error`;
    this.#task.logger.error(problem, { error });
    this.#end(problem);
    this.#report(problem);
    this.#reports.onFatal?.(error);
  }

  #report(problem: string | null): void {
    if (problem === this.#problem) return;
    this.#problem = problem;
    this.#reports.onProblem?.(problem);
  }
}
