/**
 * Converts filters. Clients send a regular expression, or prefixes of which one must match.
 */
import { anyPrefixPattern } from '../../domain/query/filter.ts';
import type { Filter } from '../../domain/query/filter.ts';
import { hasMoreLookAheads } from '../../domain/query/look-aheads.ts';
import { limits } from '../../domain/limits.ts';
import { validateFilter } from '../../domain/validate/validate-query.ts';
import { invalidArgument, validateCount } from '../../domain/validate/validate-text.ts';
import type { ReadReq_Options_FilterOptions as FilterOptions } from '../gen/bigint/kurrent/v1/streams.ts';

const PATH = 'options.filter';

/** The filter, validated except for the syntax of its expression. Throws INVALID_ARGUMENT. */
export function readFilter(option: FilterOptions['filter']): Filter {
  if (option === undefined) throw invalidArgument(PATH, 'has no field set', 'stream_identifier or event_type');
  const [scope, { regex, prefix: prefixes }] =
    option.$case === 'eventType'
      ? (['type', option.eventType] as const)
      : (['stream', option.streamIdentifier] as const);
  if (regex !== '' && prefixes.some((one) => one !== '')) {
    throw invalidArgument(PATH, 'has both a regex and prefixes', 'one of them');
  }
  const [prefix = '', ...others] = prefixes;
  const pattern = regex === '' && others.length > 0 ? anyPrefix(prefixes) : regex;
  const filter: Filter = pattern === '' ? { kind: `${scope}-prefix`, prefix } : { kind: `${scope}-regex`, pattern };
  validateFilter(filter, PATH);
  return hasMoreLookAheads(pattern) ? { ...filter, moreLookAheads: true } : filter;
}

function anyPrefix(prefixes: readonly string[]): string {
  // Escaping millions of characters would exhaust the heap.
  const length = prefixes.reduce((sum, prefix) => sum + prefix.length + 1, 0);
  validateCount(length, 0, limits.nameListBytes, 'characters in total', () => `${PATH}.prefix`);
  return anyPrefixPattern(prefixes);
}
