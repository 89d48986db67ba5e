/**
 * Tells forgotten records from kept ones, and the gaps that they leave from damage.
 *
 * Invariant: the newest expired record of a stream keeps its place. A gap does not show how old its
 * events were, but an expired record after the gap proves that they had expired too.
 */
import { idsKeptFrom, liesBefore, mayForget } from '../../domain/removal/kept-ids.ts';
import { KEEP_ALL } from '../../domain/removal/retention.ts';
import type { VisibleFrom } from '../../domain/removal/retention.ts';
import type { StreamHead } from '../../domain/append.ts';
import { RemovedRange } from '../record/removed-records.ts';
import type { StreamItem } from '../record/removed-records.ts';
import { readStreamIndexKey, streamIndexKey } from './keys.ts';
import type { Retentions } from './retentions.ts';
import { itemWith, readHeads } from './state-view.ts';
import type { StateView } from './state-view.ts';
import { decodeLocation } from './values.ts';

/** See `StateView.idsKeptFrom`. `now` is the time of the newest applied event. */
export async function readIdsKeptFrom(
  retentions: Retentions,
  streamId: string,
  now: number,
  readHead: () => Promise<StreamHead | null | undefined>,
): Promise<VisibleFrom | null> {
  const [found = KEEP_ALL] = await retentions.of([streamId]);
  if (found === KEEP_ALL || !mayForget(streamId, found)) return null;
  const head = await readHead();
  // An outdated retention, applied to a newer head, would forget what the current one keeps.
  const [retention = KEEP_ALL] = await retentions.of([streamId]);
  return idsKeptFrom(streamId, retention, head?.lastRevision ?? -1, now);
}

/** Returns whether the record is forgotten without a deletion, although this member has it. */
export async function isForgottenRecord(view: StateView, record: StreamItem): Promise<boolean> {
  const bound = await view.idsKeptFrom(record.streamId);
  return bound !== null && liesBefore(record, bound);
}

/** Returns whether a sound state may lack the stream's revisions up to this one. */
export async function mayLack(view: StateView, streamId: string, revision: number): Promise<boolean> {
  const bound = await view.idsKeptFrom(streamId);
  if (bound !== null && revision >= bound.revision) {
    const next = await recordAfter(view, streamId, revision);
    if (next !== null && (await isForgottenRecord(view, next))) return true;
  }
  // The bounds are read last, because a removal during the search may have taken its record away.
  const [gapsBelow = 0] = await view.gapsBelow([streamId]);
  return revision < gapsBelow || revision < ((await view.idsKeptFrom(streamId))?.revision ?? 0);
}

/** Returns the first record or stub that begins after the revision, or null if there is none. */
export async function recordAfter(view: StateView, streamId: string, revision: number): Promise<StreamItem | null> {
  for (let passed = revision; ;) {
    // The stream may grow meanwhile, and lose all records up to its earlier head.
    const [head = null] = await readHeads(view.keyValue, [streamId]);
    if (head === null || head.lastRevision <= passed) return null;
    const { streamNumber, lastRevision } = head;
    const range = { gte: streamIndexKey(streamNumber, passed + 1), lt: streamIndexKey(streamNumber, lastRevision + 1) };
    const [entry] = await view.keyValue.scan(range, { limit: 1 });
    const item = entry && (await itemWith(view, decodeLocation(entry.value).firstPosition));
    if (item !== undefined && !(item instanceof RemovedRange)) return item;
    passed = entry === undefined ? lastRevision : readStreamIndexKey(entry.key).firstRevision;
  }
}
