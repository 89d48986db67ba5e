/**
 * Reads the records of an archive, in order and in bounded memory. Other processes may merge, erase
 * and prune meanwhile.
 */
import { ERASURES_STREAM } from '../domain/removal/erasure.ts';
import type { RecordSource } from '../storage/ports/record-source.ts';
import { withoutErased } from '../storage/record/erase-events.ts';
import type { StoredRecord } from '../storage/record/record.ts';
import { recordsIn, RemovedRange } from '../storage/record/removed-records.ts';
import type { PageItem, RecordStub } from '../storage/record/removed-records.ts';
import { ErasedRevisions } from '../storage/state/erased-revisions.ts';
import { erasuresIn } from '../storage/state/erasures.ts';
import type { AppliedErasure } from '../storage/state/erasures.ts';
import type { Archive } from './archive.ts';
import { BackupError, MissingFile } from './backup-error.ts';
import { itemsWithin, linkAt } from './chain.ts';
import type { Link } from './chain.ts';
import { Continuity } from './continuity.ts';
import type { AppliedState } from './continuity.ts';
import { originalsOf } from './erased-originals.ts';
import { gapAt } from './format/gaps.ts';
import type { RecordFile } from './format/names.ts';

const READS_MAX = 3;
const CHUNK_BYTES = 256 * 1024;

/** Says whether a file is worth reading. */
type FileFilter = (file: RecordFile) => boolean | Promise<boolean>;

/**
 * Returns the records below `end`, without the content that any erasure in the archive covers, even
 * a later one. `end` is a restorable position, or Infinity for all files, even behind missing ones.
 * Reading rejects with BEYOND_END if the moment is pruned meanwhile, and with MixedHistories.
 * That check begins at position 0, unless `applied` has all records before the first wanted one.
 */
export function readArchive(archive: Archive, end = archive.end, applied?: AppliedState): RecordSource {
  const isWrong = (file: RecordFile): boolean => gapAt(file, end) !== undefined;
  const wasRestorable = !archive.links.some(({ file }) => isWrong(file));
  const checked = (file: RecordFile): boolean => {
    if (!wasRestorable || !isWrong(file)) return true;
    throw new BackupError(
      'BEYOND_END',
      `position ${end} can no longer be restored, because the archive was pruned while it was being read: choose a later point in time`,
    );
  };
  return {
    end,
    async *records(from) {
      const erased = await pendingErasures(archive);
      const continuity = new Continuity(archive.target.url);
      const skips = applied !== undefined && from > 0;
      if (skips) continuity.beginBehind(applied, removedBelow(archive, from));
      for await (const chunk of itemsUpTo(archive, skips ? from : 0, end, checked)) {
        if (skips) await continuity.recall(applied, chunk);
        continuity.check(chunk);
        const items = from === 0 ? chunk : itemsWithin(chunk, from, end);
        if (items.length === 0) continue;
        yield erased.additions === 0 ? items : items.map((item) => withoutErased(item, erased));
      }
    },
  };
}

/** Returns an upper bound for the number of removed positions below `end`. */
function removedBelow({ links }: Archive, end: number): number {
  return links
    .filter(({ file }) => file.gapTo > 0)
    .reduce((sum, { file, to }) => sum + Math.max(0, Math.min(to, end) - file.gapFrom), 0);
}

/**
 * Yields the records and stubs of some streams, like {@link readArchive}. Skips files without them.
 */
export async function* recordsOfStreams(
  archive: Archive,
  streamIds: readonly string[],
  from: number,
  to: number,
): AsyncGenerator<readonly (StoredRecord | RecordStub)[]> {
  const wanted = new Set(streamIds);
  const erased = await pendingErasures(archive);
  for await (const items of itemsUpTo(archive, from, to, archive.io.hasAnyOf(wanted))) {
    const found = items.flatMap((item) => (item instanceof RemovedRange || !wanted.has(item.streamId) ? [] : [item]));
    if (found.length > 0) yield found.map((item) => withoutErased(item, erased));
  }
}

/** Yields the erasures at or above a position. Reads only the files that have some. */
export async function* erasuresFrom(archive: Archive, position: number): AsyncGenerator<AppliedErasure> {
  for await (const items of itemsUpTo(archive, position, Infinity, (file) => file.erasuresEnd > position)) {
    yield* erasuresIn(recordsIn(items).filter(({ streamId }) => streamId === ERASURES_STREAM));
  }
}

/** Returns what the erasures at or above a position cover. */
export async function erasedFrom(archive: Archive, position: number): Promise<ErasedRevisions> {
  const erased = new ErasedRevisions();
  for await (const one of erasuresFrom(archive, position)) erased.add(one.streamId, one.ranges, one.fields);
  return erased;
}

/** Returns what readers must leave out, because the files may still have it. */
export async function pendingErasures(archive: Archive): Promise<ErasedRevisions> {
  const erased = await erasedFrom(archive, archive.erasedBelow);
  erased.addAll(await originalsOf(erased, archive));
  return erased;
}

/** Like {@link storedItems}. If `to` is Infinity, it goes on behind the files that are missing. */
async function* itemsUpTo(
  archive: Archive,
  from: number,
  to: number,
  isWanted: FileFilter,
): AsyncGenerator<readonly PageItem[]> {
  const { end, links } = archive;
  const behind = to === Infinity ? links.slice(linkAt(links, end)) : [];
  yield* storedItems(archive, from, to === Infinity ? end : to, isWanted);
  for (const link of behind) yield* storedItems(archive, Math.max(from, link.from), link.to, isWanted);
}

/** Yields the items from the one that contains `from` to `to`, as stored, in chunks. */
export async function* storedItems(
  archive: Archive,
  from: number,
  to: number,
  isWanted: FileFilter = () => true,
): AsyncGenerator<readonly PageItem[]> {
  const read = async ({ file }: Link): Promise<Iterable<readonly PageItem[]>> =>
    (await isWanted(file)) ? archive.io.chunks(file, CHUNK_BYTES) : [];
  let ahead: { readonly to: number; readonly chunks: ReturnType<typeof read> }[] = [];
  for (let next = from; next < to;) {
    const done = await archive.retrying(async () => {
      for (let at = ahead.at(-1)?.to ?? next; at < to && ahead.length < READS_MAX;) {
        const link = archive.links[linkAt(archive.links, at)];
        if (link === undefined || link.from > at) break;
        const chunks = read(link);
        // The promise is awaited later, so its error is not lost.
        chunks.catch(() => undefined);
        ahead.push({ to: link.to, chunks });
        at = link.to;
      }
      const [first, ...rest] = ahead;
      if (first === undefined) throw new MissingFile(`${archive.target.url} lacks the file with position ${next}`);
      // After a failure, the reads ahead may be of replaced files too.
      ahead = [];
      const chunks = await first.chunks;
      ahead = rest;
      return { to: first.to, chunks };
    });
    for (const chunk of done.chunks) {
      const items = itemsWithin(chunk, next, Math.min(done.to, to));
      if (items.length > 0) yield items;
    }
    next = done.to;
  }
}
