/**
 * Finds the access to a stream that two of its ACLs have in common. Pure.
 *
 * Invariant: the result admits no user of the directory whom either ACL refuses. A list can also
 * open a stream to users without a grant, so the later ACL alone would not do.
 */
import { isDeepStrictEqual } from 'node:util';
import { ACL_LISTS, NO_LISTS } from '../../domain/removal/metadata-document.ts';
import type { StreamAcl } from '../../domain/removal/metadata-document.ts';
import { aclNamesOf, mayTouch, namesIn, NEEDS } from '../../domain/access/decide.ts';
import { EVERYBODY, isView, listsOf, USER_STREAMS } from '../../domain/access/default-acl.ts';
import type { DefaultAcl } from '../../domain/access/default-acl.ts';
import type { AccessDirectory } from '../../security/directory.ts';

/** Returns `then` without what `now` refuses. Returns the same object if that takes nothing. */
export function commonAcl(
  streamId: string,
  then: StreamAcl | null,
  now: StreamAcl | null,
  directory: AccessDirectory,
): StreamAcl | null {
  let common = then;
  // `read` comes before `metadataRead`, which falls back to it.
  for (const need of [NEEDS.read, NEEDS.append, NEEDS.delete, NEEDS.readMetadata, NEEDS.changeMetadata]) {
    const listOf = (acl: StreamAcl | null): readonly string[] | null => acl && namesIn(acl, need.list);
    const admits = (acl: StreamAcl | null, name: string): boolean => {
      if (listOf(acl)?.includes(name) === true) return true;
      // Other names of a list can cover a user, but not the future holders of a role.
      if (listOf(acl) !== null && directory.user(name) === null) return false;
      const everyone = directory.users.map((user) => directory.rightsWith(user));
      return everyone.every((rights) => !aclNamesOf(rights).includes(name) || mayTouch(rights, need, streamId, acl));
    };
    const commonList = (): readonly string[] | null => {
      const earlier = listOf(then);
      const later = listOf(now);
      if (later?.includes(EVERYBODY) === true) return earlier;
      if (earlier?.includes(EVERYBODY) === true || (earlier ?? later) === null) return later;
      const kept = earlier?.filter((name) => admits(now, name)) ?? [];
      if (kept.length === earlier?.length) return earlier;
      return [...new Set([...kept, ...(later ?? []).filter((name) => admits(then, name))])];
    };
    const names = commonList();
    if (!isDeepStrictEqual(names, listOf(common))) common = { ...NO_LISTS, ...common, [need.list]: names };
  }
  return common;
}

/** Returns the default ACL that admits only the names that both of these admit. */
export function commonDefaults(then: DefaultAcl, now: DefaultAcl): DefaultAcl {
  const common = new Map<string, StreamAcl>();
  const haveSettings = then.has(USER_STREAMS) && now.has(USER_STREAMS);
  for (const name of new Set([...then.keys(), ...now.keys()])) {
    if (!isView(name) && !haveSettings) continue;
    const acl = { ...NO_LISTS };
    for (const list of ACL_LISTS) {
      const earlier = listsOf(then, name)[list] ?? null;
      const later = listsOf(now, name)[list] ?? [];
      if (earlier === null || later.includes(EVERYBODY)) acl[list] = earlier;
      else acl[list] = earlier.includes(EVERYBODY) ? later : earlier.filter((one) => later.includes(one));
    }
    // Inherited readers must stay inherited, because a view's own readers may use its groups.
    if (haveSettings && (then.get(name)?.read ?? now.get(name)?.read ?? null) === null) acl.read = null;
    // Without settings, a view needs no entry to admit nobody.
    if (haveSettings || acl.read?.length !== 0) common.set(name, acl);
  }
  return common;
}

/** Describes each list of `acl` that differs from the list of `then`, such as `read ["ann"]`. */
export function changedLists(then: StreamAcl | null, acl: StreamAcl | null): string[] {
  return ACL_LISTS.flatMap((list) => {
    const names = acl?.[list] ?? null;
    if (isDeepStrictEqual(names, then?.[list] ?? null)) return [];
    return [`${list} ${names === null ? 'by grants' : JSON.stringify(names)}`];
  });
}
