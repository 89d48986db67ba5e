/**
 * Shows the log on this node: to its readers, in the order of positions, and to its subscribers.
 * Events are shown only when their indexes are complete, regardless of which node wrote them.
 */
import type { AppliedListener } from '../../ports/store-reads.ts';
import { newestTail } from '../log/buckets.ts';
import type { CqlTables } from '../control-table.ts';
import type { FollowedState } from '../followed-state.ts';
import { readGroups } from '../log/log-groups.ts';
import type { LogPages } from '../log/log-pages.ts';
import { readProgress } from '../progress.ts';
import { readErased } from '../removal/notes.ts';
import type { Ask } from '../until-answered.ts';
import { isDamage } from '../../record/corruption.ts';
import type { PageItem } from '../../record/removed-records.ts';

export interface FollowerParts {
  readonly tables: CqlTables;
  readonly pages: LogPages;
  readonly followed: FollowedState;
  readonly ask: Ask;
  /** Rejects if the keyspace has another store by now, whose events must not be shown. */
  readonly verify?: () => Promise<unknown>;
}

export class LogFollower {
  readonly #parts: FollowerParts;
  readonly #listeners = new Set<AppliedListener>();
  /** Concurrent callers share one read of the progress. */
  #following: Promise<void> | null = null;
  /** One task at a time reads groups. */
  #reading: Promise<void> = Promise.resolve();
  /** The read of the log's end that begins next, which all callers since the last one share. */
  #nextEnd: Promise<number> | null = null;
  #endRead: Promise<unknown> = Promise.resolve();

  constructor(parts: FollowerParts) {
    this.#parts = parts;
  }

  /** A position that the log is known to have; 0 if none is. */
  get known(): number {
    return Math.max(0, this.#parts.followed.end - 1);
  }

  /** See `Store.onApplied`. */
  onApplied(listener: AppliedListener): () => void {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  /** Shows everything whose indexes the leader has written, as far as it has recorded that. */
  follow(): Promise<void> {
    return (this.#following ??= this.#follow().finally(() => (this.#following = null)));
  }

  async #follow(): Promise<void> {
    const { nextPosition } = await this.#parts.ask(() => readProgress(this.#parts.tables.state));
    if (nextPosition <= this.#parts.followed.end) return;
    await this.#parts.verify?.();
    await this.showUpTo(nextPosition);
  }

  /** Frees the memory of the erasures that the leader has carried out. */
  async forgetErasures(): Promise<void> {
    const { tables, ask, followed } = this.#parts;
    if (followed.hasErasures) followed.erasedBelow(await ask(() => readErased(tables.state)));
  }

  /** Shows everything below `end`, whose indexes must be written. */
  showUpTo(end: number): Promise<void> {
    const { pages, tables, ask, followed } = this.#parts;
    const reading = this.#reading.then(async () => {
      const from = followed.end;
      if (from >= end) return;
      try {
        for await (const { appends } of readGroups({ pages, table: tables.log, ask }, from, end)) this.show(appends);
      } catch (error) {
        if (!isDamage(error)) throw error;
        // The leader does not wait for a silent node before it rewrites pages.
        for await (const items of followed.remains(end)) this.show(items);
      }
    });
    this.#reading = reading.catch(() => undefined);
    return reading;
  }

  /** Shows items whose indexes are written, except for those that are visible already. */
  show(items: readonly PageItem[]): void {
    const { followed } = this.#parts;
    const first = items.findIndex(({ firstPosition, count }) => firstPosition + count > followed.end);
    if (first === -1) return;
    const fresh = followed.take(first === 0 ? items : items.slice(first));
    if (fresh.length > 0) for (const listener of this.#listeners) listener(fresh);
  }

  /** The end of the log, read after this call. Calls during a read share the next one. */
  readEnd(): Promise<number> {
    this.#nextEnd ??= this.#endRead.then(async () => {
      const read = this.#parts.ask(() => newestTail(this.#parts.tables.log, this.known));
      this.#nextEnd = null;
      this.#endRead = read.catch(() => undefined);
      return (await read)?.next ?? 0;
    });
    return this.#nextEnd;
  }
}
