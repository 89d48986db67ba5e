/**
 * Writes the indexes of committed groups, behind the commits, and then shows the groups: on this
 * node at once, and to the other nodes by recording the progress.
 *
 * Invariant: groups are shown in order, and only when all their indexes are written. After a
 * failure nothing more is written: the next leader continues.
 *
 * Under full load, several groups share one write, and readers see them that much later. Keeping
 * the newest heads only in memory would save more, but every read of heads would merge two sources.
 */
import type { Clock } from '../../../lib/clock.ts';
import { streamsPartOf } from '../keys/layout.ts';
import type { StateTable } from '../state-table.ts';
import type { Ask } from '../until-answered.ts';
import { writeProgress } from '../progress.ts';
import type { EventState } from '../../state/event-state.ts';
import type { EncodedGroup } from '../../record/group.ts';
import type { StoredRecord } from '../../record/record.ts';

/**
 * Commits wait while the index backlog is at this limit. This bounds how long a linearizable read
 * waits, and how much the next leader must write again. The backlog is written as one batch, with
 * one head for each stream and one statement for each partition, so a larger one costs less per
 * append.
 */
const BACKLOG_MAX = { appends: 4096, partitions: 1024, bytes: 2 * 1024 * 1024 };
/**
 * A backlog of this many appends or bytes waits up to `millis` for further commits. Otherwise the
 * index writes of each group compete with the commits for the database. Smaller backlogs are
 * written at once.
 */
const LINGER = { appends: 128, bytes: 128 * 1024, millis: 400 };

export interface IndexWriterParts {
  readonly clock: Clock;
  readonly state: EventState;
  readonly table: StateTable;
  readonly ask: Ask;
  readonly epoch: number;
  /** Makes appends visible on this node. */
  readonly show: (appends: readonly StoredRecord[]) => void;
  /** Called if indexes or the progress cannot be written. */
  readonly failed: (error: unknown) => void;
}

export class IndexWriter {
  readonly #parts: IndexWriterParts;
  readonly #backlog: EncodedGroup[] = [];
  #waiting = { appends: 0, bytes: 0, partitions: new Set<number>() };
  /** Resolves when the backlog is taken. */
  #taken = Promise.withResolvers<undefined>();
  /** Whether another commit follows the newest group. */
  #hasMore = false;
  #endLinger: () => void = () => undefined;
  #running: Promise<void> | null = null;
  #recording: Promise<void> | null = null;

  constructor(parts: IndexWriterParts) {
    this.#parts = parts;
  }

  /** Takes the next group of the log. `hasMore`: another group is about to be committed. */
  add(group: EncodedGroup, hasMore = false): void {
    this.#backlog.push(group);
    this.#waiting.appends += group.appends.length;
    this.#waiting.bytes += group.bytes.length;
    for (const { streamNumber } of group.appends) this.#waiting.partitions.add(streamsPartOf(streamNumber));
    this.#hasMore = hasMore;
    if (!this.#mayLinger) this.#endLinger();
    // After a failure it stays set, so that nothing more is written.
    this.#running ??= this.#run().catch((error: unknown) => {
      this.#parts.failed(error);
      this.#taken.resolve(undefined);
    });
  }

  /** Resolves when the backlog has room for another group, or writing has failed. */
  async room(): Promise<void> {
    if (this.#isFull) await this.#taken.promise;
  }

  /** Resolves when everything is shown, or has failed. */
  async drain(): Promise<void> {
    await this.#running;
    await this.#recording;
  }

  get #isFull(): boolean {
    const { appends, bytes, partitions } = this.#waiting;
    return appends >= BACKLOG_MAX.appends || bytes >= BACKLOG_MAX.bytes || partitions.size >= BACKLOG_MAX.partitions;
  }

  get #mayLinger(): boolean {
    const { appends, bytes } = this.#waiting;
    return this.#hasMore && !this.#isFull && (appends >= LINGER.appends || bytes >= LINGER.bytes);
  }

  async #linger(): Promise<void> {
    const { promise, resolve } = Promise.withResolvers<undefined>();
    this.#endLinger = () => {
      resolve(undefined);
    };
    const cancel = this.#parts.clock.setTimer(LINGER.millis, this.#endLinger);
    await promise;
    cancel();
  }

  async #run(): Promise<void> {
    const { state, show, epoch } = this.#parts;
    while (this.#backlog.length > 0) {
      if (this.#mayLinger) await this.#linger();
      const groups = this.#backlog.splice(0);
      this.#waiting = { appends: 0, bytes: 0, partitions: new Set() };
      this.#taken.resolve(undefined);
      this.#taken = Promise.withResolvers();
      const { appliedIndex } = state;
      await state.apply(groups.map((group, i) => ({ index: appliedIndex + 1 + i, term: epoch, group })));
      show(groups.flatMap(({ appends }) => appends));
      this.#recording ??= this.#record();
    }
    // In the same turn as the last look at the backlog: a later group starts a new run.
    this.#running = null;
  }

  /** Records the progress, and again if there was more meanwhile. Other nodes wait for it. */
  async #record(): Promise<void> {
    const { state, table, ask } = this.#parts;
    let recorded = -1;
    while (recorded < state.appliedEnd) {
      const tail = state.tail();
      try {
        await ask(() => writeProgress(table, tail));
      } catch (error) {
        // The term ends, and the next one records it.
        this.#parts.failed(error);
        break;
      }
      recorded = tail.nextPosition;
    }
    this.#recording = null;
  }
}
