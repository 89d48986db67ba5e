/**
 * Finds the originals of erased events. Undoing a deletion appends the deleted events again, with
 * their ids and new revisions. An erasure names only the new revisions, but the archive has both.
 *
 * An original is an earlier, deleted event of the same stream with the id of an erased one.
 */
import { addLoss } from '../domain/removal/erased-fields.ts';
import type { Loss } from '../domain/removal/erased-fields.ts';
import { mergeRanges } from '../domain/removal/erasure.ts';
import type { RevisionRange } from '../domain/removal/erasure.ts';
import { decodeRetention } from '../domain/removal/retention.ts';
import { metadataStreamOf } from '../domain/removal/stream-metadata.ts';
import { StoredRecord } from '../storage/record/record.ts';
import { RemovedRange } from '../storage/record/removed-records.ts';
import type { RecordStub } from '../storage/record/removed-records.ts';
import { ErasedRevisions } from '../storage/state/erased-revisions.ts';
import { retentionsIn } from '../storage/state/retentions.ts';
import type { Archive } from './archive.ts';
import { itemsWithin } from './chain.ts';

const INDEXES_AT_ONCE = 16;

/** What is known of one stream, from its end back to where the search has got. */
interface Search {
  /** The last revision of each erased id, and what its events lose. */
  readonly erasedIds: Map<string, { readonly revision: number; readonly loss: Loss }>;
  readonly originals: { readonly range: RevisionRange; readonly loss: Loss }[];
  deletedBelow: number;
  /** No event of the stream is below this position. */
  start: number;
}

/** Another lineage, and the number of events that it shares with the erasing one. */
export interface Relative {
  readonly archive: Archive;
  readonly shared: number;
}

/**
 * Finds the originals of the erased events. It also searches a relative, because its successor may
 * have reclaimed the originals.
 */
export async function originalsOf(
  erased: ErasedRevisions,
  archive: Archive,
  relative?: Relative,
): Promise<ErasedRevisions> {
  const searches = new Map<string, Search>();
  for (const streamId of erased.streamIds) {
    // An erasure from revision 0 on covers its originals itself.
    if (erased.layers(streamId).every(({ ranges }) => ranges.at(-1)?.[0] === 0)) continue;
    searches.set(streamId, { erasedIds: new Map(), originals: [], deletedBelow: 0, start: 0 });
  }
  await archive.retrying(() => searchBackwards(archive, Infinity, searches, erased));
  await relative?.archive.retrying(() => searchBackwards(relative.archive, relative.shared, searches, erased));
  const found = new ErasedRevisions();
  for (const [streamId, { originals }] of searches) {
    for (const alike of Map.groupBy(originals, ({ loss }) => JSON.stringify(loss)).values()) {
      const loss = alike[0]?.loss;
      found.add(streamId, mergeRanges(alike.map(({ range }) => range)), typeof loss === 'object' ? loss : undefined);
    }
  }
  return found;
}

async function searchBackwards(
  archive: Archive,
  end: number,
  searches: ReadonlyMap<string, Search>,
  erased: ErasedRevisions,
): Promise<void> {
  const mayHave = archive.io.hasAnyOf([...searches.keys()].flatMap((id) => [id, metadataStreamOf(id)]));
  const links = archive.links.filter(({ from }) => from < end);
  while ([...searches.values()].some(({ start }) => start < (links.at(-1)?.to ?? 0))) {
    const some = links.splice(-INDEXES_AT_ONCE).reverse();
    const hits = await Promise.all(some.map(({ file }) => mayHave(file)));
    for (const { file, from, to } of some.filter((_, i) => hits[i] === true)) {
      const items = itemsWithin(await archive.io.items(file), from, Math.min(to, end));
      for (const item of items.reverse()) if (!(item instanceof RemovedRange)) examine(item, searches, erased);
    }
  }
}

function examine(
  item: StoredRecord | RecordStub,
  searches: ReadonlyMap<string, Search>,
  erased: ErasedRevisions,
): void {
  for (const [subject, encoded] of item instanceof StoredRecord && item.isSystem ? retentionsIn([item]) : []) {
    const described = searches.get(subject);
    if (described !== undefined)
      described.deletedBelow = Math.max(described.deletedBelow, decodeRetention(encoded).forgottenBelow);
  }
  const search = searches.get(item.streamId);
  const losses = erased.of(item.streamId);
  if (search === undefined || losses === null) return;
  const { erasedIds, originals, deletedBelow } = search;
  search.start = item.streamNumber;
  if (!(item instanceof StoredRecord || item.hasIds)) return;
  for (let ordinal = 0; ordinal < item.count; ordinal += 1) {
    const revision = item.firstRevision + ordinal;
    const id = item.eventId(ordinal);
    const own = losses(revision);
    const { revision: erasedAt, loss } = erasedIds.get(id) ?? { revision: 0, loss: false };
    if (own !== false) erasedIds.set(id, { revision: Math.max(erasedAt, revision), loss: addLoss(own, loss) });
    if (own !== true && revision < Math.min(deletedBelow, erasedAt))
      originals.push({ range: [revision, revision], loss });
  }
}
