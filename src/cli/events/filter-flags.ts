/**
 * The flags that filter events of the whole store. A filter that is stored can combine only a
 * stream prefix, types and tags. Commands that read or follow the store add those of
 * `search-flags.ts`.
 */
import type { Command } from 'commander';
import { listArgument } from '../../runtime/config/warnings/flag-warnings.ts';
import { textFilter } from '../../domain/query/filter.ts';
import type { Filter } from '../../domain/query/filter.ts';
import { EXIT } from '../../runtime/exit/exit-code.ts';
import { CommandFailure } from '../../runtime/exit/failure.ts';
import type { Terminal } from '../terminal.ts';
import type { FilterSelection } from './combine-filters.ts';

/** The flags, as commander passes them. */
export interface FilterFlags {
  readonly streamPrefix?: readonly string[];
  readonly streamRegex?: readonly string[];
  readonly typePrefix?: readonly string[];
  readonly typeRegex?: readonly string[];
  readonly type?: readonly string[];
  readonly tag?: readonly string[];
  readonly system?: boolean;
}

/** The flags with a prefix or pattern, and their kinds of filter. */
export const TEXT_FLAGS = [
  ['streamPrefix', 'stream-prefix'],
  ['streamRegex', 'stream-regex'],
  ['typePrefix', 'type-prefix'],
  ['typeRegex', 'type-regex'],
] as const;

export function addFilterFlags(command: Command): Command {
  return command
    .option(
      '--stream-prefix <text>',
      'only events of streams whose id begins with this text; repeat for alternatives',
      listArgument,
    )
    .option(
      '--stream-regex <pattern>',
      'only events of streams whose id matches this RE2 pattern; repeat for alternatives',
      listArgument,
    )
    .option(
      '--type-prefix <text>',
      'only events whose type begins with this text; repeat for alternatives',
      listArgument,
    )
    .option(
      '--type-regex <pattern>',
      'only events whose type matches this RE2 pattern; repeat for alternatives',
      listArgument,
    )
    .option('--type <type>', 'only events of this type; repeat for alternatives', listArgument)
    .option('--tag <tag>', 'only events with this tag; repeat to require all', listArgument)
    .option('--system', 'include events of system streams, such as $users');
}

/** Returns what the flags select. Throws when flags of different kinds are combined. */
export async function selectionOf(
  flags: FilterFlags,
  stream: string | undefined,
  terminal: Terminal,
): Promise<FilterSelection> {
  const filter = lastFilterOf(flags, stream);
  for (const [key, kind] of TEXT_FLAGS) {
    const values = flags[key] ?? [];
    if (values.length < 2) continue;
    // This loads the library for regular expressions, which a single value does not need.
    const { combineFilters } = await import('./combine-filters.ts');
    return combineFilters(kind, values, terminal);
  }
  return { filter };
}

/**
 * Returns the filter with only the last value of a repeated prefix or pattern, or null without
 * flags. Throws as {@link selectionOf} does.
 */
function lastFilterOf(flags: FilterFlags, stream: string | undefined): Filter | null {
  const found = TEXT_FLAGS.flatMap(([key, kind]) => (flags[key] ?? []).slice(-1).map((text) => textFilter(kind, text)));
  if (flags.type !== undefined || flags.tag !== undefined) {
    found.push({ kind: 'query', query: { items: [{ types: flags.type ?? [], tags: flags.tag ?? [] }] } });
  }
  const [filter, other] = found;
  if (filter === undefined) return null;
  if (stream !== undefined) throw new CommandFailure('filters cannot be combined with a stream', EXIT.usage);
  if (other === undefined) return filter;
  const [streamPrefix, ...more] = flags.streamPrefix ?? [];
  if (other.kind === 'query' && streamPrefix !== undefined && more.length === 0) return { ...other, streamPrefix };
  const message = 'use only one kind of filter; only --type, --tag and one --stream-prefix can be combined';
  throw new CommandFailure(message, EXIT.usage);
}
