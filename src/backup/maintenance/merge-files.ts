/**
 * Merges the small files of an archive, so that the number of files follows the size of the store,
 * not its age. There are two steps, so that a record is rewritten only a few times.
 *
 * Invariant: a merge loses no restorable moment.
 */
import type { PageItem } from '../../storage/record/removed-records.ts';
import { FILE_BYTES } from '../append-records.ts';
import type { Archive } from '../archive.ts';
import { itemsWithin } from '../chain.ts';
import type { Link } from '../chain.ts';
import { assertOneHistory } from '../overlaps.ts';
import { provenanceOf, removeCovered, replace } from './replace-files.ts';

/**
 * This many tiny files are merged into one. A file is tiny if it is smaller than a full file
 * divided by this number.
 */
const TINY_FILES = 32;
const READS_MAX = 8;

/** Resolves with the number of files that it has written. Does no I/O if nothing is due. */
export function mergeFiles(archive: Archive, fileBytes = FILE_BYTES): Promise<number> {
  let merges = 0;
  return archive.retrying(async () => {
    await assertOneHistory(archive);
    await removeCovered(archive);
    for (
      let sequence = nextSequence(archive, fileBytes);
      sequence !== null;
      sequence = nextSequence(archive, fileBytes)
    ) {
      const read = async ({ file, from, to }: Link): Promise<PageItem[]> =>
        itemsWithin(await archive.io.items(file), from, to);
      const parts: PageItem[][] = [];
      for (let at = 0; at < sequence.length; at += READS_MAX) {
        parts.push(...(await Promise.all(sequence.slice(at, at + READS_MAX).map(read))));
      }
      await replace(
        archive,
        parts.flat(),
        provenanceOf(
          archive,
          sequence.map(({ file }) => file),
        ),
      );
      merges += 1;
    }
    return merges;
  });
}

function nextSequence(archive: Archive, fileBytes: number): readonly Link[] | null {
  return (
    sequenceOf(archive, fileBytes / TINY_FILES, (sequence) => sequence.length >= TINY_FILES) ??
    sequenceOf(archive, fileBytes / 2, (_, bytes) => bytes >= fileBytes)
  );
}

/**
 * Returns the first sequence of files smaller than `bytesMax` that is full, or that can no longer
 * grow.
 */
function sequenceOf(
  archive: Archive,
  bytesMax: number,
  isFull: (sequence: Link[], bytes: number) => boolean,
): Link[] | null {
  const { end } = archive;
  let sequence: Link[] = [];
  let bytes = 0;
  for (const link of archive.links) {
    if (link.to > end) break;
    const { rawBytes } = link.file;
    if (rawBytes >= bytesMax) {
      if (sequence.length > 1) return sequence;
      sequence = [];
      bytes = 0;
      continue;
    }
    sequence.push(link);
    bytes += rawBytes;
    if (isFull(sequence, bytes)) return sequence;
  }
  return null;
}
