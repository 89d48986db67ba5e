/**
 * Writes the core's append tasks to the log. The log groups the tasks that arrive while a write is
 * under way.
 *
 * Invariants: tasks complete in the order in which they arrived, each when it and all earlier ones
 * are durable. A task that only moves the commit index causes no write, because losing it does no
 * harm: its hard state is written with the next task.
 */
import type { Clock } from '../../lib/clock.ts';
import type { HardState } from '../../raft/messages.ts';
import type { AppendTask } from '../../raft/ready.ts';
import type { RaftLogStore } from '../../storage/log/raft-log/raft-log-store.ts';
import type { ClusterObserver } from '../../runtime/telemetry/cluster-observer.ts';
import type { BlockingWrites } from './pacing/blocking-writes.ts';
import type { Failure } from './failure.ts';

/**
 * Called when a task is durable. The next task completes after the promise has settled; null: at
 * once.
 */
export type OnDurable = () => Promise<void> | null;

interface PendingTask {
  readonly onDurable: OnDurable;
  readonly since: number;
  written: boolean;
  bytes: number;
}

/**
 * The most writes that may wait for the disk. This is far more than a leader has in flight, so only
 * its repeated probes reach the limit, while the disk hangs.
 */
const TASKS_MAX = 4096;

/** Other members are given this many times as long to store a vote as this member has needed. */
const VOTE_FACTOR = 4;
const VOTE_MILLIS_MAX = 20_000;

export interface LogWriterParts {
  readonly log: RaftLogStore;
  readonly clock: Clock;
  readonly observer: ClusterObserver;
  readonly failure: Failure;
  /** Default: no write blocks the main thread. */
  readonly blocking?: BlockingWrites;
}

export class LogWriter {
  readonly #parts: LogWriterParts;
  readonly #pending: PendingTask[] = [];
  #unwritten: HardState | null = null;
  #completing = false;
  #appendedBytes = 0;
  #votesDueAt = -Infinity;
  /**
   * Number of writes handed to the log: in total, at the last tick, and when the end of the log was
   * last confirmed.
   */
  #writes = 0;
  #writesAtTick = -1;
  #writesConfirmed = -1;

  constructor(parts: LogWriterParts) {
    this.#parts = parts;
  }

  /** Bytes of entries written since the start. */
  get appendedBytes(): number {
    return this.#appendedBytes;
  }

  /** Whether other members may still be storing their votes, to judge by this member's disk. */
  get awaitsVotes(): boolean {
    return this.#parts.clock.monotonicMillis() < this.#votesDueAt;
  }

  /** Whether so many tasks wait that the member must take no more appends. */
  get isFull(): boolean {
    return this.#pending.length >= TASKS_MAX;
  }

  /** The size of the oldest task that waits for the disk. */
  get stalledBytes(): number {
    return this.#pending[0]?.bytes ?? 0;
  }

  /** How long the oldest task has been waiting for the disk, in milliseconds; 0 when none waits. */
  get stalledMillis(): number {
    const oldest = this.#pending[0];
    return oldest === undefined ? 0 : this.#parts.clock.monotonicMillis() - oldest.since;
  }

  /**
   * Takes the next task. A task that needs no write and follows none may complete before this
   * returns.
   */
  write(task: AppendTask, onDurable: OnDurable): void {
    const pending = { onDurable, since: this.#parts.clock.monotonicMillis(), written: !task.mustSync, bytes: 0 };
    this.#pending.push(pending);
    if (task.hardState !== null) this.#unwritten = task.hardState;
    if (task.mustSync) this.#persist(task, pending);
    else this.#complete();
  }

  /**
   * After a tick without writes, marks the end of the log as durable, once: damage to the last
   * flush of an idle store can then be distinguished from a torn write. Throws as the log does.
   */
  tick(): void {
    const idle = this.#pending.length === 0 && this.#writesAtTick === this.#writes;
    this.#writesAtTick = this.#writes;
    if (!idle || this.#writesConfirmed === this.#writes) return;
    this.#writesConfirmed = this.#writes;
    this.#parts.log.confirm();
  }

  #persist({ entries, snapshot }: AppendTask, pending: PendingTask): void {
    const { log, clock, observer, failure, blocking } = this.#parts;
    const hardState = this.#unwritten;
    this.#unwritten = null;
    this.#writes += 1;
    let bytes = 0;
    for (const { data } of entries) bytes += data.length;
    this.#appendedBytes += bytes;
    pending.bytes = bytes;
    const mayBlock = this.#pending.length === 1 && snapshot === null && blocking?.tryAcquire(bytes) === true;
    log.persist({ hardState, entries, snapshot, mayBlock }).then(
      () => {
        pending.written = true;
        const millis = clock.monotonicMillis() - pending.since;
        blocking?.recordWrite(millis);
        if (entries.length === 0 && snapshot === null) {
          this.#votesDueAt = pending.since + Math.min(VOTE_FACTOR * millis, VOTE_MILLIS_MAX);
        }
        observer.logSynced(millis, entries.length);
        this.#complete();
      },
      (error: unknown) => {
        failure.raise(error);
      },
    );
  }

  /** Completes the written tasks at the front of the queue. */
  #complete(): void {
    if (this.#completing) return;
    this.#completing = true;
    for (let first = this.#pending[0]; first?.written === true; first = this.#pending[0]) {
      this.#pending.shift();
      const settled = first.onDurable();
      if (settled === null) continue;
      settled.then(
        () => {
          this.#completing = false;
          this.#complete();
        },
        (error: unknown) => {
          this.#parts.failure.raise(error);
        },
      );
      return;
    }
    this.#completing = false;
  }
}
