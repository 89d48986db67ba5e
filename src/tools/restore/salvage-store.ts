/**
 * Makes a store from all that a damaged archive still has.
 *
 * The store forks at the last restorable position before the first lost file, and gets the later
 * events as its own. So every subscriber that may have seen a lost event is refused.
 */
import { createHash, randomUUID } from 'node:crypto';
import { decodeRetention } from '../../domain/removal/retention.ts';
import { counted } from '../../lib/text/quantities.ts';
import { formatEventTime } from '../../lib/text/event-time.ts';
import type { RecordSource } from '../../storage/ports/record-source.ts';
import { recordsIn } from '../../storage/record/removed-records.ts';
import { retentionsIn } from '../../storage/state/retentions.ts';
import type { Archive } from '../../backup/archive.ts';
import { BackupError } from '../../backup/backup-error.ts';
import { itemsWithin } from '../../backup/chain.ts';
import { gapAt } from '../../backup/format/gaps.ts';
import { gapsOf } from '../../backup/restore-points.ts';
import { readArchive } from '../../backup/read-archive.ts';
import { checkFiles } from '../../backup/maintenance/verify-archive.ts';
import { addMissing } from '../copy/add-missing.ts';
import type { CopyPurpose, CopyTarget } from '../copy/ports.ts';
import { appendFork, forkedAt } from '../own-events.ts';
import { keepRestrictions } from './later-changes.ts';
import { Renumbering } from './renumbering.ts';
import { ownRecords, restoreStore } from './restore-store.ts';
import type { RestoreOptions, RestoreReport, Salvage } from './restore-store.ts';

const NAMED_STREAMS_MAX = 20;

/**
 * Restores all that the archive still has. If no position is lost, it calls `restoreStore` for the
 * newest moment.
 */
export async function salvageStore(
  archive: Archive,
  openTarget: (purpose: CopyPurpose) => Promise<CopyTarget>,
  options: RestoreOptions,
): Promise<RestoreReport> {
  const lost = await findLost(archive, options);
  if (lost.length === 0) return restoreStore(archive, openTarget, options);
  const { manifest, end, links } = archive;
  const parent = { clusterId: manifest.clusterId, lineage: manifest.lineage };
  const { signal, member, clusterId = parent.clusterId, keepRevisions = false } = options;
  const position = gapAt({ gaps: gapsOf(archive) }, end)?.from ?? end;
  // Other files would give other numbers, so only a salvage of the same files may go on.
  const files = createHash('sha256')
    .update(links.map(({ file }) => file.name).join())
    .update(keepRevisions ? 'with kept revisions' : '')
    .digest('hex')
    .slice(0, 16);
  const replica = `the salvage ${files} of lineage ${parent.lineage}, as cluster ${clusterId}`;
  const target = await openTarget({ replica, kept: { clusterId, lineage: randomUUID() }, member });
  try {
    const resumedAt = Math.min(position, target.state.appliedEnd);
    const renumbering = new Renumbering(position, keepRevisions ? await finallyRemoved(archive, options) : null);
    await addMissing(renumbered(archive, renumbering), target, options);
    if ((await forkedAt(target.state, parent)) === null) await appendFork(target, parent, position);
    const { directory: _, ...access } = await keepRestrictions(ownRecords(archive, 0), Infinity, target);
    const time = target.tail().lastCreatedAt;
    await target.flush();
    signal.throwIfAborted();
    await target.complete();
    const salvage = { events: renumbering.end - position, lost, incompleteStreams: [...renumbering.incomplete.keys()] };
    const counts = { restored: position - resumedAt, leftOut: 0, erasures: 0 };
    return {
      ...target.identity,
      parent,
      position,
      time,
      ...counts,
      ...access,
      salvage,
      warnings: warningsOf(salvage, position, keepRevisions),
    };
  } finally {
    await target.close();
  }
}

/** Reads the whole archive, and sets its damaged files aside. */
async function findLost(archive: Archive, { onProgress }: RestoreOptions): Promise<Salvage['lost']> {
  const { damaged, mixed } = await checkFiles(archive, (done, total) => onProgress(done, total, 'verified'));
  if (mixed !== null) throw mixed;
  for (const name of damaged.keys()) archive.setAside(name);
  const { links, missing, target } = archive;
  if (links.length === 0)
    throw new BackupError('STORAGE_CORRUPT', `${target.url} has no intact file of records to salvage`);
  return missing.map(({ from, to }) => ({
    from,
    to,
    after: links.find((link) => link.to === from)?.file.lastTime ?? null,
    before: links.find((link) => link.from === to)?.file.firstTime ?? null,
  }));
}

/** Returns the revision below which the archive removes events, for each stream that has one. */
async function finallyRemoved(archive: Archive, { signal, onProgress }: RestoreOptions): Promise<Map<string, number>> {
  const found = new Map<string, number>();
  for await (const items of readArchive(archive, Infinity).records(0)) {
    signal.throwIfAborted();
    onProgress(items[0]?.firstPosition ?? 0, archive.reach, 'searched');
    for (const [streamId, encoded] of retentionsIn(recordsIn(items))) {
      const { removedBelow } = decodeRetention(encoded);
      if (removedBelow > 0) found.set(streamId, removedBelow);
    }
  }
  return found;
}

/** Returns the renumbered records. The `end` of this source is only an estimate. */
function renumbered(archive: Archive, renumbering: Renumbering): RecordSource {
  return {
    end: archive.reach,
    async *records(from) {
      for await (const items of readArchive(archive, Infinity).records(0)) {
        yield itemsWithin(
          items.flatMap((item) => renumbering.take(item)),
          from,
          Infinity,
        );
      }
    },
  };
}

function warningsOf(
  { events, lost, incompleteStreams: streams }: Salvage,
  position: number,
  keepsRevisions: boolean,
): readonly string[] {
  const gaps = lost.map(({ from, to, after, before }) => {
    const times = `${after === null ? 'the start' : formatEventTime(after)} and ${before === null ? 'the end' : formatEventTime(before)}`;
    return `positions ${from} to ${to - 1} are lost: ${counted(to - from, 'event')} between ${times}`;
  });
  const more = streams.length > NAMED_STREAMS_MAX ? ', and more that --json lists' : '';
  const named = streams
    .slice(0, NAMED_STREAMS_MAX)
    .map((id) => JSON.stringify(id))
    .join(', ');
  return [
    ...gaps,
    `salvaged ${counted(events, 'event')} from position ${position} on, with new positions${keepsRevisions ? '' : ' and revisions'}; consumer groups are back in the state that they had at that position`,
    ...(streams.length === 0 ? [] : [`these streams have gaps where events were lost: ${named}${more}`]),
    'any stream may lack its last events; repeat the deletions, erasures and changes of rights that were made in the lost periods',
  ];
}
