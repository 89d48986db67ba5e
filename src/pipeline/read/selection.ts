/**
 * Selects events of an append, as ranges of ordinals: a flat array [from, to, from, to, ...] with
 * from < to, ascending, never adjacent. It is flat because filters create one for every append.
 */
import type { CompiledFilter } from '../../domain/query/compiled-filter.ts';
import { TOMBSTONE_TYPE } from '../../domain/query/filter.ts';
import { decodeRetention } from '../../domain/removal/retention.ts';
import { subjectOf } from '../../domain/removal/stream-metadata.ts';
import { unreachable } from '../../lib/assert.ts';
import { matchesQuery } from '../../storage/record/stored-append.ts';
import type { StoredAppend } from '../../storage/record/stored-append.ts';
import { NoticeRecord } from './removal-notices.ts';

export type Ranges = readonly number[];

const NONE: Ranges = [];

/**
 * Returns the ranges of the events with ordinals from <= n < to that match the filter. A null
 * filter matches all events.
 */
export function selectRanges(append: StoredAppend, from: number, to: number, filter: CompiledFilter | null): Ranges {
  if (from >= to) return NONE;
  if (filter === null) return [from, to];
  // The types and tags of removed events are unknown, so any of them may have matched.
  if (filter.scope !== 'stream' && append instanceof NoticeRecord) return [from, to];
  const tombstoned = filter.filter.showsTombstones === true ? tombstonedStream(append) : null;
  if (tombstoned !== null && filter.scope !== 'query') {
    return filter.test(filter.scope === 'stream' ? tombstoned : TOMBSTONE_TYPE) ? [from, to] : NONE;
  }
  switch (filter.scope) {
    case 'stream':
      return filter.test(append.streamId) ? [from, to] : NONE;
    case 'type':
      return collectRanges(from, to, (ordinal) => filter.test(append.facts(ordinal).type));
    case 'query':
      return collectRanges(from, to, (ordinal) => matchesQuery(filter, append, ordinal));
    default:
      return unreachable(filter, 'filter');
  }
}

/** The stream that the append tombstones; null if it is not a tombstone. */
export function tombstonedStream(append: StoredAppend): string | null {
  const subject = append.isSystem ? subjectOf(append.streamId) : null;
  return subject !== null && decodeRetention(append.event(0).metadata).state === 'tombstoned' ? subject : null;
}

function collectRanges(from: number, to: number, wanted: (ordinal: number) => boolean): Ranges {
  const ranges: number[] = [];
  for (let ordinal = from; ordinal < to; ordinal++) if (wanted(ordinal)) extendRanges(ranges, ordinal);
  return ranges;
}

/** Adds an ordinal greater than all in `ranges`. */
export function extendRanges(ranges: number[], ordinal: number): void {
  if (ranges.length > 0 && ranges[ranges.length - 1] === ordinal) ranges[ranges.length - 1] = ordinal + 1;
  else ranges.push(ordinal, ordinal + 1);
}
