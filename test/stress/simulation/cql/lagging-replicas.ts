/**
 * Tables whose writes can stop halfway, as when their coordinator dies: some replicas have them,
 * and the others are stale. `overRoute` calls `partly` instead of the method of the same name.
 */
import type { LogRow, LogTable, LogTail, RowRange } from '../../../../src/storage/cql/log/log-table.ts';
import type { RowChange } from '../../../../src/storage/cql/state-table.ts';
import { MemoryLogTable } from '../../../support/cql/memory-log-table.ts';
import { MemoryStateTable } from '../../../support/cql/memory-tables.ts';
import type { SeededRandom } from '../../../support/seeded-random.ts';
import type { Scheduler } from '../virtual/scheduler.ts';

type Swap = Parameters<LogTable['swap']>;
type Rewrite = Parameters<LogTable['rewrite']>;

/** The next round of consensus in a bucket completes what an earlier one has left. */
export class LaggingLogTable extends MemoryLogTable {
  readonly #random: SeededRandom;
  /** Writes that replicas have accepted, but no read sees. By bucket. */
  readonly #accepted = new Map<number, () => Promise<unknown>>();
  /** Rows that one replica has, while a read has repaired the shared fields. By bucket. */
  readonly #unrepaired = new Map<number, readonly LogRow[]>();
  /** The earlier versions of rewritten rows, while a read has repaired only the tombstones. */
  readonly #outdated = new Map<number, readonly LogRow[]>();

  constructor(random: SeededRandom) {
    super();
    this.#random = random;
  }

  readonly partly = {
    swap: async (...swap: Swap): Promise<void> => {
      const [bucket, , , rows] = swap;
      this.#settle(bucket);
      if (this.#random.chance(0.5)) this.#accepted.set(bucket, () => super.swap(...swap));
      else if ((await this.swap(...swap)).applied) this.#unrepaired.set(bucket, rows);
    },
    rewrite: async (...rewrite: Rewrite): Promise<void> => {
      const [bucket, , { rows }] = rewrite;
      this.#settle(bucket);
      const before = this.log.filter((old) => rows.some(({ position }) => position === old.position));
      if (this.#random.chance(0.5)) this.#accepted.set(bucket, () => super.rewrite(...rewrite));
      else if (await this.rewrite(...rewrite)) this.#outdated.set(bucket, before);
    },
  };

  /** The first position that a majority may not have. */
  get readableEnd(): number {
    return Math.min(this.end, ...[...this.#unrepaired.values()].flat().map(({ position }) => position));
  }

  override swap(...swap: Swap): ReturnType<LogTable['swap']> {
    this.#settle(swap[0]);
    return super.swap(...swap);
  }

  override rewrite(...rewrite: Rewrite): Promise<boolean> {
    this.#settle(rewrite[0]);
    return super.rewrite(...rewrite);
  }

  override settledTail(bucket: number): Promise<LogTail | null> {
    this.#settle(bucket);
    return this.tail(bucket);
  }

  override async rows(bucket: number, range: RowRange): Promise<readonly LogRow[]> {
    return this.#readable(bucket, await super.rows(bucket, range));
  }

  override async rowsAt(bucket: number, positions: readonly number[]): Promise<readonly LogRow[]> {
    return this.#readable(bucket, await super.rowsAt(bucket, positions));
  }

  #readable(bucket: number, rows: readonly LogRow[]): readonly LogRow[] {
    const outdated = this.#outdated.get(bucket) ?? [];
    return rows
      .filter((row) => this.#unrepaired.get(bucket)?.includes(row) !== true)
      .map((row) => outdated.find(({ position }) => position === row.position) ?? row);
  }

  #settle(bucket: number): void {
    const accepted = this.#accepted.get(bucket);
    this.#accepted.delete(bucket);
    this.#unrepaired.delete(bucket);
    this.#outdated.delete(bucket);
    // If only a minority has accepted it, the round may miss it. It is then lost for good.
    if (accepted !== undefined && this.#random.chance(0.7)) void accepted();
  }
}

const REPAIR_MICROS = 2_000_000;

/** Each row of an interrupted write appears at once, when a repair spreads it, or never. */
export class LaggingStateTable extends MemoryStateTable {
  readonly partly: { readonly write: (changes: readonly RowChange[], stamp: number) => void };

  constructor(random: SeededRandom, scheduler: Scheduler) {
    super(random.chance(0.2) ? 2 : 3);
    this.partly = {
      write: (changes, stamp) => {
        for (const change of changes.filter(() => random.chance(0.7))) {
          scheduler.after(random.chance(0.5) ? 0 : random.below(REPAIR_MICROS), () => void this.write([change], stamp));
        }
      },
    };
  }
}
