/**
 * A backup archive as the source of a Parquet export. An archive still has removed events, so a
 * first pass collects the retentions of streams, and the second pass applies them.
 */
import type { RecordedEvent } from '../../../domain/event.ts';
import { decodeRetention, keepsAll, visibleFrom } from '../../../domain/removal/retention.ts';
import type { Retention, VisibleFrom } from '../../../domain/removal/retention.ts';
import { isSameStore } from '../../../domain/store-identity.ts';
import { withoutErased } from '../../../storage/record/erase-events.ts';
import { recordsIn } from '../../../storage/record/removed-records.ts';
import { retentionsIn } from '../../../storage/state/retentions.ts';
import type { Archive } from '../../../backup/archive.ts';
import { Continuity } from '../../../backup/continuity.ts';
import { currentAt, resolveRestorePoint } from '../../../backup/restore-points.ts';
import { assertOneHistory } from '../../../backup/overlaps.ts';
import { erasuresFrom, pendingErasures, recordsOfStreams, storedItems } from '../../../backup/read-archive.ts';
import { detached } from './export-source.ts';
import type { ExportSource } from './export-source.ts';

/** Opens the archive at its newest point in time. Rejects with BackupError. */
export async function archiveSource(
  archive: Archive,
  selects: (event: RecordedEvent) => boolean,
): Promise<ExportSource> {
  const { position: end } = await resolveRestorePoint(archive, null);
  await archive.retrying(() => assertOneHistory(archive, end));
  const { clusterId, lineage, ancestors } = archive.manifest;
  // An export that only adds events has asked for the removals first, and so reads no old files.
  let known = { from: Infinity, streams: new Map<string, VisibleFrom>() };
  return {
    store: { clusterId, lineage },
    // The successor of a retired lineage erases in its files, and then renews this mark.
    edition: archive.mark('retired')?.name,
    end,
    mayRead: null,
    continues(other, position) {
      const isAncestor = ancestors.some((one) => one.lineage === other.lineage && one.position >= position);
      return Promise.resolve(isAncestor || isSameStore(archive.manifest, other));
    },
    async newestBelow(position) {
      const items = await Array.fromAsync(storedItems(archive, Math.max(0, position - 1), position));
      const record = recordsIn(items.flat()).at(-1);
      return record === undefined ? null : { position: position - 1, createdAt: record.createdAt };
    },
    async *removals(from) {
      if (from < known.from) known = { from, streams: await visibleParts(archive, from, end) };
      for (const [streamId, { revision }] of known.streams) {
        if (revision > 0) yield { kind: 'truncated', streamId, ranges: [[0, revision - 1]] };
      }
      for await (const erasure of erasuresFrom(archive, from)) yield { kind: 'erased', ...erasure };
    },
    async *events(from, to) {
      if (from >= to) return;
      if (from < known.from) known = { from: 0, streams: await visibleParts(archive, 0, end) };
      const erased = await pendingErasures(archive);
      for await (const items of storedItems(archive, from, to)) {
        const visible = recordsIn(items.map((item) => withoutErased(item, erased))).flatMap((record) => {
          const { revision = 0, createdAt = 0 } = known.streams.get(record.streamId) ?? {};
          if (record.isSystem || record.createdAt < createdAt) return [];
          const first = Math.max(0, from - record.firstPosition, revision - record.firstRevision);
          const end = Math.min(record.count, to - record.firstPosition);
          return Array.from({ length: Math.max(0, end - first) }, (_, i) => record.event(first + i));
        });
        yield visible.filter(selects).map(detached);
      }
    },
  };
}

/** Returns what is left of the streams whose metadata was set at `from` or later. */
async function visibleParts(archive: Archive, from: number, end: number): Promise<Map<string, VisibleFrom>> {
  const retentions = new Map<string, Retention>();
  const continuity = new Continuity(archive.target.url);
  for await (const items of storedItems(archive, from, end)) {
    continuity.check(items);
    for (const [streamId, encoded] of retentionsIn(recordsIn(items))) {
      const retention = decodeRetention(encoded);
      if (keepsAll(retention)) retentions.delete(streamId);
      else retentions.set(streamId, retention);
    }
  }
  const capped = [...retentions].filter(([, { maxCount }]) => maxCount !== null).map(([streamId]) => streamId);
  const last = new Map<string, number>();
  for await (const records of capped.length === 0 ? [] : recordsOfStreams(archive, capped, from, end)) {
    for (const { streamId, firstRevision, count } of records) last.set(streamId, firstRevision + count - 1);
  }
  const now = currentAt(archive);
  return new Map(retentions.entries().map(([id, retention]) => [id, visibleFrom(retention, last.get(id) ?? -1, now)]));
}
