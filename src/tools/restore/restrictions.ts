/**
 * Finds what users, roles and tokens have lost between two moments. Pure.
 *
 * Invariant: after the changes, no credential works and no right holds that did not at both
 * moments. The only exception is a changed password: the later one works.
 */
import { isDeepStrictEqual } from 'node:util';
import type { AccessChange, StoredUser } from '../../security/access-events.ts';
import { listsOf } from '../../domain/access/default-acl.ts';
import type { DefaultAcl } from '../../domain/access/default-acl.ts';
import type { AccessDirectory } from '../../security/directory.ts';
import { includes, matches, matchesAll } from '../../domain/access/role.ts';
import type { AccessAction, StoredGrant, StoredRole } from '../../domain/access/role.ts';
import { commonDefaults } from './acl-intersection.ts';

/** Something that stays taken away. `--json` prints these names. */
export interface Restriction {
  readonly kind:
    | 'token-revoked'
    | 'user-removed'
    | 'user-disabled'
    | 'password-changed'
    | 'roles-taken'
    | 'role-removed'
    | 'grants-taken'
    | 'default-acl-restricted'
    | 'acl-restricted';
  /** The name of the user, role, stream or entry of the default ACL, or the id of the token. */
  readonly name: string;
  /** The user of the token, the roles or grants that were taken, or the new lists of the ACL. */
  readonly details: readonly string[];
}

/** A change, and what it means. */
export interface Restricting {
  readonly change: AccessChange;
  readonly listed: readonly Restriction[];
}

/** Returns the changes that take from `then` what `now` lacks. */
export function restrictionsBetween(then: AccessDirectory, now: AccessDirectory): readonly Restricting[] {
  const tokens = then.tokens
    .filter(({ id, user }) => now.token(id) === null || (then.user(user) !== null && now.user(user) === null))
    .map(({ id, user }): Restricting => ({
      change: { kind: 'token-revoked', value: { id } },
      listed: [{ kind: 'token-revoked', name: id, details: [user] }],
    }));
  const roles = new Map(now.roles.map((role) => [role.name, role]));
  return [
    ...tokens,
    ...then.users.map((user) => ofUser(user, now.user(user.name))),
    ...then.roles.map((role) => ofRole(role, roles.get(role.name) ?? null)),
    ofDefaults(then.defaults, now.defaults),
  ].filter(({ listed }) => listed.length > 0);
}

function ofUser(user: StoredUser, later: StoredUser | null): Restricting {
  const { name } = user;
  if (later === null) return removal('user-removed', name);
  const roles = user.roles.filter((role) => later.roles.includes(role));
  const password = user.password === null ? null : later.password;
  const listed: Restriction[] = [];
  if (password?.hash !== user.password?.hash) listed.push({ kind: 'password-changed', name, details: [] });
  const taken = user.roles.filter((role) => !roles.includes(role));
  if (taken.length > 0) listed.push({ kind: 'roles-taken', name, details: taken });
  const disabled = user.disabled ?? later.disabled;
  if (disabled !== user.disabled) listed.push({ kind: 'user-disabled', name, details: [] });
  return { change: { kind: 'user', value: { name, roles, password, ...(disabled && { disabled }) } }, listed };
}

function ofRole({ name, grants }: StoredRole, later: StoredRole | null): Restricting {
  if (later === null) return removal('role-removed', name);
  const left = new Map<string, Set<AccessAction>>();
  const taken: string[] = [];
  for (const { actions, streams } of grants) {
    for (const action of actions) {
      const still = later.grants.filter((grant) => allows(grant, action)).map((grant) => grant.streams);
      const isKept = still.some((pattern) => covers(pattern, streams));
      if (!isKept) taken.push(`${action} on ${streams}`);
      for (const pattern of isKept ? [streams] : still.filter((one) => covers(streams, one))) {
        left.getOrInsert(pattern, new Set()).add(action);
      }
    }
  }
  const value = { name, grants: [...left].map(([streams, actions]) => ({ actions: [...actions], streams })) };
  return {
    change: { kind: 'role', value },
    listed: taken.length === 0 ? [] : [{ kind: 'grants-taken', name, details: taken }],
  };
}

function ofDefaults(then: DefaultAcl, now: DefaultAcl): Restricting {
  const common = commonDefaults(then, now);
  const listed = [...new Set([...then.keys(), ...common.keys()])].flatMap((name): Restriction[] => {
    const left = listsOf(common, name);
    if (isDeepStrictEqual(left, listsOf(then, name))) return [];
    const details = Object.entries(left).map(([list, names]) => `${list} ${JSON.stringify(names)}`);
    return [{ kind: 'default-acl-restricted', name, details }];
  });
  return {
    change: { kind: 'role-defaults', value: { entries: Object.fromEntries(common), isComplete: true } },
    listed,
  };
}

function removal(kind: 'user-removed' | 'role-removed', name: string): Restricting {
  return { change: { kind, value: { name } }, listed: [{ kind, name, details: [] }] };
}

function allows({ actions }: StoredGrant, action: AccessAction): boolean {
  return includes(actions, action);
}

/** Returns whether one pattern matches every stream that the other does. */
function covers(pattern: string, other: string): boolean {
  return other.endsWith('*') ? matchesAll(pattern, other.slice(0, -1)) : matches(pattern, other);
}
