/**
 * Tells a job whether it has to search for events that were removed before it got to them.
 */
import { streamPrefixOf } from '../domain/query/filter.ts';
import type { Filter } from '../domain/query/filter.ts';
import { isSystemStream, metadataStreamOf, subjectOf } from '../domain/removal/stream-metadata.ts';
import type { StoreReads } from '../storage/ports/store-reads.ts';

/** Without metadata, no event of the source was ever removed. That saves most stores the search. */
export async function mayHaveMetadata(store: StoreReads, filter: Filter | null): Promise<boolean> {
  const prefix = metadataStreamOf(streamPrefixOf(filter));
  for (let after: string | null = null; ;) {
    const id: string | undefined = (await store.listStreams(prefix, after, 1))[0]?.streamId;
    if (id === undefined) return false;
    if (!isSystemStream(subjectOf(id) ?? '')) return true;
    // This passes all streams that begin with `$graveyar-`, or with `$group-`, in one step.
    after = id.replace(/^(\$+[a-z]+-)[ -}].*/su, '$1~');
  }
}
