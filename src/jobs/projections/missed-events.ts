/**
 * Notices that events were removed before a projection got to them. It looks at what the store
 * keeps for the positions that a round has passed.
 *
 * Invariant: it may suspect an event that the script would not have handled, because a reclaimed
 * event has no type. It ignores erased events, and those that were removed before the projection's
 * creation or last reset.
 */
import { KEEP_ALL, keepsAll } from '../../domain/removal/retention.ts';
import { subjectOf } from '../../domain/removal/stream-metadata.ts';
import type { StoreReads } from '../../storage/ports/store-reads.ts';
import { RecordStub, RemovedRange } from '../../storage/record/removed-records.ts';
import { eventsOf } from '../../storage/record/stored-append.ts';
import { mayHaveMetadata } from '../may-have-metadata.ts';
import type { Feed } from './feed.ts';
import { RESULTS_PREFIX } from './output.ts';
import type { Checkpoint } from './records.ts';

/** What a round has read after its checkpoint. */
export interface Reading {
  readonly end: number;
  /** The round has read the store below this position, and from there on the recent appends. */
  readonly storeEnd: number;
  /** The positions of the events that the round has found in the store. */
  readonly found: ReadonlySet<number>;
  /** Whether a link from after the creation or last reset has led to no event. */
  readonly hasDeadLink: boolean;
}

type Missed = Pick<Checkpoint, 'missedAt' | 'suspectRange'>;

/** Returns the members of the checkpoint that follows the round. */
export async function findMissed(store: StoreReads, feed: Feed, before: Checkpoint, round: Reading): Promise<Missed> {
  let { missedAt, suspectRange } = before;
  if (round.hasDeadLink) missedAt = round.end - 1;
  // An event that is older than the projection may have been removed before or after its creation.
  if (before.end < before.emptyAt) suspectRange = { below: before.emptyAt, until: store.appliedEnd };
  const from = Math.max(before.end, before.emptyAt);
  const storeEnd = Math.min(round.end, round.storeEnd);
  const end = (): number => Math.max(storeEnd, Math.min(round.end, suspectRange.until));
  if (from >= end() || !(await mayHaveMetadata(store, feed.script.filter))) return { missedAt, suspectRange };
  const isAbsent = (position: number): boolean => position >= from && position < storeEnd && !round.found.has(position);
  for await (const chunk of store.records(from)) {
    for (const item of chunk) {
      const { firstPosition } = item;
      if (firstPosition >= end()) return { missedAt, suspectRange };
      const last = Math.min(firstPosition + item.count, end()) - 1;
      if (item instanceof RemovedRange) {
        // Only a deletion leaves no stream id behind, and the projection will get to that deletion.
        if (firstPosition < storeEnd) suspectRange = { below: last + 1, until: store.appliedEnd };
      } else if (isSource(feed, item.streamId)) {
        if (!isAbsent(Math.max(from, firstPosition))) continue;
        const isMissed =
          item instanceof RecordStub || eventsOf(item).some((event) => isAbsent(event.position) && feed.selects(event));
        if (isMissed) missedAt = last;
      } else if (firstPosition < suspectRange.until && (await removesBelow(store, feed, item, suspectRange.below))) {
        missedAt = last;
      }
    }
  }
  return { missedAt, suspectRange };
}

/** Returns the warning for the status, if there is one. */
export function missedWarnings({ missedAt, emptyAt }: Checkpoint): string[] {
  // A reset by release 0.3.0 keeps the position.
  if (missedAt === null || missedAt < emptyAt) return [];
  return [`it may have missed events up to position ${missedAt}, which were removed before it got to them`];
}

/** A script gets results only from the streams that it names. */
function isSource(feed: Feed, streamId: string): boolean {
  if (!streamId.startsWith(RESULTS_PREFIX)) return feed.mayRead(streamId);
  return feed.script.definition.source?.streams.includes(streamId) === true;
}

/** Returns whether the record may have removed events of the source that lie below a position. */
async function removesBelow(
  store: StoreReads,
  feed: Feed,
  record: { readonly streamId: string },
  position: number,
): Promise<boolean> {
  const streamId = subjectOf(record.streamId);
  if (streamId === null || !isSource(feed, streamId)) return false;
  const { heads, retentions } = await store.loadForDecision({ streams: new Map([[streamId, []]]) });
  const retention = retentions.get(streamId) ?? KEEP_ALL;
  const head = heads.get(streamId);
  // The head of a tombstoned stream may be reclaimed.
  return head === undefined ? retention.removedBelow > 0 : head.streamNumber < position && !keepsAll(retention);
}
