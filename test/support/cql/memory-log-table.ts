/**
 * The log's table of a CQL database, in memory. Every call takes effect at once and atomically.
 * What may go wrong on the way to a database, a simulation adds around it.
 */
import { bucketOf } from '../../../src/storage/cql/log/buckets.ts';
import type {
  LogChunk,
  LogCondition,
  LogRow,
  LogTable,
  LogTail,
  RowRange,
  Swapped,
  TailChange,
} from '../../../src/storage/cql/log/log-table.ts';

interface Bucket {
  tail: LogTail;
  /** By position, which ascends. */
  readonly rows: Map<number, LogRow>;
}

export class MemoryLogTable implements LogTable {
  readonly #buckets = new Map<number, Bucket>();
  readonly #chunks = new Map<string, Uint8Array>();

  tail(bucket: number): Promise<LogTail | null> {
    return Promise.resolve(this.#buckets.get(bucket)?.tail ?? null);
  }

  settledTail(bucket: number): Promise<LogTail | null> {
    return this.tail(bucket);
  }

  swap(
    bucket: number,
    condition: LogCondition,
    change: TailChange,
    rows: readonly LogRow[],
  ): Promise<Swapped<Pick<LogTail, 'epoch' | 'next'>>> {
    const found = this.#buckets.get(bucket) ?? null;
    const holds =
      condition === null || found === null
        ? condition === found
        : Object.entries(condition).every(([column, value]) => found.tail[column as keyof LogTail] === value);
    if (!holds) return Promise.resolve({ applied: false, found: found?.tail ?? null });
    const target = found ?? { tail: { epoch: 0, start: 0, next: 0, mark: null }, rows: new Map<number, LogRow>() };
    target.tail = { ...target.tail, ...change };
    for (const row of rows) target.rows.set(row.position, row);
    this.#buckets.set(bucket, target);
    return Promise.resolve({ applied: true });
  }

  rows(bucket: number, { from, to, limit, reverse }: RowRange): Promise<readonly LogRow[]> {
    const all = [...(this.#buckets.get(bucket)?.rows.values() ?? [])];
    const found = all.filter(({ position }) => position >= from && position < to);
    return Promise.resolve((reverse ? found.reverse() : found).slice(0, limit));
  }

  async positions(bucket: number, range: RowRange): Promise<readonly number[]> {
    return (await this.rows(bucket, range)).map(({ position }) => position);
  }

  rowsAt(bucket: number, positions: readonly number[]): Promise<readonly LogRow[]> {
    return Promise.resolve(positions.flatMap((position) => this.#buckets.get(bucket)?.rows.get(position) ?? []));
  }

  addChunk({ position, group, number, data }: LogChunk): Promise<void> {
    this.#chunks.set(`${position} ${group} ${number}`, data);
    return Promise.resolve();
  }

  chunks(position: number, group: string, count: number): Promise<readonly (Uint8Array | null)[]> {
    return Promise.resolve(
      Array.from({ length: count }, (_, number) => this.#chunks.get(`${position} ${group} ${number}`) ?? null),
    );
  }

  /** All rows of the log, bucket by bucket. */
  get log(): readonly LogRow[] {
    const buckets = [...this.#buckets].sort(([a], [b]) => a - b);
    return buckets.flatMap(([, { rows }]) => [...rows.values()]);
  }

  /** Position of the next event. */
  get end(): number {
    return Math.max(0, ...[...this.#buckets.values()].map(({ tail }) => tail.next));
  }

  /** The buckets whose number contradicts their first position. */
  get misplaced(): readonly number[] {
    return [...this.#buckets].filter(([bucket, { tail }]) => bucketOf(tail.start) !== bucket).map(([bucket]) => bucket);
  }
}
