/**
 * Merges neighbouring runs of an index. A lookup reads a block of each run, so runs must be few.
 */
import { Entries } from './entries.ts';
import type { Run } from './index-store.ts';
import type { RunWriter } from './run-blocks.ts';

/**
 * Runs stop growing at this size, because an erasure rewrites whole runs, and waits for the merge
 * in progress.
 */
const RUN_ENTRIES_MAX = 100_000_000;
const RUNS_AT_ONCE = 16;
/** A merge makes its first run at least this much larger. That takes four runs of similar size. */
const GROWTH = 3.5;

/** Returns the runs to merge next, which may be none. */
export function runsToMerge(runs: readonly Run[]): readonly Run[] {
  for (const [at, first] of runs.entries()) {
    const some: Run[] = [];
    let weight = 0;
    for (const run of runs.slice(at, at + RUNS_AT_ONCE)) {
      // A large run is not rewritten for the sake of much smaller ones before it.
      if (some.length > 0 && run.entries > RUNS_AT_ONCE * (weight + run.width)) break;
      if (weight + run.entries > RUN_ENTRIES_MAX) break;
      weight += run.entries + 1;
      some.push(run);
    }
    if (weight >= GROWTH * (first.entries + 1)) return some;
  }
  return [];
}

/** Yields the leaves of a run with further entries, which must be sorted. */
export async function* withEntries(leaves: AsyncIterable<Entries>, more: Entries): AsyncGenerator<Entries, undefined> {
  let from = 0;
  for await (const leaf of leaves) {
    if (leaf.length === 0) continue;
    const to = more.countUpTo(leaf.hashes[leaf.length - 1] ?? 0, leaf.positions[leaf.length - 1] ?? 0);
    leaf.insert(more, from, to, true);
    from = to;
    yield leaf;
  }
  const rest = new Entries();
  rest.insert(more, from, more.length, true);
  yield rest;
}

interface Cursor {
  readonly leaves: AsyncIterator<Entries, undefined>;
  leaf: Entries;
  at: number;
}

/** Passes the entries of the runs to the writer. The runs must be in the order of positions. */
export async function mergeRuns(runs: readonly AsyncIterator<Entries, undefined>[], writer: RunWriter): Promise<void> {
  const cursors: Cursor[] = [];
  for (const leaves of runs) {
    const { value: leaf } = await leaves.next();
    if (leaf !== undefined) cursors.push({ leaves, leaf, at: 0 });
  }
  for (let ended = mergeLeaves(cursors, writer); ended !== undefined; ended = mergeLeaves(cursors, writer)) {
    const { value: leaf } = await ended.leaves.next();
    if (leaf === undefined) cursors.splice(cursors.indexOf(ended), 1);
    else Object.assign(ended, { leaf, at: 0 });
    if (writer.isFull) await writer.store();
  }
}

/** Merges until a leaf ends, and returns its cursor. Among equal hashes, the earliest run wins. */
function mergeLeaves(cursors: readonly Cursor[], writer: RunWriter): Cursor | undefined {
  for (;;) {
    let least: Cursor | undefined;
    let leastHash = 0;
    for (const cursor of cursors) {
      if (cursor.at === cursor.leaf.length) return cursor;
      const hash = cursor.leaf.hashes[cursor.at] ?? 0;
      if (least !== undefined && hash >= leastHash) continue;
      least = cursor;
      leastHash = hash;
    }
    if (least === undefined) return undefined;
    const { leaf } = least;
    while (least.at < leaf.length && leaf.hashes[least.at] === leastHash) writer.add(leaf, least.at++);
  }
}
