/**
 * The owner of work that the server does while no client is connected, such as a webhook. An owner
 * is stored as JSON with that work, and contains no secret. Pure.
 *
 * Invariant: an owner never has more rights than the same person would have in a call now, as far
 * as the store can know. The store cannot know what has changed at the issuer of a JWT.
 */
import type { JwtRules } from './authentication/jwt/jwt-verifier.ts';
import type { Caller } from './caller.ts';
import type { Rights } from '../domain/access/decide.ts';
import type { AccessDirectory } from './directory.ts';

export interface Owner {
  /** The user's name. It is empty if the store did not authenticate its callers. */
  readonly user: string;
  /** For a user of the store: the id of the event that created the user. */
  readonly account?: string;
  /** For a JWT: its issuer, and the values of its roles claim that gave it a role. */
  readonly jwt?: { readonly issuer: string; readonly groups: readonly string[] };
}

/** The owner of everything that is created without authentication. */
export const NO_OWNER: Owner = { user: '' };

/** The prefixes of the names of the users and the roles that the Kubernetes operator manages. */
export const DECLARED_USER_PREFIX = 'k8s.';
export const DECLARED_ROLE_PREFIX = 'k8s-role.';

/** Returns the role that marks a user as that of a GraveyarUser. */
export function declaredRoleOf(user: string): string {
  return DECLARED_ROLE_PREFIX + user.slice(DECLARED_USER_PREFIX.length);
}

/**
 * Returns the owner of what the caller creates. The owner is the user and not the credentials, so
 * the work outlasts a password, token or certificate.
 */
export function ownerOf({ user, jwt }: Caller, directory: AccessDirectory, rules: JwtRules | null): Owner {
  if (jwt === undefined) return { user, account: directory.accountOf(user) ?? '' };
  return { user, jwt: { issuer: rules?.issuer ?? '', groups: jwt.groups } };
}

/** Returns what the owner may do now, or a sentence that says why the owner has no rights. */
export function rightsOfOwner(owner: Owner, directory: AccessDirectory, rules: JwtRules | null): Rights | string {
  const { user, account, jwt } = owner;
  if (user === '') return 'it has no owner, because it was set up without authentication';
  if (jwt === undefined) {
    if (directory.accountOf(user) !== account && !isDeclared(user, directory))
      return `its owner, user "${user}", was removed`;
    return directory.rightsOf(user) ?? `its owner, user "${user}", is disabled`;
  }
  if (rules?.issuer !== jwt.issuer) return `the JWT issuer of its owner "${user}" is no longer accepted`;
  return directory.rightsWith({ name: user, roles: jwt.groups.flatMap((group) => rules.roles.get(group) ?? []) });
}

/**
 * A later namesake of a person may be somebody else. The name of a GraveyarUser includes its
 * namespace, so its namesake is the same application, which was installed again.
 */
function isDeclared(user: string, directory: AccessDirectory): boolean {
  return user.startsWith(DECLARED_USER_PREFIX) && directory.user(user)?.roles.includes(declaredRoleOf(user)) === true;
}

/** Reads a stored owner. What this version does not understand becomes {@link NO_OWNER}. */
export function readOwner(value: unknown): Owner {
  const { user, account, jwt } = (value ?? {}) as Readonly<Record<string, unknown>>;
  if (typeof user !== 'string') return NO_OWNER;
  if (typeof account === 'string') return { user, account };
  const { issuer, groups } = (jwt ?? {}) as Readonly<Record<string, unknown>>;
  if (typeof issuer !== 'string' || !Array.isArray(groups)) return NO_OWNER;
  return { user, jwt: { issuer, groups: groups.filter((group) => typeof group === 'string') } };
}
