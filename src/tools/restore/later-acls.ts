/**
 * Keeps the streams of a restored store as closed as later ACLs have made them.
 *
 * Invariant: both ACLs come from the archive, so a repeated attempt has the same result. Memory
 * grows with the streams whose metadata has changed after the moment.
 */
import { isDeepStrictEqual } from 'node:util';
import { readDocument, withAcl } from '../../domain/removal/metadata-document.ts';
import type { StreamAcl } from '../../domain/removal/metadata-document.ts';
import { changeRetention, encodeRetention, KEEP_ALL } from '../../domain/removal/retention.ts';
import {
  isSystemStream,
  METADATA_EVENT_TYPE,
  metadataStreamOf,
  readMetadataRules,
  subjectOf,
  withTruncation,
} from '../../domain/removal/stream-metadata.ts';
import { recordsIn } from '../../storage/record/removed-records.ts';
import type { PageItem } from '../../storage/record/removed-records.ts';
import type { AccessDirectory } from '../../security/directory.ts';
import type { Archive } from '../../backup/archive.ts';
import { ArchiveDamage } from '../../backup/backup-error.ts';
import { recordsOfStreams, storedItems } from '../../backup/read-archive.ts';
import { appendOwn, ownEvent } from '../own-events.ts';
import type { OpenStore } from '../own-events.ts';
import { changedLists, commonAcl } from './acl-intersection.ts';
import type { Restriction } from './restrictions.ts';

type Acls = Map<string, StreamAcl | null>;

interface AclOptions {
  readonly position: number;
  /** The users and roles of the restored store. */
  readonly directory: AccessDirectory;
  /** Whether to repeat nothing, and to warn of each stream that this reopens. */
  readonly oldAcls: boolean;
  readonly signal: AbortSignal;
  /** Gets how many events after the position were searched, and their total. */
  readonly onProgress: (done: number, total: number) => void;
}

/** Takes away the access that streams had at the position, but no longer at the archive's end. */
export async function keepAcls(
  archive: Archive,
  store: OpenStore,
  { position, directory, oldAcls, signal, onProgress }: AclOptions,
): Promise<{ readonly restrictions: readonly Restriction[]; readonly warnings: readonly string[] }> {
  const restrictions: Restriction[] = [];
  const warnings: string[] = [];
  const later: Acls = new Map();
  const links = archive.links.filter((link) => link.to > position);
  for (const { from, to } of links) {
    await collect(storedItems(archive, Math.max(from, position), to), later, signal).catch((error: unknown) => {
      // Damage after the moment must not prevent its restore.
      if (!(error instanceof ArchiveDamage)) throw error;
      warnings.push(`${error.message}; repeat the changes of ACLs at the positions ${from} to ${to - 1}`);
    });
    onProgress(to - position, (links.at(-1)?.to ?? to) - position);
  }
  if (later.size === 0) return { restrictions, warnings };
  const earlier: Acls = new Map();
  await collect(recordsOfStreams(archive, Array.from(later.keys(), metadataStreamOf), 0, position), earlier, signal);
  for (const [name, now] of later) {
    signal.throwIfAborted();
    const then = earlier.get(name) ?? null;
    const common = commonAcl(name, then, now, directory);
    if (common === then) continue;
    await setAcl(store, name, oldAcls ? then : common);
    if (oldAcls) warnings.push(`stream ${JSON.stringify(name)} has its old ACL, although it was restricted later`);
    else restrictions.push({ kind: 'acl-restricted', name, details: changedLists(then, common) });
  }
  return { restrictions, warnings };
}

/** Puts the newest ACL of each stream into `acls`. */
async function collect(chunks: AsyncIterable<readonly PageItem[]>, acls: Acls, signal: AbortSignal): Promise<void> {
  for await (const items of chunks) {
    signal.throwIfAborted();
    for (const record of recordsIn(items)) {
      const subject = record.isSystem ? subjectOf(record.streamId) : null;
      if (subject === null || isSystemStream(subject)) continue;
      acls.set(subject, readDocument(record.event(record.count - 1).data).acl);
    }
  }
}

/** Changes only the ACL of the stream. Idempotent. */
async function setAcl(store: OpenStore, streamId: string, acl: StreamAcl | null): Promise<void> {
  const facts = await store.state.loadForDecision({ streams: new Map([[streamId, []]]), documents: [streamId] });
  const document = facts.documents.get(streamId) ?? null;
  if (isDeepStrictEqual(document && readDocument(document).acl, acl)) return;
  const previous = facts.retentions.get(streamId) ?? KEEP_ALL;
  let data = withAcl(document, acl);
  // A deletion, or a truncation beyond the end, would also remove the events that came after it.
  if ((readMetadataRules(data).truncateBefore ?? 0) > previous.removedBelow) {
    data = withTruncation(data, String(previous.removedBelow));
  }
  const lastRevision = facts.heads.get(streamId)?.lastRevision ?? null;
  const metadata = encodeRetention(changeRetention(previous, data, lastRevision, store.state.tail().lastCreatedAt));
  await appendOwn(store, metadataStreamOf(streamId), [{ ...ownEvent(METADATA_EVENT_TYPE, data), metadata }]);
}
