/**
 * Scenarios for the rules that keep the files of an archive whole. Each throws if one is broken.
 */
import assert from 'node:assert/strict';
import type { Archive } from '../../../src/backup/archive.ts';
import { resolveRestorePoint } from '../../../src/backup/restore-points.ts';
import { openOrCreateArchive } from '../../../src/backup/open-archive.ts';
import { readArchive } from '../../../src/backup/read-archive.ts';
import { carryOutErasures } from '../../../src/backup/maintenance/erase-content.ts';
import { pruneArchive } from '../../../src/backup/maintenance/prune-archive.ts';
import { retireLineage } from '../../../src/backup/maintenance/related-lineages.ts';
import { archived, dataIn, History, itemsOf, SECOND, SHOP } from '../../support/backup/histories.ts';
import { failingAfter, memoryTarget } from '../../support/backup/memory-target.ts';
import type { TargetFiles } from '../../support/backup/memory-target.ts';

async function dataOf(archive: Archive, end?: number): Promise<string[]> {
  await archive.refresh();
  return dataIn(await itemsOf(readArchive(archive, end)));
}

/** A rewrite may end after any request, and every position still has a file. */
export async function rewritesLoseNothing(): Promise<void> {
  for (let [operations, isDone] = [4, false]; !isDone; operations += 1) {
    const files: TargetFiles = new Map();
    const archive = await archived(files, new History().append('a', 'b').erase('a'));
    const dying = await openOrCreateArchive(memoryTarget(files, failingAfter(operations)), SHOP, null);
    isDone = (await carryOutErasures(dying).catch(() => null)) !== null;
    assert.deepEqual(await dataOf(archive), ['b:1'], `after ${operations} requests`);
  }
}

/** After pruning, a moment is refused, or has all its events. */
export async function prunedMomentsAreRefused(): Promise<void> {
  const history = new History().append('b').append('a').append('b').delete('a');
  const archive = await archived(new Map(), history);
  await pruneArchive(archive, { before: 4 * SECOND });
  for (const position of [2, 3])
    await assert.rejects(resolveRestorePoint(archive, { position }), { code: 'BEYOND_END' });
  assert.deepEqual(await dataOf(archive, (await resolveRestorePoint(archive, null)).position), ['b:0', 'b:2']);
}

/** An erasure in a trial copy leaves the other archives alone, even a retired one. */
export async function trialSparesOriginal(): Promise<void> {
  const files: TargetFiles = new Map();
  const original = await archived(files, new History().append('a'));
  const identity = { ...SHOP, lineage: 'successor', ancestors: [{ lineage: SHOP.lineage, position: 1 }] };
  const successor = await archived(files, new History().append('a'), identity);
  await retireLineage(successor, SHOP.lineage);
  const trial = await archived(files, new History().append('a').erase('a'), { ...identity, lineage: 'trial' });
  await carryOutErasures(trial);
  for (const archive of [original, successor]) assert.deepEqual(await dataOf(archive), ['a:0']);
}
