/**
 * The log's table of a CQL database, in memory. Every call takes effect at once and atomically.
 * All writes are conditional, so a later one always wins, also against a tombstone.
 * What may go wrong on the way to a database, a simulation adds around it.
 */
import { bucketOf } from '../../../src/storage/cql/log/buckets.ts';
import type {
  ChunkList,
  ChunkLocation,
  LogChunk,
  LogCondition,
  LogRow,
  LogTable,
  LogTail,
  RowRange,
  RowRewrite,
  Swapped,
  TailChange,
} from '../../../src/storage/cql/log/log-table.ts';

interface Bucket {
  tail: LogTail;
  /** By position, which ascends. */
  rows: Map<number, LogRow>;
}

const LISTED_AT_ONCE = 2;
const keyOf = ({ position, group, number }: ChunkLocation): string => `${group} ${position} ${number}`;

export class MemoryLogTable implements LogTable {
  readonly #buckets = new Map<number, Bucket>();
  readonly #chunks = new Map<string, LogChunk>();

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

  rewrite(bucket: number, epoch: number, { expected, rows, dropped }: RowRewrite): Promise<boolean> {
    const found = this.#buckets.get(bucket);
    if (found === undefined || found.tail.epoch > epoch) return Promise.resolve(false);
    if (expected !== null && found.rows.get(expected.position)?.group !== expected.group) return Promise.resolve(false);
    found.tail = { ...found.tail, epoch };
    // An update creates a missing row. Within a batch, a tombstone wins.
    const all = new Map([...found.rows, ...rows.map((row) => [row.position, row] as const)]);
    const left = [...all].filter(([position]) => !dropped.some(({ from, to }) => position >= from && position < to));
    found.rows = new Map(left.sort(([a], [b]) => a - b));
    return Promise.resolve(true);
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

  addChunk(chunk: LogChunk): Promise<boolean> {
    const stored = this.#chunks.get(keyOf(chunk)) ?? chunk;
    this.#chunks.set(keyOf(chunk), stored);
    return Promise.resolve(stored.data.length > 0);
  }

  emptyChunk(place: ChunkLocation): Promise<void> {
    this.#chunks.set(keyOf(place), { ...place, data: new Uint8Array(0) });
    return Promise.resolve();
  }

  listChunks(from: string | null): Promise<ChunkList> {
    const after = [...this.#chunks].filter(([key]) => key > (from ?? '')).sort(([a], [b]) => (a < b ? -1 : 1));
    const chunks = after
      .slice(0, LISTED_AT_ONCE)
      .map(([, { position, group, number }]) => ({ position, group, number }));
    return Promise.resolve({ chunks, next: after[LISTED_AT_ONCE - 1]?.[0] ?? null });
  }

  chunks(position: number, group: string, count: number): Promise<readonly (Uint8Array | null)[]> {
    return Promise.resolve(
      Array.from({ length: count }, (_, number) => this.#chunks.get(keyOf({ position, group, number }))?.data ?? null),
    );
  }

  /** All rows of the log, bucket by bucket. */
  get log(): readonly LogRow[] {
    const buckets = [...this.#buckets].sort(([a], [b]) => a - b);
    return buckets.flatMap(([, { rows }]) => [...rows.values()]);
  }

  /** The chunks that are not emptied. */
  get filledChunks(): readonly LogChunk[] {
    return [...this.#chunks.values()].filter(({ data }) => data.length > 0);
  }

  /** All bytes that a read of the rows and chunks could return. */
  get content(): Buffer {
    return Buffer.concat([...this.log, ...this.filledChunks].flatMap(({ data }) => data ?? []));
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
