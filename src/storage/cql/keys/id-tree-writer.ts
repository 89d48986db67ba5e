/**
 * Decides where in their tree the ids of new heads and retentions go: into the first node on their
 * path that is not full. Each node stores how many ids it has taken, deleted ones included. A
 * repeated write counts twice, which only fills the node sooner.
 */
import { keyText } from '../../state/keys.ts';
import { decodePosition, encodePosition } from '../../state/values.ts';
import type { RowChange } from '../state-table.ts';
import { idTreeOf } from './layout.ts';
import { childFor, countOf, linkTo } from './spill-tree.ts';
import type { AskedTable, TreeNode } from './spill-tree.ts';

/** The counts of at most this many tree nodes stay in memory. Each takes about 200 bytes. */
const COUNTS_MAX = 16_384;
const EMPTY = new Uint8Array(0);

/** Ids that have passed the nodes above this one. */
interface Arrival {
  readonly node: TreeNode;
  readonly rows: readonly Uint8Array[];
}

export class IdTreeWriter {
  readonly #asked: AskedTable;
  /** The counts of tree nodes, by partition. This writer has linked each of these nodes. */
  readonly #counts = new Map<string, number>();

  constructor(asked: AskedTable) {
    this.#asked = asked;
  }

  /**
   * Returns the rows to write for these keys. Do not call it again before all those rows are
   * written.
   */
  async rowsFor(keys: readonly Uint8Array[]): Promise<RowChange[]> {
    if (this.#counts.size >= COUNTS_MAX) this.#counts.clear();
    const changes: RowChange[] = [];
    let level = [...Map.groupBy(keys, (key) => key[0]).values()].map((some): Arrival => {
      return { node: idTreeOf(some[0] ?? EMPTY), rows: some.map((key) => key.subarray(1)) };
    });
    while (level.length > 0) {
      const unknown = level.map(({ node }) => node).filter(({ part }) => !this.#counts.has(keyText(part)));
      await this.#readCounts(unknown);
      // A count proves nothing: its writer may have ended before it wrote the link.
      for (const node of unknown) if (node.prefix.length > 0) changes.push(linkTo(node));
      level = level.flatMap((arrival) => this.#fill(arrival, changes));
    }
    return changes;
  }

  async #readCounts(nodes: readonly TreeNode[]): Promise<void> {
    if (nodes.length === 0) return;
    const { table, ask } = this.#asked;
    const values = await ask(() => table.get(nodes.map(countOf)));
    for (const [i, { part }] of nodes.entries()) {
      const value = values[i] ?? null;
      this.#counts.set(keyText(part), value === null ? 0 : decodePosition(value));
    }
  }

  /** Adds the rows that the node takes to `changes`, and returns the others. */
  #fill({ node, rows }: Arrival, changes: RowChange[]): Arrival[] {
    const { part, prefix } = node;
    const before = this.#counts.get(keyText(part)) ?? 0;
    let count = before;
    const spilled: Uint8Array[] = [];
    for (const row of rows) {
      if (count >= this.#asked.table.layout.idsMax && row.length > prefix.length) spilled.push(row);
      else {
        changes.push({ part, row, value: EMPTY });
        count += 1;
      }
    }
    this.#counts.set(keyText(part), count);
    if (count > before) changes.push({ ...countOf(node), value: encodePosition(count) });
    return [...Map.groupBy(spilled, (row) => row[prefix.length]).values()].map((some) => {
      return { node: childFor({ node, row: some[0] ?? EMPTY }) ?? node, rows: some };
    });
  }
}
