/**
 * Decides which file counts for each position, where files overlap. Pure.
 *
 * Invariant: files have one total order, which follows from their names. A file is removed only if
 * higher ones cover it. So the highest file of a position is never removed, whatever each process
 * has seen of the others' work.
 */
import { partitionPoint } from '../lib/collections/partition-point.ts';
import { endOf } from '../storage/ports/record-source.ts';
import { RemovedRange } from '../storage/record/removed-records.ts';
import type { PageItem } from '../storage/record/removed-records.ts';
import type { RecordFile } from './format/names.ts';

/** The positions from <= position < to, for which a file is the highest. */
export interface Link {
  readonly file: RecordFile;
  readonly from: number;
  readonly to: number;
}

/** Returns the links in ascending order. Positions that no file has lie between the links. */
export function chainOf(files: Iterable<RecordFile>): Link[] {
  const waiting = [...files].sort((a, b) => b.from - a.from);
  const links: Link[] = [];
  let open: RecordFile[] = [];
  for (let at = 0; waiting.length > 0 || open.length > 0;) {
    if (open.length === 0) at = waiting.at(-1)?.from ?? at;
    while (waiting.at(-1)?.from === at) open.push(...waiting.splice(-1));
    const file = open.reduce((one, other) => (isHigher(one, other) ? one : other));
    const to = Math.min(file.to, waiting.at(-1)?.from ?? Infinity);
    const from = links.at(-1)?.file === file ? (links.pop()?.from ?? at) : at;
    links.push({ file, from, to });
    at = to;
    open = open.filter((one) => one.to > to);
  }
  return links;
}

function isHigher(a: RecordFile, b: RecordFile): boolean {
  const order = a.generation - b.generation || b.gapTo - a.gapTo || a.to - b.to || b.from - a.from;
  return order === 0 ? a.name > b.name : order > 0;
}

/** Returns the index of the first link that ends after the position. */
export function linkAt(links: readonly Link[], position: number): number {
  return partitionPoint(links.length, (i) => (links[i]?.to ?? 0) <= position);
}

/**
 * Returns the items with positions from <= position < to. A removed range is cut to these bounds.
 */
export function itemsWithin(items: readonly PageItem[], from: number, to: number): PageItem[] {
  return items
    .filter((item) => endOf(item) > from && item.firstPosition < to)
    .map((item) => {
      if (!(item instanceof RemovedRange)) return item;
      const first = Math.max(from, item.firstPosition);
      return RemovedRange.of(first, Math.min(to, endOf(item)) - first, item.createdAt);
    });
}
