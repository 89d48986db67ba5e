/**
 * Decides what a member keeps of a record. A pure function of replicated state: members reclaim at
 * different times, but what they answer never depends on it.
 */
import type { StreamHead } from '../../domain/append.ts';
import { idsKeptFrom, liesBefore } from '../../domain/removal/kept-ids.ts';
import { visibleFrom } from '../../domain/removal/retention.ts';
import type { Retention } from '../../domain/removal/retention.ts';
import { isInherited } from '../state/inherited.ts';
import { StoredRecord } from '../record/record.ts';
import type { RecordStub } from '../record/removed-records.ts';

/** The state of a record's stream. */
export interface StreamState {
  /** Null: the stream is tombstoned, and its head is reclaimed. */
  readonly head: StreamHead | null;
  readonly retention: Retention;
  /** See `Retentions.forgottenBelow`. */
  readonly forgottenBelow: number;
  /**
   * The first revision of any record that is forgotten for its age. The newer that record is, the
   * more space can be freed.
   */
  readonly expiredRevision?: number | undefined;
}

/**
 * `everything`: not all events of the record are removed. `ids`: its place and the ids of its
 * events, which the stream must still recognize. `place`: only its place, because the next revision
 * of the stream follows from it, or because it explains a gap. `nothing`: only its positions.
 */
export type Remains = 'everything' | 'ids' | 'place' | 'nothing';

/**
 * What must be kept of a record, or of its stub. `now` is the time of the newest applied event, in
 * microseconds: the clock of this machine must not matter.
 */
export function remainsOf(record: StoredRecord | RecordStub, stream: StreamState, now: number): Remains {
  const { head, retention, forgottenBelow } = stream;
  if (head === null) return 'nothing';
  const lastRevision = record.firstRevision + record.count - 1;
  const from = visibleFrom(retention, head.lastRevision, now);
  const isVisible = lastRevision >= from.revision && record.createdAt >= from.createdAt;
  if (record instanceof StoredRecord && (isVisible || isInherited(record))) return 'everything';
  if (lastRevision < forgottenBelow) return lastRevision < head.lastRevision ? 'nothing' : 'place';
  const kept = idsKeptFrom(record.streamId, retention, head.lastRevision, now);
  if (!liesBefore(record, kept)) return 'ids';
  // The newest removed event keeps its place: see `../state/forgotten-records.ts`.
  return lastRevision < Math.max(kept.revision - 1, stream.expiredRevision ?? 0) ? 'nothing' : 'place';
}

/** Returns whether the record is forgotten for its age. See {@link StreamState.expiredRevision}. */
export function isExpired(
  { streamId, createdAt }: StoredRecord | RecordStub,
  retention: Retention,
  now: number,
): boolean {
  return createdAt < idsKeptFrom(streamId, retention, 0, now).createdAt;
}
