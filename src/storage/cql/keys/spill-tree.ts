/**
 * An ordered set of rows in bounded partitions: a trie whose rows never move. Each node is a
 * partition with rows that begin with its prefix. When a writer finds a node full, it puts the row
 * into the child whose prefix is one byte longer, and a link to that child into the node.
 *
 * Invariants: a row is in some node on the path of its bytes, and may be in several. Readers look
 * in all of them, so writers need not agree on when a node is full, and a write may be repeated or
 * late. A B-tree would move rows, which a deposed leader must never do.
 *
 * No row begins with 0xff. The row 0xff is the node's count, and 0xff with a byte is a link.
 */
import type { FoundRow, PartRange, PartScan, RowChange, RowLocation, StateTable } from '../state-table.ts';
import type { Ask } from '../until-answered.ts';

const OWN = 0xff;
const EMPTY = new Uint8Array(0);
const ALL_LINKS = { limit: 256, keysOnly: true };

export interface TreeNode {
  readonly part: Uint8Array;
  readonly prefix: Uint8Array;
  /** How many levels may be below this node. */
  readonly levels: number;
}

/** The table of the state, and how long to wait for it. */
export interface AskedTable {
  readonly table: StateTable;
  readonly ask: Ask;
}

/** A row, and a node on its path. */
export interface TreeRow {
  readonly node: TreeNode;
  readonly row: Uint8Array;
}

/** Returns the next node on the path of a row; null if the path ends. */
export function childFor({ node, row }: TreeRow): TreeNode | null {
  const byte = row[node.prefix.length];
  return byte === undefined || node.levels === 0 ? null : childOf(node, byte);
}

/** Returns the row that tells readers of a child. */
export function linkTo({ part }: TreeNode): RowChange {
  return { part: part.subarray(0, -1), row: Uint8Array.of(OWN, part.at(-1) ?? 0), value: EMPTY };
}

/** Returns the child to which a row of a node links; null if the row is no link. */
export function linkedChild({ node, row }: TreeRow): TreeNode | null {
  return row[0] === OWN && row[1] !== undefined ? childOf(node, row[1]) : null;
}

/** Returns where a writer may keep the number of rows that a node has taken. */
export function countOf({ part }: TreeNode): RowLocation {
  return { part, row: Uint8Array.of(OWN) };
}

/** Returns the children that may have rows of the range, in the order of a scan. */
export async function childrenIn(
  { table, ask }: AskedTable,
  node: TreeNode,
  { gte, lt }: Omit<PartRange, 'part'>,
  reverse = false,
): Promise<readonly TreeNode[]> {
  if (node.levels === 0) return [];
  const { part, prefix } = node;
  const byteOf = (bound: Uint8Array | null, outside: number): number =>
    bound !== null && compareStart(bound, prefix) === 0 ? (bound[prefix.length] ?? 0) : outside;
  const range = { part, gte: Uint8Array.of(OWN, byteOf(gte, 0)), lt: Uint8Array.of(OWN, byteOf(lt, 0xff), 0) };
  const links = await ask(() => table.scan(range, { ...ALL_LINKS, reverse }));
  return links.map(({ row }) => childOf(node, row[1] ?? 0));
}

/**
 * Returns the first rows of a range in a node and below it, or the last ones if the scan is
 * reversed.
 */
export async function scanTree(
  asked: AskedTable,
  node: TreeNode,
  rows: Omit<PartRange, 'part'>,
  options: PartScan,
): Promise<readonly FoundRow[]> {
  const { limit, reverse } = options;
  const sign = reverse ? -1 : 1;
  const range = { part: node.part, gte: rows.gte, lt: rows.lt ?? Uint8Array.of(OWN) };
  const [own, children] = await Promise.all([
    asked.ask(() => asked.table.scan(range, options)),
    childrenIn(asked, node, rows, reverse),
  ]);
  let found = own;
  for (const child of children) {
    const before = found.filter(({ row }) => sign * compareStart(row, child.prefix) < 0).length;
    if (before >= limit) break;
    const more = await scanTree(asked, child, rows, { ...options, limit: limit - before });
    found = [...found, ...more]
      .sort((a, b) => sign * Buffer.compare(a.row, b.row))
      .filter(({ row }, i, all) => i === 0 || Buffer.compare(row, all[i - 1]?.row ?? EMPTY) !== 0)
      .slice(0, limit);
  }
  return found;
}

/**
 * Returns all places that have one of the rows. Deleting only these keeps the tombstones of a node
 * within the number of its rows.
 */
export async function placesInTree({ table, ask }: AskedTable, wanted: readonly TreeRow[]): Promise<RowLocation[]> {
  const found: RowLocation[] = [];
  for (let level = wanted; level.length > 0;) {
    const places = level.map(({ node, row }) => ({ part: node.part, row }));
    const below = level.flatMap((one) => {
      const node = childFor(one);
      return node === null ? [] : [{ node, row: one.row }];
    });
    const values = await ask(() => table.get([...places, ...below.map(({ node }) => linkTo(node))]));
    for (const [i, place] of places.entries()) if (values[i] !== null) found.push(place);
    level = below.filter((_, i) => values[places.length + i] !== null);
  }
  return found;
}

function childOf({ part, prefix, levels }: TreeNode, byte: number): TreeNode {
  const last = Uint8Array.of(byte);
  return { part: Buffer.concat([part, last]), prefix: Buffer.concat([prefix, last]), levels: levels - 1 };
}

/** Compares the start of a row with a prefix. */
function compareStart(row: Uint8Array, prefix: Uint8Array): number {
  return Buffer.compare(row.subarray(0, prefix.length), prefix);
}
