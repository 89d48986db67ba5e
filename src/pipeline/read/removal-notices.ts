/**
 * Replaces the system events that remove events with removal notices, if a reader asks for them.
 *
 * Invariant: a notice has the position of its system event, but belongs to the stream that has lost
 * the events. So filters and access rights treat it as an event of that stream.
 */
import { ERASURES_STREAM } from '../../domain/removal/erasure.ts';
import { NOTICE_TYPE, removedBy } from '../../domain/removal/removal-notice.ts';
import type { NoticeData } from '../../domain/removal/removal-notice.ts';
import { isSystemStream, subjectOf } from '../../domain/removal/stream-metadata.ts';
import { planRecord, StoredRecord, writeRecord } from '../../storage/record/record.ts';
import type { StoredAppend } from '../../storage/record/stored-append.ts';

type Chunk = readonly StoredAppend[];

/** A record with one notice. It is never stored. */
export class NoticeRecord extends StoredRecord {}

/** Returns the notices that replace the append, or else the append itself. */
export function withNotices(append: StoredAppend): Chunk {
  if (!append.isSystem || (append.streamId !== ERASURES_STREAM && subjectOf(append.streamId) === null)) return [append];
  const notices: StoredAppend[] = [];
  for (let ordinal = 0; ordinal < append.count; ordinal += 1) {
    const removed = removedBy(append.event(ordinal));
    if (removed === null || isSystemStream(removed.streamId)) continue;
    notices.push(recordOf(removed, append.firstPosition + ordinal, append.createdAt));
  }
  return notices.length > 0 ? notices : [append];
}

/** Applies {@link withNotices} to a pass over the store. */
export async function* chunksWithNotices(chunks: AsyncIterable<Chunk>, isBackwards: boolean): AsyncGenerator<Chunk> {
  for await (const chunk of chunks) {
    yield chunk.flatMap((append) => (isBackwards ? withNotices(append).toReversed() : withNotices(append)));
  }
}

function recordOf(removed: NoticeData, firstPosition: number, createdAt: number): NoticeRecord {
  const notice = {
    id: '',
    type: NOTICE_TYPE,
    data: Buffer.from(JSON.stringify(removed)),
    contentType: 'application/json',
    metadata: new Uint8Array(0),
    tags: [],
  };
  const { streamId } = removed;
  const plan = planRecord({ streamId, streamNumber: 0, firstRevision: 0, firstPosition, createdAt, events: [notice] });
  const bytes = Buffer.alloc(plan.length);
  writeRecord(bytes, 0, plan);
  return new NoticeRecord(bytes);
}
