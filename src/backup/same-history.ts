/**
 * Proves that a store has the history of an archive, before the store may write to it. The lineage
 * does not: a copy of a data directory has it too, and so may an old cluster of the same name.
 *
 * Histories that have parted never have an equal record again. So one equal record proves all
 * before it. If the store has forgotten the archived records after that one, it must show the
 * deletions or the retentions that made it forget them.
 */
import { isBookkeeping, mayForget } from '../domain/removal/kept-ids.ts';
import { decodeRetention } from '../domain/removal/retention.ts';
import { subjectOf } from '../domain/removal/stream-metadata.ts';
import { endOf } from '../storage/ports/record-source.ts';
import type { RecordSource } from '../storage/ports/record-source.ts';
import { StoredRecord } from '../storage/record/record.ts';
import { recordsIn, RemovedRange, stubOf } from '../storage/record/removed-records.ts';
import type { PageItem, RecordStub } from '../storage/record/removed-records.ts';
import { isSame } from '../storage/state/repeated-records.ts';
import { retentionsIn } from '../storage/state/retentions.ts';
import type { Archive } from './archive.ts';
import { BackupError } from './backup-error.ts';
import { itemsWithin } from './chain.ts';

/** If the store shows the deletions of this many forgotten streams, no equal record is needed. */
const FORGOTTEN_MAX = 10_000;

type Placed = StoredRecord | RecordStub;

/** For each stream, the newest archived event that the store has forgotten. */
type Forgotten = Map<string, { readonly position: number; readonly revision: number }>;

/** The records of a store that may reclaim while it is read. */
export interface ReclaimingSource extends RecordSource {
  /**
   * Returns the same store, up to its end at the time of the call. A stopped store does not need
   * this method.
   */
  renewed?(): RecordSource | Promise<RecordSource>;
}

/**
 * Rejects with IDENTITY_CONFLICT unless the source has the archive's history, including that behind
 * a missing file. Normally reads one file, and one record of the source.
 */
export async function proveSameHistory(archive: Archive, source: ReclaimingSource): Promise<void> {
  const forgotten = await archive.retrying(() => compareFromEnd(archive, source));
  if (forgotten.size === 0) return;
  const from = [...forgotten.values()].reduce((least, { position }) => Math.min(least, position), Infinity);
  // The deletion may be newer than the end of the source, and a retention older than the records.
  for (const start of new Set([from, 0])) {
    for await (const items of ((await source.renewed?.()) ?? source).records(start)) {
      archive.target.signal.throwIfAborted();
      dropExplained(forgotten, items);
      if (forgotten.size === 0) return;
    }
  }
  throw differentAt(archive, [...forgotten.values()][0]?.position ?? from);
}

/** Removes the streams for which these items of the store show why it has forgotten events. */
function dropExplained(forgotten: Forgotten, items: readonly PageItem[]): void {
  const revisionOf = (streamId: string): number => forgotten.get(streamId)?.revision ?? Infinity;
  for (const item of items) {
    if (item instanceof RemovedRange || item.firstRevision <= revisionOf(item.streamId)) continue;
    const isForgottenToo = !(item instanceof StoredRecord || item.hasIds);
    if (isForgottenToo || isBookkeeping(item.streamId)) forgotten.delete(item.streamId);
  }
  for (const [streamId, encoded] of retentionsIn(recordsIn(items))) {
    const retention = decodeRetention(encoded);
    const revision = revisionOf(streamId);
    const isOptedIn = revision < Infinity && !isBookkeeping(streamId) && mayForget(streamId, retention);
    if (retention.state === 'tombstoned' || revision < retention.forgottenBelow || isOptedIn)
      forgotten.delete(streamId);
  }
}

/** Compares ever older records, until one is equal. */
async function compareFromEnd(archive: Archive, source: RecordSource): Promise<Forgotten> {
  const forgotten: Forgotten = new Map();
  for (const { file, from, to } of archive.links.filter((link) => link.from < source.end).reverse()) {
    const items = itemsWithin(await archive.io.items(file), from, Math.min(to, source.end));
    const placed = items.flatMap((item) => (item instanceof RemovedRange ? [] : [item]));
    for (const some of [placed.slice(-1), placed.slice(0, -1)]) {
      const lastEqual = await compare(archive, some, source);
      for (const { streamId, firstPosition, firstRevision, count } of some.slice(lastEqual + 1).reverse()) {
        // A store forgets the metadata of an application's stream only with a tombstone.
        const subject = isBookkeeping(streamId) ? null : subjectOf(streamId);
        const revision = subject === null ? firstRevision + count - 1 : Infinity;
        if (!forgotten.has(subject ?? streamId))
          forgotten.set(subject ?? streamId, { position: firstPosition, revision });
      }
      if (lastEqual >= 0 || forgotten.size >= FORGOTTEN_MAX) return forgotten;
    }
  }
  return forgotten;
}

/**
 * Returns the index of the last archived item that the source has too, or -1. Rejects if one
 * differs.
 */
async function compare(archive: Archive, archived: readonly Placed[], source: RecordSource): Promise<number> {
  let next = 0;
  let lastEqual = -1;
  for await (const items of archived[0] === undefined ? [] : source.records(archived[0].firstPosition)) {
    for (const item of items) {
      for (let own = archived[next]; own !== undefined && own.firstPosition < endOf(item); own = archived[++next]) {
        if (!agree(item, own)) throw differentAt(archive, own.firstPosition);
        if (!(item instanceof RemovedRange)) lastEqual = next;
      }
    }
    if (next === archived.length) break;
  }
  return lastEqual;
}

function agree(stored: PageItem, archived: Placed): boolean {
  // The time of a removed range is only a lower bound.
  if (stored instanceof RemovedRange) return stored.createdAt <= archived.createdAt;
  if (stored instanceof StoredRecord && archived instanceof StoredRecord) return isSame(stored, archived);
  const withIds = [stored, archived].every((one) => one instanceof StoredRecord || one.hasIds);
  return Buffer.compare(stubOf(stored, withIds).bytes, stubOf(archived, withIds).bytes) === 0;
}

function differentAt({ target }: Archive, position: number): BackupError {
  return rolledBack(`the store and its archive in ${target.url} have different events at position ${position}`);
}

/** Returns the error for a store that lacks events of its archive. */
export function rolledBack(finding: string): BackupError {
  const cause = 'the store was rolled back, or is a different store with the same identity';
  const advice = 'give the store a new lineage with "graveyar cluster fork", or use a new target';
  return new BackupError('IDENTITY_CONFLICT', `${finding}: ${cause}; ${advice}`);
}
