/**
 * Says what an event of the source's `$all` means to an import. Pure.
 */
import { derivedFilter, LINK_TYPE } from '../../../domain/query/derived-stream.ts';
import { TOMBSTONE_TYPE } from '../../../domain/query/filter.ts';
import { isSystemStream, subjectOf, SYSTEM_PREFIX } from '../../../domain/removal/stream-metadata.ts';
import type { SourceEvent } from '../source/source-store.ts';
import { parseObject } from '../../../lib/text/raw-members.ts';
import type { LedgerList } from './ledger.ts';
import type { ViewLink } from './move-record.ts';

/** The event is copied or ignored, puts a stream on a list, or gives a revision of a view. */
export type EventClassification = 'copy' | 'ignore' | { readonly list: LedgerList; readonly stream: string } | ViewLink;

/** A tombstone has the largest revision of 64 bits, or of 32 bits in old stores. */
const TOMBSTONE_REVISION = 2 ** 31 - 1;
const FOR_TAKE_OVER = /^\$(?:user-|projections-|\$\$(?:all$|ce-|et-)|settings$|persistentSubscriptionConfig$)/u;
/** KurrentDB's other streams, whose loss needs no mention. */
const HOUSEKEEPING = /^\$(?:\$\$|stats-|scavenge|users|persistentsubscription-|category-|et$|epoch-information$)/u;

/** `excluded` has the streams that the user leaves out. */
export function classifyEvent(event: SourceEvent, excluded: ReadonlySet<string>): EventClassification {
  const { streamId, type, revision } = event;
  const stream = subjectOf(streamId) ?? streamId;
  if (excluded.has(stream)) return 'ignore';
  if (!stream.startsWith(SYSTEM_PREFIX)) {
    const isTombstone = type === TOMBSTONE_TYPE && revision >= TOMBSTONE_REVISION;
    return stream !== streamId || isTombstone ? { list: 'metadata', stream } : 'copy';
  }
  if (FOR_TAKE_OVER.test(streamId)) return { list: 'system', stream: streamId };
  if (type === LINK_TYPE) return viewLink(event) ?? 'ignore';
  const isOfStore = HOUSEKEEPING.test(streamId) || (isSystemStream(streamId) && type.startsWith(SYSTEM_PREFIX));
  return isOfStore ? 'ignore' : { list: 'left-out', stream };
}

function viewLink({ streamId: view, revision, metadata }: SourceEvent): ViewLink | null {
  if (derivedFilter(view) === null) return null;
  const { $c: commit, $p: prepare } = parseObject(Buffer.from(metadata).toString()) ?? {};
  return isPosition(commit) && isPosition(prepare) ? { view, revision, target: { commit, prepare } } : null;
}

function isPosition(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}
