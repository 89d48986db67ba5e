/**
 * Verifies the indexes of `../indexes`. It indexes all events again, and compares a sum over
 * their entries with the same sum over each stored run. It needs two bits for each event, where
 * events were removed.
 *
 * Entries of reclaimed events are allowed, because a pass removes them only at its end. So are
 * those of erased content, while an erasure is not done.
 */
import { Buffer } from 'node:buffer';
import { partitionPoint } from '../../lib/collections/partition-point.ts';
import { corruption } from '../record/corruption.ts';
import { hashNumbers } from '../record/event-id-hash.ts';
import { ForgottenPositions } from '../reclaim/forgotten-positions.ts';
import { noteReclaimed, noteLostContent } from '../reclaim/index-removal.ts';
import type { Positions } from '../reclaim/index-removal.ts';
import type { Entries } from '../indexes/entries.ts';
import { readManifest } from '../indexes/index-store.ts';
import type { IndexReader, Run } from '../indexes/index-store.ts';
import { pagesFrom } from '../indexes/page-feed.ts';
import { leavesOf, RunWriter } from '../indexes/run-blocks.ts';
import { isOfContent } from '../indexes/value-hashes.ts';
import { ValueIndex } from '../indexes/value-index.ts';
import type { StateView } from '../state/state-view.ts';
import type { PassProgress } from './pass-progress.ts';
import type { ProblemList } from './problem-list.ts';

/** Adds the damage of runs to the list. Throws STORAGE_CORRUPT at a damaged manifest or page. */
export async function checkIndexes(
  view: StateView,
  reader: IndexReader,
  problems: ProblemList,
  isErasing: boolean,
  progress: PassProgress,
): Promise<void> {
  const checks = ((await readManifest(reader))?.indexes ?? []).map(({ definition, runs }) => {
    return { index: new ValueIndex(definition), runs, sums: new Int32Array(runs.length + 1) };
  });
  const reclaimed = new ForgottenPositions();
  const withoutContent = isErasing ? new ForgottenPositions() : reclaimed;
  const excusedIn = ({ definition }: ValueIndex): Positions => (isOfContent(definition) ? withoutContent : reclaimed);
  const [first] = checks;
  if (first === undefined) return;
  while (first.index.end < view.end) {
    const pages = await pagesFrom(view, first.index.end);
    for (const { appends } of pages) {
      noteReclaimed(reclaimed, appends);
      if (isErasing) noteLostContent(withoutContent, appends);
    }
    for (const { index, runs, sums } of checks) {
      for (const { memtable } = index; index.add(pages); memtable.length = 0) {
        memtable.remove((position) => excusedIn(index).has(position));
        for (let at = 0; at < memtable.length; at += 1) {
          const run = partitionPoint(runs.length, (i) => (runs[i]?.end ?? 0) <= (memtable.positions[at] ?? 0));
          sums[run] = (sums[run] ?? 0) + digestOf(memtable, at);
        }
      }
    }
    progress('indexedEvents', first.index.end / view.end);
  }
  const entries = checks.flatMap(({ runs }) => runs).reduce((sum, run) => sum + run.entries, 0);
  let checked = 0;
  const onLeaf = ({ length }: Entries): void => progress('indexRuns', (checked += length) / entries);
  for (const { index, runs, sums } of checks) {
    const excused = excusedIn(index);
    for (const [i, run] of runs.entries()) {
      const isInPlace = run.first === (runs[i - 1]?.end ?? 0) && run.end <= view.end;
      if (isInPlace && (await problems.guard(() => sumOfRun(reader, run, excused, onLeaf))) === sums[i]) continue;
      const finding = `the index ${index.definition.name} does not match the events from ${run.first} to ${run.end - 1}`;
      problems.add('index', `${finding}: to build it again, remove it and add it again`);
    }
  }
}

/** It also checks the order of the entries, and that they give the stored upper blocks. */
async function sumOfRun(
  reader: IndexReader,
  run: Run,
  excused: Positions,
  onLeaf: (leaf: Entries) => void,
): Promise<number> {
  const fail = (reason: string): never => {
    throw corruption(`index run ${run.id}`, reason);
  };
  const put = async (id: number, blocks: ReadonlyMap<number, Uint8Array>): Promise<void> => {
    const stored = await reader.get(id, [...blocks.keys()]);
    const differs = (block: Uint8Array, i: number): boolean => Buffer.compare(block, stored[i] ?? Buffer.of()) !== 0;
    if ([...blocks.values()].some(differs)) fail('a block does not match the leaves');
  };
  const writer = new RunWriter({ put }, run);
  let sum = 0;
  let last = { hash: -1, position: 0 };
  for await (const leaf of leavesOf(reader, run)) {
    if (leaf.countUpTo(last.hash, last.position) > 0) fail('its leaves are out of order');
    last = { hash: leaf.hashes[leaf.length - 1] ?? 0, position: leaf.positions[leaf.length - 1] ?? 0 };
    for (let at = 0; at < leaf.length; at += 1) {
      writer.add(leaf, at);
      if (!excused.has(leaf.positions[at] ?? 0)) sum = (sum + digestOf(leaf, at)) | 0;
    }
    if (writer.isFull) await writer.store();
    onLeaf(leaf);
  }
  return (await writer.finish()).hasAnyValue === run.hasAnyValue ? sum : fail('it does not match the manifest');
}

const digest = { high: 0, low: 0 };

function digestOf({ hashes, positions, pages }: Entries, at: number): number {
  hashNumbers(positions[at] ?? 0, pages[at] ?? 0, digest);
  hashNumbers(digest.low, hashes[at] ?? 0, digest);
  return digest.low;
}
