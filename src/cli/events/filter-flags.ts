/**
 * The flags that filter events of the whole store. All commands that read or follow it share them.
 */
import type { Command } from 'commander';
import type { Filter } from '../../domain/query/filter.ts';
import { EXIT } from '../../exit/exit-code.ts';
import { CommandFailure } from '../../exit/failure.ts';
import { listArgument } from '../server-address.ts';

/** The flags, as commander passes them. */
export interface FilterFlags {
  readonly streamPrefix?: string;
  readonly streamRegex?: string;
  readonly typePrefix?: string;
  readonly typeRegex?: string;
  readonly type?: readonly string[];
  readonly tag?: readonly string[];
  readonly system?: boolean;
}

/** Adds the flags. */
export function addFilterFlags(command: Command): Command {
  return command
    .option('--stream-prefix <text>', 'only events of streams whose id begins with this')
    .option('--stream-regex <pattern>', 'only events of streams whose id matches this (RE2)')
    .option('--type-prefix <text>', 'only events whose type begins with this')
    .option('--type-regex <pattern>', 'only events whose type matches this (RE2)')
    .option('--type <type>', 'only events of this type; repeat for alternatives', listArgument)
    .option('--tag <tag>', 'only events with this tag; repeat to require all', listArgument)
    .option('--system', 'include events of system streams, whose ids begin with $');
}

/** Returns the filter, or null without flags. Throws when flags of different kinds are combined. */
export function filterOf(flags: FilterFlags, stream: string | undefined): Filter | null {
  const found: Filter[] = [];
  if (flags.streamPrefix !== undefined) found.push({ kind: 'stream-prefix', prefix: flags.streamPrefix });
  if (flags.streamRegex !== undefined) found.push({ kind: 'stream-regex', pattern: flags.streamRegex });
  if (flags.typePrefix !== undefined) found.push({ kind: 'type-prefix', prefix: flags.typePrefix });
  if (flags.typeRegex !== undefined) found.push({ kind: 'type-regex', pattern: flags.typeRegex });
  if (flags.type !== undefined || flags.tag !== undefined) {
    found.push({ kind: 'query', query: { items: [{ types: flags.type ?? [], tags: flags.tag ?? [] }] } });
  }
  const [filter] = found;
  if (filter === undefined) return null;
  if (stream !== undefined) throw new CommandFailure('filters cannot be combined with a stream', EXIT.usage);
  if (found.length > 1) {
    throw new CommandFailure('use only one kind of filter; only --type and --tag can be combined', EXIT.usage);
  }
  return filter;
}
