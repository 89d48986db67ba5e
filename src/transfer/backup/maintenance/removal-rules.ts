/**
 * What a member would have reclaimed at a moment: the heads and retentions of that moment, read
 * from the archive, and given to the reclaimer's own rule.
 */
import type { StreamHead } from '../../../domain/append.ts';
import { mayForget } from '../../../domain/removal/kept-ids.ts';
import { decodeRetention, KEEP_ALL } from '../../../domain/removal/retention.ts';
import type { Retention } from '../../../domain/removal/retention.ts';
import { metadataStreamOf } from '../../../domain/removal/stream-metadata.ts';
import { defined } from '../../../lib/assert.ts';
import { endOf } from '../../../ports/record-source.ts';
import { isExpired, remainsOf } from '../../../storage/reclaim/remains.ts';
import type { StreamState } from '../../../storage/reclaim/remains.ts';
import { recordsIn, RemovedRange, stubOf } from '../../../record/removed-records.ts';
import type { PageItem } from '../../../record/removed-records.ts';
import { keyText, retentionKey } from '../../../storage/state/keys.ts';
import { Retentions, retentionsIn } from '../../../storage/state/retentions.ts';
import type { Archive } from '../archive.ts';
import { gapAt } from '../format/gaps.ts';
import type { RecordFile } from '../format/names.ts';
import { storedItems } from '../read-archive.ts';

/** Reads the wanted files below the moment. */
type Read = (isWanted: (file: RecordFile) => boolean | Promise<boolean>) => AsyncIterable<readonly PageItem[]>;

/** The rules for some of the streams that have metadata. */
export interface RemovalRules {
  /** The ids of these streams, and of their metadata streams. */
  readonly streamIds: readonly string[];
  /** Returns what is left of consecutive items below the moment, or null if they all stay. */
  apply(items: readonly PageItem[]): readonly PageItem[] | null;
}

/**
 * Yields the rules at a restorable position, for at most `streamsMax` streams at a time. Each part
 * reads the archive again.
 */
export async function* removalRules(
  archive: Archive,
  end: number,
  streamsMax: number,
  hasOlderMembers = false,
): AsyncGenerator<RemovalRules> {
  /** Files that another process has pruned further. Rules from them would remove too much. */
  const overtaken = new Set<string>();
  const read: Read = (isWanted) =>
    storedItems(archive, 0, end, (file) => {
      if (gapAt(file, end) !== undefined) overtaken.add(file.name);
      return isWanted(file);
    });
  for (let after: string | null = ''; after !== null;) {
    const { retentions, last, now } = await retentionsAfter(read, after, streamsMax);
    after = last;
    if (retentions.size === 0) return;
    const streams = await streamStates(archive, read, retentions, now);
    if (overtaken.size > 0) return;
    const leftOf = (item: PageItem): PageItem => {
      const stream = item instanceof RemovedRange ? undefined : streams.get(item.streamId);
      if (item instanceof RemovedRange || stream === undefined) return item;
      const remains = remainsOf(item, { ...stream, hasOlderMembers }, now);
      if (remains === 'nothing') return RemovedRange.of(item.firstPosition, item.count, item.createdAt);
      return remains === 'everything' ? item : stubOf(item, remains === 'ids');
    };
    yield {
      streamIds: [...streams.keys()],
      apply(items) {
        const left = items.map(leftOf);
        return left.every((item, i) => item === items[i]) ? null : joinRanges(left);
      },
    };
  }
}

/**
 * Returns the states of the streams with these encoded retentions, and of their metadata streams.
 */
async function streamStates(
  archive: Archive,
  read: Read,
  encoded: ReadonlyMap<string, Uint8Array>,
  now: number,
): Promise<ReadonlyMap<string, StreamState>> {
  const wanted = new Set([...encoded.keys()].flatMap((streamId) => [streamId, metadataStreamOf(streamId)]));
  const heads = new Map<string, StreamHead>();
  const forgetting = new Map<string, Retention>();
  for (const [streamId, value] of encoded) {
    const retention = decodeRetention(value);
    if (mayForget(streamId, retention)) forgetting.set(streamId, retention);
  }
  const expired = new Map<string, number>();
  for await (const items of read(archive.io.hasAnyOf(wanted))) {
    for (const item of items) {
      if (item instanceof RemovedRange || !wanted.has(item.streamId)) continue;
      const { streamId, streamNumber, firstRevision, count } = item;
      heads.set(streamId, { streamNumber, lastRevision: firstRevision + count - 1, lastPosition: endOf(item) - 1 });
      if (isExpired(item, forgetting.get(streamId) ?? KEEP_ALL, now)) expired.set(streamId, firstRevision);
    }
  }
  const values = new Map([...encoded].map(([streamId, value]) => [keyText(retentionKey(streamId)), value]));
  const retentions = await Retentions.open({
    scan: () => Promise.resolve([]),
    getMany: (keys) => Promise.resolve(keys.map((key) => values.get(keyText(key)) ?? null)),
  });
  retentions.take(encoded);
  const streamIds = [...heads.keys()];
  const found = await retentions.of(streamIds);
  const forgotten = await retentions.forgottenBelow(streamIds);
  return new Map(
    [...heads].map(([streamId, head], i) => [
      streamId,
      {
        head,
        retention: defined(found[i], 'one each'),
        forgottenBelow: defined(forgotten[i], 'one each'),
        expiredRevision: expired.get(streamId),
      },
    ]),
  );
}

/**
 * Returns the retentions of the first streams whose ids follow `after`. `last` is null if no
 * further streams follow.
 */
async function retentionsAfter(
  read: Read,
  after: string,
  streamsMax: number,
): Promise<{
  readonly retentions: ReadonlyMap<string, Uint8Array>;
  readonly last: string | null;
  readonly now: number;
}> {
  const retentions = new Map<string, Uint8Array>();
  let last: string | null = null;
  let now = 0;
  for await (const items of read(() => true)) {
    now = Math.max(now, items.at(-1)?.createdAt ?? 0);
    for (const [streamId, value] of retentionsIn(recordsIn(items))) {
      // The value is copied, because it is a view of the whole file.
      if (streamId > after && (last === null || streamId <= last)) retentions.set(streamId, Uint8Array.from(value));
    }
    if (retentions.size <= streamsMax) continue;
    const sorted = [...retentions.keys()].sort();
    for (const streamId of sorted.splice(Math.ceil(streamsMax / 2))) retentions.delete(streamId);
    last = sorted.at(-1) ?? null;
  }
  return { retentions, last, now };
}

function joinRanges(items: readonly PageItem[]): readonly PageItem[] {
  const joined: PageItem[] = [];
  for (const item of items) {
    const last = joined.at(-1);
    if (last instanceof RemovedRange && item instanceof RemovedRange) {
      joined[joined.length - 1] = RemovedRange.of(last.firstPosition, last.count + item.count, last.createdAt);
    } else joined.push(item);
  }
  return joined;
}
