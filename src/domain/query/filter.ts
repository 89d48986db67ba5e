/**
 * Filters select the events of the whole store that a read or subscription returns. Pure. Regular
 * expressions run in linear time (RE2), so no pattern can block the server.
 */
import { limits } from '../limits.ts';
import type { Query } from './query.ts';

/**
 * A filter, with text within the limits of `limits.ts`. Patterns use RE2 syntax and match anywhere
 * unless they are anchored. One look-ahead is possible, at the start: `^(?!A)B` matches text that
 * begins with B but not with A.
 */
export type Filter = (
  | {
      readonly kind: 'stream-prefix';
      readonly prefix: string;
      /** The reader keeps only the category of this name, so a read may skip other matches. */
      readonly isCategory?: true;
      /** The same holds for a reader that keeps only the stream with this id. */
      readonly isWholeId?: true;
    }
  | { readonly kind: 'type-prefix'; readonly prefix: string }
  | { readonly kind: 'type-regex'; readonly pattern: string }
  | { readonly kind: 'stream-regex'; readonly pattern: string }
  | {
      readonly kind: 'query';
      readonly query: Query;
      /** Limits the query to the streams whose ids begin with this. */
      readonly streamPrefix?: string | undefined;
    }
) & {
  /**
   * Tests a tombstone as the event `$streamDeleted` of its stream, and not as it is stored. Ignored
   * for queries. Consumer groups do not keep it.
   */
  readonly showsTombstones?: true;
  /** The pattern has the further look-aheads of `look-aheads.ts`, as KurrentDB's API allows. */
  readonly moreLookAheads?: true;
};

/** The type of a tombstone for a filter that shows them. */
export const TOMBSTONE_TYPE = '$streamDeleted';

/** The kinds of filter that consist of one text. */
export type TextFilterKind = Exclude<Filter['kind'], 'query'>;

/** Returns the filter with this prefix or pattern. */
export function textFilter(kind: TextFilterKind, text: string): Filter {
  return kind === 'stream-prefix' || kind === 'type-prefix' ? { kind, prefix: text } : { kind, pattern: text };
}

/** Returns a prefix of all streams that the filter can select. */
export function streamPrefixOf(filter: Filter | null | undefined): string {
  if (filter?.kind === 'query') return filter.streamPrefix ?? '';
  return filter?.kind === 'stream-prefix' ? filter.prefix : '';
}

/** Returns the most bytes that the pattern may have. Only a list of names may be long. */
export function patternBytesMax(pattern: string): number {
  // No list has `[:`, and looking for the end of each would take quadratic time.
  return pattern.includes('|') && !pattern.includes('[:') ? limits.nameListBytes : limits.regexBytes;
}

/** Returns a pattern that matches this text literally. */
export function literalPattern(text: string): string {
  return text.replace(/[\\^$.*+?()[\]{}|]/gu, '\\$&');
}

/** Returns a pattern that matches the texts that begin with one of the prefixes. */
export function anyPrefixPattern(prefixes: readonly string[]): string {
  return `^(?:${prefixes.map(literalPattern).join('|')})`;
}
