/**
 * Adds to an archive what a store has and the archive lacks.
 *
 * Invariants: no file ends inside a transaction. The `end` mark is written after the files below
 * it. The work may be interrupted at any moment. The next attempt fills the holes that the parallel
 * writes have left.
 */
import { KiB, MiB } from '../lib/sizes.ts';
import { recordSource } from '../storage/ports/record-source.ts';
import type { PageItem } from '../storage/record/removed-records.ts';
import type { Archive } from './archive.ts';
import { BackupError } from './backup-error.ts';
import { linkAt } from './chain.ts';
import { FileDraft } from './format/file-draft.ts';
import { endsTransaction } from './format/record-file.ts';
import { proveSameHistory } from './same-history.ts';
import type { ReclaimingSource } from './same-history.ts';

/** A file ends with the first transaction that makes its records this large. */
export const FILE_BYTES = 8 * MiB;
const WRITES_MAX = 3;
/**
 * A draft's buffer has this much room beyond the size of a file, for the transaction that ends the
 * file. The first draft begins with only this much, which is enough for most files of a continuous
 * archive.
 */
const SPARE_BYTES = 256 * KiB;

/** The records of a store, and what only the store knows about them. */
export interface ArchiveSource extends ReclaimingSource {
  /**
   * Returns the current end of the store. The events below it explain every removed record that was
   * read so far. The default is `end`, which is right for a stopped store.
   */
  consistentFrom?(): number | Promise<number>;
  /** Whether content is left out if an event below `end` erases it. */
  readonly omitsErased?: boolean;
  /** At this time, in microseconds, the store had no event beyond `end`. */
  readonly currentAt?: number;
}

export interface AppendOptions {
  /** Gets the end of the archive after each file. */
  readonly onProgress?: (end: number) => void;
  readonly fileBytes?: number;
  /** The caller has proved that the archive has the source's history. */
  readonly isProven?: boolean;
}

/** What was added to the archive. `bytes` is the size as stored. */
export interface Appended {
  events: number;
  files: number;
  bytes: number;
}

/**
 * Resolves when the archive durably has everything below `source.end`. Does nothing if the source
 * is behind the archive. Rejects with IDENTITY_CONFLICT if their histories differ.
 */
export async function appendRecords(
  archive: Archive,
  source: ArchiveSource,
  options: AppendOptions = {},
): Promise<Appended> {
  const appended = { events: 0, files: 0, bytes: 0 };
  if (source.end < archive.end) return appended;
  if (options.isProven !== true) await proveSameHistory(archive, source);
  while (archive.end < source.end) await fill(archive, source, options, appended);
  await archive.removeDamaged();
  const mark = archive.mark('end');
  const time = source.currentAt ?? 0;
  const isNews = mark === undefined || (source.end - mark.position || time - mark.time) > 0;
  if (isNews) await archive.setMark({ kind: 'end', position: source.end, time });
  return appended;
}

/** Writes the positions from the end of the archive to its next file, or to the source's end. */
async function fill(archive: Archive, source: ArchiveSource, options: AppendOptions, sum: Appended): Promise<void> {
  const { fileBytes = FILE_BYTES, onProgress } = options;
  const { end: from, links } = archive;
  const to = Math.min(source.end, links[linkAt(links, from)]?.from ?? Infinity);
  const spent: FileDraft[] = [];
  const write = async (draft: FileDraft): Promise<void> => {
    const consistentFrom = draft.isWhole ? 0 : Math.max(source.end, (await source.consistentFrom?.()) ?? 0);
    // An erasure concerns only earlier events.
    const erasedBelow = source.omitsErased === true ? source.end : draft.from;
    const file = await archive.write(draft, { generation: 0, erasedBelow, consistentFrom });
    spent.push(draft);
    sum.events += file.to - file.from;
    sum.files += 1;
    sum.bytes += file.bytes;
    onProgress?.(archive.end);
  };
  const missing = recordSource((at) => source.records(at), to);
  const writes: Promise<void>[] = [];
  try {
    for await (const draft of draftsOf(missing.records(from), fileBytes, spent)) {
      archive.target.signal.throwIfAborted();
      const written = write(draft);
      // The promise is awaited later, so its error is not lost.
      written.catch(() => undefined);
      if (writes.push(written) >= WRITES_MAX) await writes.shift();
    }
    await Promise.all(writes);
  } finally {
    await Promise.allSettled(writes);
  }
  if (archive.end === from && from < to)
    throw new BackupError('UNAVAILABLE', `the store sent no events from position ${from}`);
}

/**
 * Yields the items as files of at least `fileBytes`, except for the last. Reuses the memory of
 * `spent` drafts, because large new buffers cause full garbage collections.
 */
async function* draftsOf(
  chunks: AsyncIterable<readonly PageItem[]>,
  fileBytes: number,
  spent: FileDraft[],
): AsyncGenerator<FileDraft> {
  let draft = new FileDraft(SPARE_BYTES);
  for await (const items of chunks) {
    for (const item of items) {
      draft.add(item);
      if (draft.length < fileBytes || !endsTransaction(item)) continue;
      yield draft;
      draft = new FileDraft(spent.pop() ?? fileBytes + SPARE_BYTES);
    }
  }
  if (draft.length > 0) yield draft;
}
