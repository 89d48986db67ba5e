/**
 * Refuses changes after which nobody could manage the users. Pure. The last administrator's tokens
 * can still be revoked, because a leaked one must not stay valid. `admin-reset.ts` restores access
 * after that.
 */
import { invalidArgument } from '../../domain/validate/validate-text.ts';
import type { AccessChange, StoredUser } from '../access-events.ts';
import type { AccessDirectory } from '../directory.ts';
import { ADMINISTRATOR } from '../../domain/access/role.ts';
import type { StoredRole } from '../../domain/access/role.ts';

interface Everybody {
  readonly users: readonly StoredUser[];
  readonly roles: readonly StoredRole[];
}

/**
 * Throws INVALID_ARGUMENT if the change leaves no administrator, or none who is known to be able to
 * sign in: one with a password, or the caller `by`. The store cannot tell who has a certificate,
 * and tokens expire. In a store without administrators, the same holds for the action `users`.
 */
export function refuseLockout(directory: AccessDirectory, change: AccessChange, by: string | null): void {
  if (change.kind === 'token' || change.kind === 'token-revoked') return;
  if (change.kind === 'role-defaults' || change.kind === 'roles-enforced') return;
  // A new user takes no right from anybody, and the check below reads all users and roles.
  if (change.kind === 'user' && directory.user(change.value.name) === null) return;
  const hasAdministrator = administrators(directory).some(isEnabled);
  const holders = hasAdministrator ? administrators : managers;
  const before = holders(directory).filter(isEnabled);
  const after = holders(changed(directory, change)).filter(isEnabled);
  const canSignIn = ({ name, password }: StoredUser): boolean => password !== null || name === by;
  const isLast = before.length > 0 && after.length === 0;
  if (!isLast && (after.some(canSignIn) || !before.some(canSignIn))) return;
  const right = hasAdministrator ? `the role ${ADMINISTRATOR}` : 'the action "users"';
  const left = isLast ? `no user with ${right}` : `${right} only to users without a password`;
  const advice = `first give ${right} to another user with a password`;
  const { kind, value } = change;
  const field = { user: 'roles', role: 'grants', 'user-removed': 'name', 'role-removed': 'name' }[kind];
  throw invalidArgument(
    'disabled' in value ? 'name' : field,
    `this change of "${value.name}" would leave ${left}; ${advice}`,
  );
}

function isEnabled({ disabled }: StoredUser): boolean {
  return disabled !== true;
}

function administrators({ users }: Everybody): readonly StoredUser[] {
  return users.filter(({ roles }) => roles.includes(ADMINISTRATOR));
}

function managers({ users, roles }: Everybody): readonly StoredUser[] {
  const granting = roles.filter(({ grants }) => grants.some(({ actions }) => actions.includes('users')));
  const names = new Set(granting.map(({ name }) => name));
  return users.filter((user) => user.roles.some((role) => names.has(role)));
}

function changed({ users, roles }: Everybody, { kind, value }: AccessChange): Everybody {
  const isOther = ({ name }: StoredUser | StoredRole): boolean => !('name' in value) || name !== value.name;
  if (kind === 'user') return { users: [...users.filter(isOther), value], roles };
  if (kind === 'role') return { users, roles: [...roles.filter(isOther), value] };
  return kind === 'user-removed' ? { users: users.filter(isOther), roles } : { users, roles: roles.filter(isOther) };
}
