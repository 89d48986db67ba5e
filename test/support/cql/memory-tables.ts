/**
 * All tables of a store in a CQL database, in memory.
 */
import type {
  ControlTable,
  CqlTables,
  LeaderClaim,
  NodeRecord,
  StoreRecord,
} from '../../../src/storage/cql/control-table.ts';
import { LAYOUTS } from '../../../src/storage/cql/keys/layout.ts';
import type { Swapped } from '../../../src/storage/cql/log/log-table.ts';
import type {
  FoundRow,
  Layout,
  PartRange,
  PartScan,
  RowChange,
  RowLocation,
  StateTable,
} from '../../../src/storage/cql/state-table.ts';
import { MemoryLogTable } from './memory-log-table.ts';

const EMPTY = new Uint8Array(0);
const text = (bytes: Uint8Array): string => Buffer.from(bytes).toString('latin1');

interface Cell {
  readonly value: Uint8Array | null;
  readonly stamp: number;
}

/** A range tombstone. */
interface Dropped {
  readonly from: string;
  readonly to: string;
  readonly stamp: number;
}

/** Sorts after every row. */
const END = '\u0100';

/** Rows with stamps: the highest one wins; of equal ones a delete, then the greater value. */
export class MemoryStateTable implements StateTable {
  layout: Layout;
  readonly #parts = new Map<string, Map<string, Cell>>();
  /** The dropped ranges of each partition. */
  readonly #dropped = new Map<string, Dropped[]>();

  /** Partitions of schema 3 are full after a few rows, so that small tests fill them. */
  constructor(schema: Layout['schema'] = 3) {
    this.layout = schema === 2 ? LAYOUTS[2] : { schema, idsMax: 3, pagesMax: 2 };
  }

  /** The number of rows in each partition, with those that were deleted one by one. */
  get sizes(): readonly number[] {
    return [...this.#parts.values()].map(({ size }) => size);
  }

  /** The live rows and the tombstones that no other covers, in the partitions of a kind of key. */
  count(kind: number): { readonly rows: number; readonly tombstones: number } {
    const ofKind = <T>(parts: Map<string, T>): T[] =>
      [...parts].flatMap(([part, value]) => (part.charCodeAt(0) === kind ? [value] : []));
    const cells = ofKind(this.#parts).flatMap((rows) => [...rows.values()]);
    const rows = cells.filter(({ value }) => value !== null).length;
    return { rows, tombstones: cells.length - rows + ofKind(this.#dropped).flat().length };
  }

  get(places: readonly RowLocation[]): Promise<readonly (Uint8Array | null)[]> {
    return Promise.resolve(places.map(({ part, row }) => this.#parts.get(text(part))?.get(text(row))?.value ?? null));
  }

  scan({ part, gte, lt }: PartRange, { limit, reverse, keysOnly }: PartScan): Promise<readonly FoundRow[]> {
    const [from, to] = [text(gte), lt === null ? null : text(lt)];
    const rows = [...(this.#parts.get(text(part)) ?? [])]
      .filter(([row, { value }]) => value !== null && row >= from && (to === null || row < to))
      .sort(([a], [b]) => (a < b ? -1 : 1));
    if (reverse) rows.reverse();
    return Promise.resolve(
      rows.slice(0, limit).map(([row, { value }]) => {
        return { row: Buffer.from(row, 'latin1'), value: keysOnly ? EMPTY : (value ?? EMPTY) };
      }),
    );
  }

  write(changes: readonly RowChange[], stamp: number): Promise<void> {
    for (const { part, row, value } of changes) {
      if (this.#dropped.get(text(part))?.some((range) => covers(range, text(row), stamp))) continue;
      const rows = this.#parts.get(text(part)) ?? new Map<string, Cell>();
      this.#parts.set(text(part), rows);
      const cell = { value: value === null ? null : new Uint8Array(value), stamp };
      const found = rows.get(text(row));
      if (found === undefined || wins(cell, found)) rows.set(text(row), cell);
    }
    return Promise.resolve();
  }

  drop({ part, gte, lt }: PartRange, stamp: number): Promise<void> {
    const range = { from: text(gte), to: lt === null ? END : text(lt), stamp };
    const others = (this.#dropped.get(text(part)) ?? []).filter((one) => {
      return one.from < range.from || one.to > range.to || one.stamp > stamp;
    });
    this.#dropped.set(text(part), [...others, range]);
    const rows = this.#parts.get(text(part));
    for (const [row, cell] of rows ?? []) if (covers(range, row, cell.stamp)) rows?.delete(row);
    return Promise.resolve();
  }
}

function covers({ from, to, stamp }: Dropped, row: string, written: number): boolean {
  return row >= from && row < to && written <= stamp;
}

function wins(cell: Cell, found: Cell): boolean {
  if (cell.stamp !== found.stamp) return cell.stamp > found.stamp;
  if (cell.value === null || found.value === null) return cell.value === null;
  return Buffer.compare(cell.value, found.value) >= 0;
}

/** The store's record and its nodes, which are listed until {@link expire}. */
export class MemoryControlTable implements ControlTable {
  excludesOlder = false;
  #record: StoreRecord | null = null;
  readonly #nodes = new Map<number, NodeRecord>();

  read(): Promise<StoreRecord | null> {
    return Promise.resolve(this.#record);
  }

  create(record: StoreRecord): Promise<Swapped<StoreRecord>> {
    if (this.#record !== null) return Promise.resolve({ applied: false, found: this.#record });
    this.#record = record;
    return Promise.resolve({ applied: true });
  }

  claim(expected: number, claim: LeaderClaim): Promise<Swapped<Pick<StoreRecord, 'epoch'>>> {
    if (this.#record?.epoch !== expected) return Promise.resolve({ applied: false, found: this.#record });
    this.#record = { ...this.#record, ...claim };
    return Promise.resolve({ applied: true });
  }

  beat(node: NodeRecord): Promise<void> {
    if ((this.#nodes.get(node.id)?.beat ?? -1) < node.beat) this.#nodes.set(node.id, node);
    return Promise.resolve();
  }

  nodes(): Promise<readonly NodeRecord[]> {
    return Promise.resolve([...this.#nodes.values()]);
  }

  excludeOlder(): Promise<void> {
    this.excludesOlder = true;
    return Promise.resolve();
  }

  /** The row of a node reaches the end of its time to live. */
  expire(id: number): void {
    this.#nodes.delete(id);
  }
}

export interface MemoryTables extends CqlTables {
  readonly log: MemoryLogTable;
  readonly state: MemoryStateTable;
  readonly control: MemoryControlTable;
}

/** The tables of a new database. */
export function memoryTables(schema?: Layout['schema']): MemoryTables {
  return { log: new MemoryLogTable(), state: new MemoryStateTable(schema), control: new MemoryControlTable() };
}
