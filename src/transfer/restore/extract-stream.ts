/**
 * Reads one stream out of an archive as its readers saw it at a moment. Events that were erased
 * later stay erased. The memory that this needs does not depend on the length of the stream.
 */
import { isDeepStrictEqual } from 'node:util';
import type { RecordedEvent } from '../../domain/event.ts';
import { readDocument } from '../../domain/removal/metadata-document.ts';
import type { StreamAcl } from '../../domain/removal/metadata-document.ts';
import { decodeRetention, KEEP_ALL, streamExists, visibleFrom } from '../../domain/removal/retention.ts';
import type { Retention } from '../../domain/removal/retention.ts';
import { metadataStreamOf } from '../../domain/removal/stream-metadata.ts';
import { recordsIn } from '../../record/removed-records.ts';
import { eventsOf } from '../../record/stored-append.ts';
import type { Archive } from '../backup/archive.ts';
import { resolveRestorePoint } from '../backup/restore-points.ts';
import type { RestorePoint } from '../backup/restore-points.ts';
import { assertOneHistory } from '../backup/overlaps.ts';
import { recordsOfStreams } from '../backup/read-archive.ts';
import { changedLists, commonAcl } from './acl-intersection.ts';
import { directoriesIn } from './later-changes.ts';
import { ownRecords } from './restore-store.ts';
import type { WantedRestorePoint } from './restore-store.ts';

/** A stream at a moment. */
export interface ExtractedStream {
  readonly moment: RestorePoint;
  readonly exists: boolean;
  /**
   * The stream's newest metadata event at that moment, and at the end of the archive. Each is null
   * if the stream had none.
   */
  readonly metadata: { readonly then: RecordedEvent | null; readonly now: RecordedEvent | null };
  /** Yields the stream's visible events, in bounded chunks. */
  events(): AsyncIterable<readonly RecordedEvent[]>;
}

/** Returns the stream as it was at the moment. Rejects with BackupError. */
export async function extractStream(
  archive: Archive,
  streamId: string,
  wanted: WantedRestorePoint,
): Promise<ExtractedStream> {
  const moment = await resolveRestorePoint(archive, wanted);
  await archive.retrying(() => assertOneHistory(archive, moment.position));
  const metadata = { then: null as RecordedEvent | null, now: null as RecordedEvent | null };
  let lastRevision = -1;
  const span = { from: Infinity, to: 0 };
  for await (const items of recordsOfStreams(archive, [streamId, metadataStreamOf(streamId)], 0, archive.end)) {
    for (const { streamId: id, firstPosition, firstRevision, count } of items) {
      if (id !== streamId || firstPosition >= moment.position) continue;
      lastRevision = firstRevision + count - 1;
      span.from = Math.min(span.from, firstPosition);
      span.to = firstPosition + count;
    }
    for (const record of recordsIn(items).filter(({ isSystem }) => isSystem)) {
      metadata.now = record.event(record.count - 1);
      if (record.firstPosition < moment.position) metadata.then = metadata.now;
    }
  }
  const retention = retentionOf(metadata.then);
  const from = visibleFrom(retention, lastRevision, wanted !== null && 'time' in wanted ? wanted.time : moment.time);
  async function* events(): AsyncGenerator<readonly RecordedEvent[]> {
    for await (const items of recordsOfStreams(archive, [streamId], span.from, span.to)) {
      for (const record of recordsIn(items).filter(({ createdAt }) => createdAt >= from.createdAt)) {
        const all = eventsOf(record);
        yield all.filter(({ revision }) => revision >= from.revision);
      }
    }
    // Rejects if the moment was pruned meanwhile.
    await resolveRestorePoint(archive, { position: moment.position });
  }
  return { moment, exists: lastRevision >= 0 && streamExists(retention, lastRevision), metadata, events };
}

/** Returns the ACL of the moment without the access that was taken later, or null if none was. */
export async function restrictedAcl(
  archive: Archive,
  streamId: string,
  { metadata }: ExtractedStream,
): Promise<{ readonly acl: StreamAcl | null; readonly lists: readonly string[] } | null> {
  const then = metadata.then && readDocument(metadata.then.data).acl;
  const now = metadata.now && readDocument(metadata.now.data).acl;
  if (isDeepStrictEqual(then, now)) return null;
  const acl = commonAcl(streamId, then, now, (await directoriesIn(ownRecords(archive, 0), 0)).now);
  return acl === then ? null : { acl, lists: changedLists(then, acl) };
}

/** Returns what a metadata event removes. */
export function retentionOf(metadata: RecordedEvent | null): Retention {
  return metadata === null ? KEEP_ALL : decodeRetention(metadata.metadata);
}
