/**
 * Compares ACLs by their names. An import or an undo cannot know who holds a role, so two different
 * names never count as the same user. Pure.
 */
import { ACL_LISTS, givenLists } from './metadata-document.ts';
import type { StreamAcl } from './metadata-document.ts';

/** Undefined leaves the decision to the users' roles. */
type Names = readonly string[] | undefined;
type Lists = { readonly [List in keyof StreamAcl]?: Names } | undefined;

const EVERYBODY = '$all';

/** Whether the ACL decides anything. */
export function hasLists(acl: Lists): boolean {
  return ACL_LISTS.some((list) => acl?.[list] !== undefined);
}

/** Returns the names that both lists admit. A missing list takes nothing away. */
export function commonNames(one: Names, other: Names): Names {
  if (one === undefined || one.includes(EVERYBODY)) return other ?? one;
  return other === undefined || other.includes(EVERYBODY) ? one : one.filter((name) => other.includes(name));
}

/** Returns the ACL that has the common names of each list. */
export function commonLists(one: Lists, other: Lists): Partial<Record<keyof StreamAcl, readonly string[]>> {
  return givenLists((list) => commonNames(one?.[list], other?.[list]));
}

/** Whether `next` may admit a user whom the list `before` refuses. */
export function isWider(next: Names, before: Names): boolean {
  if (before === undefined || before.includes(EVERYBODY)) return false;
  return next === undefined || next.some((name) => !before.includes(name));
}
