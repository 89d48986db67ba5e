/**
 * Gives the snapshots of a stream the stream's new ACL. A command handler copies the ACL only with
 * its next snapshot, so until then, former readers of the stream could read its state.
 *
 * Invariant: a change that keeps the ACL only completes the copies of an earlier change. It leaves
 * an ACL that somebody has set on a snapshot stream since then.
 */
import { randomUUID } from 'node:crypto';
import { isDeepStrictEqual } from 'node:util';
import type { StreamAppend } from '../../domain/append.ts';
import { subjectOfPart } from '../../domain/removal/decide-metadata.ts';
import { readDocument, withAcl } from '../../domain/removal/metadata-document.ts';
import { decodeRetention } from '../../domain/removal/retention.ts';
import { METADATA_EVENT_TYPE, metadataStreamOf } from '../../domain/removal/stream-metadata.ts';
import { systemEvent } from '../../domain/system-events.ts';
import type { CallerPipeline } from '../event-pipeline.ts';
import { lastEvent, LOCAL } from '../read/stream-reads.ts';
import { eventsOfHandlers, namedLikeSnapshots } from './find-snapshots.ts';

/** `change` has set the metadata of the stream. Idempotent. */
export async function closeSnapshots(change: StreamAppend, system: CallerPipeline, signal: AbortSignal): Promise<void> {
  const current = await lastEvent(system, change.streamId, signal, LOCAL);
  if (current === null) return;
  const { aclChangedAt } = decodeRetention(current.metadata);
  if (aclChangedAt === undefined && readDocument(current.data).acl === null) return;
  const keptFrom = aclChangedAt !== undefined && aclChangedAt < current.createdAt ? aclChangedAt : Infinity;
  const subject = subjectOfPart(change);
  for await (const { streamId } of namedLikeSnapshots(subject, system, signal)) {
    const own = await lastEvent(system, metadataStreamOf(streamId), signal);
    if (own !== null && own.createdAt >= keptFrom && readDocument(own.data).acl !== null) continue;
    const { revisions, isAll } = await eventsOfHandlers(streamId, system, signal);
    if (revisions.length > 0 && isAll) await copyAcl(subject, streamId, system, signal);
  }
}

/** Copies the current ACL, because the change may be a late repetition with an outdated one. */
async function copyAcl(from: string, to: string, system: CallerPipeline, signal: AbortSignal): Promise<void> {
  const documentOf = async (streamId: string): Promise<Uint8Array> =>
    (await system.metadata(streamId, { kind: 'linearizable' }, signal))?.data ?? new Uint8Array(0);
  let { acl } = readDocument(await documentOf(from));
  for (;;) {
    const document = await documentOf(to);
    if (!isDeepStrictEqual(readDocument(document).acl, acl)) {
      const events = [systemEvent(randomUUID(), METADATA_EVENT_TYPE, withAcl(document, acl))];
      const part = { streamId: metadataStreamOf(to), events, expectedVersion: { kind: 'any' }, change: 'set' } as const;
      await system.append({ streams: [part], condition: null }, signal);
    }
    // The changes of a batch run concurrently, so this copy may have replaced that of a newer ACL.
    const copied = acl;
    ({ acl } = readDocument(await documentOf(from)));
    if (isDeepStrictEqual(acl, copied)) return;
  }
}
