/**
 * Reads pages of the log by position. A page lies in the bucket of its group's first event, which
 * may be one before the bucket of its own position.
 *
 * The leader rewrites pages meanwhile, so memory may have an older version than the database.
 */
import { isDamage } from '../../record/corruption.ts';
import { bucketOf } from './buckets.ts';
import { pageBytes } from './group-rows.ts';
import type { LogRow, LogTable } from './log-table.ts';
import { RecentRows } from './recent-rows.ts';
import { rewrittenAt } from './row-version.ts';
import type { Ask } from '../until-answered.ts';

/** Buckets whose first position is remembered. */
const STARTS_MAX = 65_536;
const GONE = new Uint8Array(0);

/** Which pages a scan returns: from <= position < to. */
export interface PageScan {
  readonly from: number;
  readonly to: number;
  readonly limit: number;
  readonly reverse: boolean;
}

/**
 * A reader awaits this listener before it returns a rewritten row. `end` is the number of events on
 * which the rewrite was decided.
 */
export type RewriteListener = (end: number) => Promise<void> | void;

export class LogPages {
  /** Filled as this server commits or follows groups. */
  readonly recent: RecentRows;
  readonly #table: LogTable;
  readonly #ask: Ask;
  /** Position of the first event of buckets that exist. It never changes. */
  #starts = new Map<number, number>();
  #onRewritten: RewriteListener | null = null;

  /** @param recent The newest rows, or the memory for them in bytes. */
  constructor(table: LogTable, ask: Ask, recent: RecentRows | number = 0) {
    this.recent = typeof recent === 'number' ? new RecentRows(recent) : recent;
    this.#table = table;
    this.#ask = ask;
  }

  /**
   * Returns the same pages with the same memory, for a reader that must know of rewritten pages.
   */
  watched(onRewritten: RewriteListener): LogPages {
    const pages = new LogPages(this.#table, this.#ask, this.recent);
    pages.#starts = this.#starts;
    pages.#onRewritten = onRewritten;
    return pages;
  }

  /** The rows of pages. `to` must not be beyond the end of the log. */
  async scan(scan: PageScan): Promise<readonly LogRow[]> {
    const known = this.recent.scan(scan);
    return known ?? this.#announced(await this.#scan(scan, (bucket, range) => this.#table.rows(bucket, range)));
  }

  /** The positions of pages. `to` must not be beyond the end of the log. */
  async positions(scan: PageScan): Promise<readonly number[]> {
    const known = this.recent.scan(scan)?.map(({ position }) => position);
    return known ?? this.#scan(scan, (bucket, range) => this.#table.positions(bucket, range));
  }

  /** The rows of the pages that begin at these positions, by position. */
  async rowsAt(positions: readonly number[]): Promise<ReadonlyMap<number, LogRow>> {
    const known = positions.flatMap((position) => this.recent.at(position) ?? []);
    const others = positions.filter((position) => this.recent.at(position) === undefined);
    const buckets = await Promise.all(others.map((position) => this.bucketWith(position)));
    const wanted = Map.groupBy(others, (_, i) => buckets[i] ?? 0);
    const rows = await Promise.all(
      [...wanted].map(([bucket, some]) => this.#ask(() => this.#table.rowsAt(bucket, some))),
    );
    return new Map([...known, ...(await this.#announced(rows.flat()))].map((row) => [row.position, row]));
  }

  /**
   * Returns the bytes of a page, or of a later version if its chunks are gone. The result is empty
   * if the page has become part of a removed range. Throws STORAGE_CORRUPT.
   */
  async bytes(row: LogRow): Promise<Uint8Array> {
    if (row.data !== null) return row.data;
    try {
      return await this.#ask(() => pageBytes(this.#table, row));
    } catch (error) {
      if (!isDamage(error)) throw error;
      this.recent.dropBelow(row.position + 1);
      const now = (await this.rowsAt([row.position])).get(row.position);
      if (now?.group === row.group) throw error;
      return now === undefined ? GONE : this.bytes(now);
    }
  }

  /**
   * Lets later reads of this position see all of the last rewrite: memory may have older rows, and
   * so may the replicas that a rewrite has not reached yet.
   */
  async settle(position: number): Promise<void> {
    this.recent.dropBelow(position + 1);
    const bucket = await this.bucketWith(position);
    await this.#ask(() => this.#table.settledTail(bucket));
  }

  async #announced(rows: readonly LogRow[]): Promise<readonly LogRow[]> {
    const end = rows.reduce((highest, { group }) => Math.max(highest, rewrittenAt(group)), 0);
    if (end > 0) await this.#onRewritten?.(end);
    return rows;
  }

  async #scan<T>(
    { from, to, limit, reverse }: PageScan,
    read: (bucket: number, range: PageScan) => Promise<readonly T[]>,
  ): Promise<readonly T[]> {
    const found: T[] = [];
    if (from >= to) return found;
    const step = reverse ? -1 : 1;
    const last = bucketOf(to - 1);
    for (let bucket = await this.bucketWith(reverse ? to - 1 : from); bucket >= 0 && bucket <= last; bucket += step) {
      const range = { from, to, limit: limit - found.length, reverse };
      found.push(...(await this.#ask(() => read(bucket, range))));
      if (found.length === limit) break;
      if (reverse && ((await this.#startOf(bucket)) ?? Infinity) <= from) break;
    }
    return found;
  }

  /** The bucket that has the page of this position, if there is one. */
  async bucketWith(position: number): Promise<number> {
    let bucket = bucketOf(position);
    while (bucket > 0 && ((await this.#startOf(bucket)) ?? Infinity) > position) bucket -= 1;
    return bucket;
  }

  async #startOf(bucket: number): Promise<number | null> {
    const known = this.#starts.get(bucket);
    if (known !== undefined) return known;
    const tail = await this.#ask(() => this.#table.tail(bucket));
    if (tail === null) return null;
    if (this.#starts.size >= STARTS_MAX) this.#starts.clear();
    this.#starts.set(bucket, tail.start);
    return tail.start;
  }
}
