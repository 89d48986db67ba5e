/**
 * The default ACL of a store, in the terms of KurrentDB. It has lists for ordinary streams, lists
 * for streams that begin with `$`, and the readers of views. A view is `$all`, or a stream that
 * begins with `$ce-` or `$et-`. Pure.
 *
 * Invariant: the right to a view allows the read, but shows only events whose own streams the user
 * may read.
 */
import type { Filter } from '../query/filter.ts';
import type { Search } from '../query/search.ts';
import { ACL_LISTS } from '../removal/metadata-document.ts';
import type { StreamAcl } from '../removal/metadata-document.ts';
import { SYSTEM_PREFIX } from '../removal/stream-metadata.ts';

/** In ACLs, stands for every user, as in other event stores. */
export const EVERYBODY = '$all';
/** The stream to which clients of KurrentDB write the two entries below. */
export const SETTINGS = '$settings';
/** The entry for streams that do not begin with `$`. */
export const USER_STREAMS = '$userStreamAcl';
/** The entry for streams that begin with `$`. It never covers the system streams of the store. */
export const DOLLAR_STREAMS = '$systemStreamAcl';
const ALL_VIEW = '$all';

/**
 * The entries by name. {@link USER_STREAMS} and {@link DOLLAR_STREAMS} exist together, and have all
 * lists. Any other name is that of a view, of whose ACL only `read` counts.
 */
export type DefaultAcl = ReadonlyMap<string, StreamAcl>;

/** A change of the default ACL, as it is stored. */
export interface DefaultAclChange {
  /** Null removes an entry. */
  readonly entries: Readonly<Record<string, StreamAcl | null>>;
  /** Whether all other entries are removed. */
  readonly isComplete: boolean;
}

/** Returns the default ACL after the change. */
export function changedDefaults(defaults: DefaultAcl, { entries, isComplete }: DefaultAclChange): DefaultAcl {
  const changed = new Map(isComplete ? [] : defaults);
  for (const [name, acl] of Object.entries(entries)) {
    if (acl === null) changed.delete(name);
    else changed.set(name, acl);
  }
  return changed;
}

/** Returns whether the stream is a view. */
export function isView(streamId: string): boolean {
  return streamId === ALL_VIEW || /^\$(?:ce|et)-/u.test(streamId);
}

/** Returns the view that a read of all streams with this filter amounts to. */
export function viewOf(filter: Filter | Search | null): string {
  // KurrentDB's API marks the filters that its clients put on `$all`.
  if (filter === null || 'showsTombstones' in filter) return ALL_VIEW;
  if (filter.kind === 'stream-prefix' && filter.prefix.endsWith('-')) return `$ce-${filter.prefix.slice(0, -1)}`;
  const types = filter.kind === 'query' && filter.query.items.length === 1 ? filter.query.items[0]?.types : [];
  return types?.length === 1 ? `$et-${types.join()}` : ALL_VIEW;
}

/** Returns the names that the default ACL admits to a stored stream. */
export function defaultNames(defaults: DefaultAcl, streamId: string, list: keyof StreamAcl): readonly string[] {
  return defaults.get(streamId.startsWith(SYSTEM_PREFIX) ? DOLLAR_STREAMS : USER_STREAMS)?.[list] ?? [];
}

/** Returns the names that may read a view. */
export function viewReaders(defaults: DefaultAcl, view: string): readonly string[] {
  const own = defaults.get(view);
  // KurrentDB opens `$ce-` and `$et-` to every user, until their metadata is replaced.
  if (own === undefined && view !== ALL_VIEW && defaults.has(USER_STREAMS)) return [EVERYBODY];
  return own?.read ?? defaultNames(defaults, view, 'read');
}

/**
 * Returns, for each entry, the lists that have one of a user's names. It reveals neither other
 * names, nor the categories and types whose views are closed to the user.
 */
export function admittingLists(defaults: DefaultAcl, names: readonly string[]): Record<string, string[]> {
  const entries = [...defaults.keys()].flatMap((entry) => {
    const lists = listsOf(defaults, entry);
    const own = ACL_LISTS.filter((list) => lists[list]?.some((name) => names.includes(name)));
    return own.length === 0 && isView(entry) && entry !== ALL_VIEW ? [] : [[entry, own] as const];
  });
  return Object.fromEntries(entries);
}

/** Returns the lists that are in force for an entry, or for a view without one. */
export function listsOf(defaults: DefaultAcl, name: string): Partial<StreamAcl> {
  return isView(name) ? { read: viewReaders(defaults, name) } : (defaults.get(name) ?? {});
}
