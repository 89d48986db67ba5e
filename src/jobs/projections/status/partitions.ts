/**
 * Lists the partitions of a projection. Stream ids have only the hash of a key, so each state must
 * be read for its key, and the order is that of the hashes.
 */
import { invalidArgument, validateCount } from '../../../domain/validate/validate-text.ts';
import { MiB } from '../../../lib/sizes.ts';
import type { StoreReads } from '../../../storage/ports/store-reads.ts';
import type { Runner } from '../runner.ts';
import { stateIn } from '../states.ts';
import { newestEvent } from '../store-events.ts';

export interface PartitionsRequest {
  readonly pageSize?: number | undefined;
  readonly pageToken: string;
}

/** A page may be short or empty. Only the last one has an empty token. */
export interface PartitionsPage {
  readonly partitions: string[];
  readonly nextPageToken: string;
}

const PAGE_SIZE_MAX = 1000;
/** A page ends with the state that reaches this size. */
const PAGE_BYTES = 2 * MiB;

/** Leaves out removed and erased states. Throws INVALID_ARGUMENT. */
export async function listPartitions(
  { states: { prefix }, checkpoint, definition }: Runner,
  { pageSize = 100, pageToken }: PartitionsRequest,
  store: StoreReads,
): Promise<PartitionsPage> {
  validateCount(pageSize, 1, PAGE_SIZE_MAX, 'partitions', () => 'page_size');
  const history = `${definition.id}.${checkpoint.emptyAt}.`;
  if (pageToken !== '' && (!pageToken.startsWith(history) || checkpoint.clearing !== null)) {
    throw invalidArgument('page_token', 'is of another projection, or from before a reset', 'none, to begin again');
  }
  const partitions: string[] = [];
  if (checkpoint.clearing !== null) return { partitions, nextPageToken: '' };
  const tokenAfter = (streamId: string): string => history + streamId.slice(prefix.length);
  let nextPageToken = '';
  // Earlier resets may have left millions of deleted streams.
  const endsEarly = (lastId: string, skipped: number): boolean => {
    if (skipped >= PAGE_SIZE_MAX) nextPageToken = tokenAfter(lastId);
    return nextPageToken !== '';
  };
  const streams = await store.listStreams(prefix, prefix + pageToken.slice(history.length), pageSize + 1, endsEarly);
  let bytes = 0;
  for (const [at, { streamId }] of streams.entries()) {
    const event = await newestEvent(store, streamId);
    if (event !== null && event.erased !== true) {
      const { partition, state } = stateIn(event.data);
      if (state !== null) partitions.push(partition);
      bytes += event.data.length;
    }
    const isFull = at + 1 === pageSize || bytes >= PAGE_BYTES;
    if (isFull && at + 1 < streams.length) return { partitions, nextPageToken: tokenAfter(streamId) };
  }
  return { partitions, nextPageToken };
}
