/**
 * Gives the snapshots of a stream the stream's new ACL. A command handler copies the ACL only with
 * its next snapshot, so until then, former readers of the stream could read its state.
 */
import { isDeepStrictEqual } from 'node:util';
import type { StreamAppend } from '../../domain/append.ts';
import { subjectOfPart } from '../../domain/removal/decide-metadata.ts';
import { readDocument, withAcl } from '../../domain/removal/metadata-document.ts';
import { metadataStreamOf } from '../../domain/removal/stream-metadata.ts';
import type { CallerPipeline } from '../event-pipeline.ts';
import { eventsOfHandlers, namedLikeSnapshots } from './find-snapshots.ts';

/** `change` has set the metadata of the stream. Idempotent, because the copies have its id. */
export async function closeSnapshots(change: StreamAppend, system: CallerPipeline, signal: AbortSignal): Promise<void> {
  const [event] = change.events;
  if (event === undefined || readDocument(event.data).acl?.read == null) return;
  const subject = subjectOfPart(change);
  const documentOf = async (streamId: string): Promise<Uint8Array> =>
    (await system.metadata(streamId, { kind: 'linearizable' }, signal))?.data ?? new Uint8Array(0);
  for await (const { streamId } of namedLikeSnapshots(subject, system, signal)) {
    const { revisions, isAll } = await eventsOfHandlers(streamId, system, signal);
    if (revisions.length === 0 || !isAll) continue;
    // The change may be a late repetition, so its own ACL may be outdated.
    const { acl } = readDocument(await documentOf(subject));
    const document = await documentOf(streamId);
    if (isDeepStrictEqual(readDocument(document).acl, acl)) continue;
    const events = [{ ...event, data: withAcl(document, acl) }];
    const part = {
      streamId: metadataStreamOf(streamId),
      events,
      expectedVersion: { kind: 'any' },
      change: 'set',
    } as const;
    await system.append({ streams: [part], condition: null }, signal);
  }
}
