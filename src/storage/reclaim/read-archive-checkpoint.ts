/**
 * Reads the newest checkpoint of the continuous archive.
 */
import { ARCHIVE_STREAM, decodeArchiveCheckpoint } from '../../domain/removal/archive-checkpoint.ts';
import type { ArchiveCheckpoint } from '../../domain/removal/archive-checkpoint.ts';
import type { Store } from '../ports/store.ts';

/** The newest event of the archive's stream. */
export interface StoredCheckpoint {
  /** Null means that the stream has no events. */
  readonly revision: number | null;
  /** Null means that there is no checkpoint, or that it belongs to another lineage. */
  readonly checkpoint: ArchiveCheckpoint | null;
}

/** Reads what this member has applied. */
export async function readArchiveCheckpoint(
  reads: Pick<Store, 'readStream' | 'stream'>,
  lineage: string | null,
): Promise<StoredCheckpoint> {
  // A read is empty if the next checkpoint has replaced this one meanwhile.
  for (let before: number | undefined; ;) {
    const revision = (await reads.stream(ARCHIVE_STREAM))?.lastRevision;
    if (revision === undefined || revision === before) return { revision: revision ?? null, checkpoint: null };
    for await (const [append] of reads.readStream(ARCHIVE_STREAM, revision, 'forwards')) {
      const event = append?.event(append.count - 1);
      if (event === undefined) continue;
      return { revision: event.revision, checkpoint: decodeArchiveCheckpoint(event.data, lineage) };
    }
    before = revision;
  }
}
